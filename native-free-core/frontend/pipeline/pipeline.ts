/**
 * Answers DescribePipeline from what all brokers see, as far as the caller may see it.
 * Runs on: main. Touches: the other brokers, the coordinators, the topics of connectors.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { isCount, isFlag, isNumber, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type * as documents from '#core/wire/protocol/pipeline-documents.js'
import { type Principal, theBroker } from '../auth/principal.js'
import type { BrokerQuery } from '../figures/other-brokers.js'
import { Searches } from '../figures/searches.js'
import type { FrontEndServices } from '../front-end-services.js'
import { hiddenReason } from '../groups/failure-reasons.js'
import { watcher } from '../groups/group-lag.js'
import { ConnectorReader } from './connector-reader.js'
import { configTopicOf, connectorPath, stateTopicOf, workerGroupOf } from './connector-summary.js'
import {
  byFlow,
  FlowReports,
  flowSummaryOf,
  isFlowReport,
  isGone,
  isString,
  type KeptReport,
  withVisibleReason,
} from './flow-reports.js'
import { defaultCentre, neighbourhoodOf, type Reach } from './neighbourhood.js'
import { isFinal, PipelineGraph, type SeenWriter } from './pipeline-graph.js'
import { isQueueRow, type QueueRow, queueRowsOf, troubledAmong, visiblePartOf } from './seen-queues.js'
import { type WriterRow, Writers } from './writers.js'
import type { Reading } from '../groups/reading.js'

interface BrokerPart {
  readonly writers: readonly WriterRow[]
  readonly reports: readonly KeptReport[]
  /** A release without queues leaves both out. */
  readonly queues?: readonly QueueRow[]
  readonly hasAllQueues?: boolean
}

/** With a topic, a broker adds the writers that have had no refusal, beginning with those of that topic. */
type Wanted = { readonly topic: string | null }

const reaches: Readonly<Record<'map' | 'neighbours', Reach>> = {
  map: { depth: 5, neighbours: 10, nodes: fixedLimits.mapNodes },
  neighbours: { depth: 1, neighbours: 100, nodes: 201 },
}
const maxRowsPerBroker = 2000
const maxRefusals = 100
const maxQueuesPerBroker = 1000
const maxTroubledQueues = 100
/** Their messages may quote a record. Those of other errors may name the writer. */
const recordErrors = ['INVALID_RECORD', 'INVALID_TIMESTAMP', 'MESSAGE_TOO_LARGE']
/** A flow whose group has been deleted is forgotten this long after its last report. One that can't start has none. */
const withoutGroupMs = 600_000
const strings = (names: string) => Object.fromEntries(names.split(' ').map((name) => [name, isString]))

export const pipelineQuery: BrokerQuery<Wanted, BrokerPart> = {
  subject: 'pipeline',
  isRequest: objectOf({ topic: (value) => value === null || isString(value) }),
  isAnswer: objectOf({
    writers: listOf(
      objectOf({
        ...strings('topic user client error message'),
        refused: isCount,
        perS: isNumber,
        refusedAgeMs: isNumber,
      }),
    ),
    reports: listOf(objectOf({ ...strings('name user client'), report: isFlowReport, ageMs: isNumber })),
    queues: maybe(listOf(isQueueRow)),
    hasAllQueues: maybe(isFlag),
  }),
  answer: (services, _, wanted) => services.pipeline.partHere(wanted),
}

export class Pipeline {
  readonly writers: Writers
  readonly flows = new FlowReports()
  readonly connectors: ConnectorReader
  readonly searches: Searches
  private readonly services: FrontEndServices

  constructor(services: FrontEndServices) {
    const { loop, metrics } = services.context
    this.services = services
    this.writers = new Writers(metrics.writes, loop.nowMs())
    this.connectors = new ConnectorReader(services)
    this.searches = new Searches(loop.nowMs)
  }

  partHere({ topic }: Wanted): BrokerPart {
    const nowMs = this.services.context.loop.nowMs()
    const rows = this.writers.rows(nowMs).filter(({ refused }) => topic !== null || refused > 0)
    rows.sort((one, other) => Number(other.topic === topic) - Number(one.topic === topic))
    const { queueSampler } = this.services
    return {
      writers: rows.slice(0, maxRowsPerBroker),
      reports: this.flows.all(nowMs),
      queues: queueRowsOf(queueSampler.own(), topic, maxQueuesPerBroker),
      hasAllQueues: queueSampler.isWhole,
    }
  }

  /** A connector or a flow that is missing is null, like one that the caller may not see. */
  async describe(principal: Principal, view: documents.PipelineView, name: string): Promise<unknown> {
    const isMap = view === 'map' || view === 'neighbours'
    const seen = await this.gather(principal, { topic: isMap ? name.replace(/^topic:/, '') : null })
    if (isMap) return this.map(principal, seen, name, reaches[view])
    if (view === 'connector') return seen.connectors.find((one) => connectorPath(one) === name) ?? null
    if (view === 'flow') return seen.flows.find((one) => one.name === name) ?? null
    return {
      connectors: seen.connectors.map((one) => ({ ...one, gaps: [], tables: [] })),
      flows: seen.flows.map((one) => ({ ...one, steps: [] })),
      refusals: refusalsOf(seen.writers),
      queues: troubledAmong(seen.queues).slice(0, maxTroubledQueues),
      hasAllQueues: seen.hasAllQueues,
      connectorError: seen.connectorError,
      missingBrokers: seen.missingBrokers,
    } satisfies documents.PipelineSummary
  }

  private async gather(principal: Principal, wanted: Wanted) {
    const { authorize, cluster, figures } = this.services.context
    const [{ answers, missing }, groups] = await Promise.all([
      figures.others.ask(pipelineQuery, theBroker, wanted),
      this.connectors.read(),
    ])
    const parts = [this.partHere(wanted), ...answers.values()]
    const may = (operation: 'describe' | 'read', topic: string): boolean =>
      authorize(principal, operation, 'topic', topic)
    const writers = parts
      .flatMap((part) => part.writers)
      .filter(({ topic }) => cluster.image().topicByName(topic) !== undefined && may('describe', topic))
      .map((row): SeenWriter => {
        // The holder of a ticket has its signer's name.
        const isOwn = row.user === principal.name && principal.ticket === undefined
        const isOther = !isOwn && !principal.seesOthers
        const mayKnowWhy = isOwn || (may('read', row.topic) && (!isOther || recordErrors.includes(row.error)))
        return { ...row, isOther, message: mayKnowWhy ? row.message : '' }
      })
    const readable = groups.filter(({ group }) => may('read', configTopicOf(group)) && may('read', stateTopicOf(group)))
    const reports = parts
      .flatMap((part) => part.reports)
      .filter(({ name }) => authorize(principal, 'describe', 'group', name))
      .map((kept) => withVisibleReason(kept, may))
    const flowClients = byFlow(reports)
    // Asking for the readings makes the broker sample all groups, which only flows need here.
    const readings = flowClients.size > 0 ? this.services.lags.readings() : undefined
    const flows = [...flowClients].flatMap(([name, kept]) =>
      this.flowOf(kept, readings?.get(name), (topic) => may('describe', topic)),
    )
    // Two brokers report a queue while its coordinator moves.
    const queues = new Map(parts.flatMap((part) => part.queues ?? []).map((one) => [one.group, one]))
    return {
      writers,
      queues: [...queues.values()]
        .filter(({ group }) => authorize(principal, 'describe', 'group', group))
        .map((one) => visiblePartOf(one, may))
        .sort((one, other) => (one.group < other.group ? -1 : 1)),
      hasAllQueues: parts.every(({ hasAllQueues }) => hasAllQueues !== false),
      connectors: readable.flatMap((one) => one.connectors),
      connectorError: readable.find(({ error }) => error !== '')?.error ?? '',
      flows: flows.sort((one, other) => (one.name < other.name ? -1 : 1)),
      flowClients,
      missingBrokers: missing.map(({ brokerId }) => brokerId),
    }
  }

  private flowOf(
    reports: readonly KeptReport[],
    topics: ReadonlyMap<string, Reading> | undefined,
    mayDescribe: (topic: string) => boolean,
  ): documents.FlowSummary[] {
    const { lags } = this.services
    const newest = reports[0]!
    if (topics === undefined && lags.isWhole && isGone(newest) && newest.ageMs > withoutGroupMs) return []
    const readings = [...(topics ?? [])].filter(([topic]) => mayDescribe(topic))
    const current = readings.filter(([topic]) => [...newest.report.inputs, ...newest.report.inner].includes(topic))
    const lagMs = current.reduce((worst, [, one]) => Math.max(worst, one.lagMs), -1)
    const stalled = current.find(([, { stall }]) => stall !== '')
    const flow = flowSummaryOf(reports, lagMs, stalled ? `It runs, but commits nothing in ${stalled[0]}` : '')
    const [inputs, outputs, inner] = [flow.inputs, flow.outputs, flow.inner].map((names) => names.filter(mayDescribe))
    const steps = flow.steps.map((step) => ({ ...step, topics: step.topics.filter(mayDescribe) }))
    const deadLetters = mayDescribe(flow.deadLetters) ? flow.deadLetters : ''
    return [{ ...flow, inputs: inputs!, outputs: outputs!, inner: inner!, steps, deadLetters }]
  }

  private async map(
    principal: Principal,
    seen: Awaited<ReturnType<Pipeline['gather']>>,
    around: string,
    reach: Reach,
  ): Promise<documents.PipelineMap> {
    const { lags, context } = this.services
    const image = context.cluster.image()
    const shows = (name: string): boolean => {
      const topic = image.topicByName(name)
      return topic !== undefined && topic.isInternal !== true && context.authorize(principal, 'describe', 'topic', name)
    }
    const readings = new Map(
      [...lags.readings()].filter(([one]) => context.authorize(principal, 'describe', 'group', one)),
    )
    const graph = new PipelineGraph({ ...seen, readings, shows })
    if (around.startsWith('topic:') && shows(around.slice('topic:'.length))) graph.topic(around.slice('topic:'.length))
    const centre = around || defaultCentre(graph.edges)
    const { nodes, edges } = neighbourhoodOf(graph, centre, reach)
    const sinks = new Map(
      seen.connectors.map((one) => [`connector:${connectorPath(one)}`, `${workerGroupOf(one.group)}.${one.name}`]),
    )
    const explained = edges.map(async (edge) => {
      const group = edge.to.startsWith('group:') ? edge.to.slice('group:'.length) : sinks.get(edge.to)
      if (group === undefined || edge.lagMs <= 0 || !readings.has(group)) return edge
      const topic = edge.from.slice('topic:'.length)
      const reason = await this.stopReason(group, image.topicByName(topic)!.topicId)
      if (reason === undefined) return edge
      const mayRead = context.authorize(principal, 'read', 'topic', topic)
      return { ...edge, problem: `has stopped at a record: ${mayRead ? reason : hiddenReason}` }
    })
    return {
      centre,
      nodes,
      edges: await Promise.all(explained),
      isWhole: lags.isWhole && seen.hasAllQueues,
      missingBrokers: seen.missingBrokers,
    }
  }

  /** Our consumers commit `{"stopped":"why"}` with the offset of a record that has run out of attempts. */
  private async stopReason(group: string, topicId: string): Promise<string | undefined> {
    const writer = new ByteWriter()
    codecs.writeFetchOffsetsRequest(writer, { group, topicIds: [topicId] })
    try {
      const asked = this.services.groups.ask(watcher, codecs.Api.FetchOffsets, group, writer.copy())
      this.services.context.router.flushShards()
      const { offsets } = codecs.readFetchOffsetsResponse(new ByteReader(await asked))
      const metadata = offsets.find((one) => one.metadata.includes('"stopped":'))?.metadata
      return metadata && String((JSON.parse(metadata) as { stopped: unknown }).stopped)
    } catch {
      // The coordinator is moving, or another program wrote that metadata. The edge still shows its lag.
      return undefined
    }
  }
}

/** Adds up each writer's refusals on all brokers. Errors that clients overcome by themselves come last. */
function refusalsOf(writers: readonly SeenWriter[]): documents.RefusedWrites[] {
  const rows = new Map<string, documents.RefusedWrites>()
  const refused = writers.filter((one) => one.refused > 0)
  refused.sort((one, other) => Number(isFinal(other)) - Number(isFinal(one)) || one.refusedAgeMs - other.refusedAgeMs)
  for (const { topic, error, message, refused: count, refusedAgeMs: ageMs, ...who } of refused) {
    const [user, client] = who.isOther ? ['', ''] : [who.user, who.client]
    const key = JSON.stringify([topic, user, client])
    const known = rows.get(key)
    rows.set(
      key,
      known
        ? { ...known, count: known.count + count }
        : { topic, user, client, count, error, isFinal: isFinal({ error }), message, ageMs },
    )
  }
  return [...rows.values()].slice(0, maxRefusals)
}
