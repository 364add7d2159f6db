/**
 * What needs attention among connectors, flows, queues and refused writes.
 * Runs on: browsers. Touches: nothing.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import { workerGroupOf } from '#core/frontend/pipeline/connector-summary.js'
import type { PipelineSummary } from '#core/wire/protocol/pipeline-documents.js'
import { hrefOf } from '../frame/address.js'
import { connectorHref, flowHref } from '../store/pipeline.js'
import { capital, countOf, numberWord, roughSpanText } from '../words.js'
import type { Concern, PipelineFindings } from './verdict.js'

const maxOfEachKind = 5
const maxDetailLength = 400
/** Older refusals stay in the list, but no longer set the headline. */
const recentMs = 60_000

function concernOf(name: string, href: string, fact: string, reason: string): Concern {
  const detail = capital(
    visibleInLine(reason.length > maxDetailLength ? `${reason.slice(0, maxDetailLength)}…` : reason),
  )
  return { name: visibleInLine(name), href, fact, detail, sinceMs: 0 }
}

export function pipelineFindingsOf(summary: PipelineSummary): PipelineFindings {
  const { connectors, flows, queues = [], refusals, connectorError } = summary
  const parts = [
    ...connectors.map((one) => ({ ...one, kind: 'connector', href: connectorHref(one) })),
    ...flows.map((one) => ({ ...one, kind: 'flow', href: flowHref(one.name) })),
    ...queues.map((one) => ({ ...one, kind: 'queue', href: hrefOf(['queues', one.name]) })),
  ]
  const failing = parts.filter(({ problem }) => problem !== '')
  const paused = connectors.filter(({ problem, target }) => problem === '' && target === 'PAUSED')
  const refused = refusals.filter(({ isFinal }) => isFinal)
  const concerns = [
    ...failing
      .slice(0, 2 * maxOfEachKind)
      .map((one) => concernOf(one.name, one.href, `The ${one.kind} ${one.problem}`, one.reason)),
    ...paused.slice(0, maxOfEachKind).map((one) => {
      const cost = one.inputs.length > 0 ? 'Its records wait' : 'PostgreSQL keeps its log'
      return concernOf(one.name, connectorHref(one), 'The connector is paused', `${cost} until you resume it`)
    }),
    ...refused.slice(0, maxOfEachKind).map(({ topic, user, client, count, error, message, ageMs }) => {
      const who = visibleInLine(user === '' ? 'another user' : client === '' ? user : `${user} (${client})`)
      const fact = `${countOf(count, 'write')} of ${who} refused, the last ${roughSpanText(ageMs)} ago`
      return concernOf(topic, '/pipeline/refusals', fact, message || error)
    }),
  ]
  if (connectorError !== '')
    concerns.push(concernOf('Connectors', '/pipeline/connectors', 'Their state is not known', connectorError))
  const [first] = failing
  const topics = [...new Set(refused.filter(({ ageMs }) => ageMs < recentMs).map(({ topic }) => topic))]
  const sentences = [
    first &&
      (failing.length === 1
        ? `The ${first.kind} ${visibleInLine(first.name)} ${first.problem}.`
        : `${numberWord(failing.length)} parts of the pipeline are in trouble.`),
    topics.length > 0 && `Writes to ${topics.length === 1 ? topics[0] : `${topics.length} topics`} are refused.`,
    paused.length === 1 && `The connector ${visibleInLine(paused[0]!.name)} is paused.`,
    paused.length > 1 && `${numberWord(paused.length)} connectors are paused.`,
  ]
  const sinks = connectors.map((one) => ({
    problem: one.problem || (paused.includes(one) ? 'is paused' : ''),
    name: `${workerGroupOf(one.group)}.${one.name}`,
  }))
  return {
    sentence: sentences.find((one) => typeof one === 'string') ?? '',
    concerns,
    explainsRefusals: refused.length > 0,
    explainedGroups: [...flows, ...sinks].filter(({ problem }) => problem !== '').map(({ name }) => name),
  }
}
