/**
 * Sums up the broker's health in a sentence, and lists what needs attention.
 * Runs on: browsers. Touches: nothing.
 */
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import { archiveProblemsOf } from '#core/archive/archive-summary.js'
import type { ClusterDocument, ClusterProblem } from '#core/cluster/status/cluster-document.js'
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'
import { clusterVerdictOf } from '../cluster/verdict.js'
import {
  capital,
  countOf,
  latencyText,
  numberWord,
  percentText,
  roughSpanText,
  sizeText,
  spanText,
  timeText,
} from '../words.js'
import { longWaitMs } from '#core/coordinators/transaction/transaction-list.js'

const minuteMs = 60_000
const dayMs = 86_400_000
/** A trend over a shorter time is unreliable. */
const minTrendMs = 10 * minuteMs
const diskWarningMs = 7 * dayMs
const certificateWarningMs = 30 * dayMs
/** Clients notice a main thread delay above this. */
const lateMs = 100
const fullShare = 0.75
/** Above this share, a shard's gauge is red. */
const busiestShare = 0.9
/** Three samples are a minute. Anything shorter needs no attention. */
const minSamples = 3

/** What ClusterStatus reports in addition to the last hour's figures. */
export interface BrokerState {
  readonly problem: { readonly message: string; readonly remedy: string } | null
  readonly damagedSegments: number
  readonly transactionWaitMs?: number
  /** Undefined without TLS. */
  readonly tlsExpiresAtMs: number | undefined
  readonly connections: number
  readonly maxConnections: number
  readonly cluster?: ClusterDocument
  /** Undefined if backups are off. */
  readonly archive?: ArchiveStatus
  readonly uptimeMs?: number
  /** In a cluster, these also appear among the cluster's problems. */
  readonly clockProblems?: readonly ClusterProblem[]
}

export interface Concern {
  /** The subject of the concern. */
  readonly name: string
  /** Empty if no page has more detail. */
  readonly href: string
  readonly fact: string
  readonly detail: string
  /** 0 if unknown. */
  readonly sinceMs: number
  /** True for a group in which a failing record has stopped a partition. */
  readonly hasStopped?: boolean
}

export interface PipelineFindings {
  /** Empty unless something is wrong right now. */
  readonly sentence: string
  readonly concerns: readonly Concern[]
  readonly explainsRefusals: boolean
  /** The groups of the connectors and flows among the concerns. */
  readonly explainedGroups: readonly string[]
}

const noFindings: PipelineFindings = { sentence: '', concerns: [], explainsRefusals: false, explainedGroups: [] }

/** Why there is no all-clear, although no group is known to need attention. */
export type Uncertainty =
  | { readonly why: 'waiting' }
  /** The user may see no groups. `sees` is what the samples cover, unless that is the whole broker. */
  | { readonly why: 'no right'; readonly sees?: 'own topics' | 'nothing' | undefined }
  | { readonly why: 'failed'; readonly detail: string }
  /** A group is behind, but not far enough to need attention. One without members may be meant to rest. */
  | { readonly why: 'trailing' | 'unread'; readonly group: string; readonly behindMs: number }

export interface Verdict {
  readonly sentence: string
  readonly tone: '' | 'faint' | 'warn' | 'bad'
  /** For example, "Two things need a look." Empty if there are no concerns. */
  readonly call: string
  readonly concerns: readonly Concern[]
}

/** Returns the time until the disk is full at the last hour's rate, or Infinity if it isn't filling up. */
export function diskFullInMs(samples: readonly HistorySample[]): number {
  const known = samples.filter(({ diskFreeBytes }) => diskFreeBytes >= 0)
  const [first, last] = [known[0], known.at(-1)]
  if (first === undefined || last === undefined || last.timeMs - first.timeMs < minTrendMs) return Infinity
  const filledBytes = first.diskFreeBytes - last.diskFreeBytes
  return filledBytes <= 0 ? Infinity : (last.diskFreeBytes * (last.timeMs - first.timeMs)) / filledBytes
}

type Headline = Pick<Verdict, 'sentence' | 'tone'>

/** `samples` cover the last hour, oldest first. `groups` are those that are late or stopped. */
export function verdictOf(
  samples: readonly HistorySample[],
  state: BrokerState | undefined,
  groups: readonly Concern[] | Uncertainty,
  nowMs: number,
  pipeline: PipelineFindings = noFindings,
): Verdict {
  const [found, doubt] = 'why' in groups ? [[], groups] : [groups, undefined]
  const late = found.filter(({ name }) => !pipeline.explainedGroups.includes(name))
  const unchecked = doubt?.why === 'failed' ? [{ ...uncheckedGroups, detail: doubt.detail }] : []
  const ofSamples = sampleConcerns(samples).filter(({ name }) => name !== 'Writes' || !pipeline.explainsRefusals)
  const concerns = [...stateConcerns(state, nowMs), ...pipeline.concerns, ...late, ...unchecked, ...ofSamples]
  const call = concerns.length === 0 ? '' : `${numberWord(concerns.length)} ${looks(concerns.length)}`
  const troubles = problemsOf(state, late, pipeline.sentence)
  const worst = troubles.find(({ tone }) => tone === 'bad') ?? troubles[0]
  return { ...(worst ?? calmOf(samples, doubt)), call, concerns }
}

const uncheckedGroups = { name: 'Groups', href: '/groups', fact: 'Their lag is not known', sinceMs: 0 }

function problemsOf(state: BrokerState | undefined, groups: readonly Concern[], ofPipeline: string): Headline[] {
  const found: Headline[] = []
  const cluster = state?.cluster && clusterVerdictOf(state.cluster)
  if (cluster?.trouble) found.push({ sentence: cluster.trouble, tone: cluster.tone })
  if (state?.problem) found.push({ sentence: 'The broker is not ready.', tone: 'bad' })
  if (state?.archive?.region.role === 'fenced') found.push({ sentence: 'This region takes no writes.', tone: 'warn' })
  if (backupProblemsOf(state)[0]?.severity === 'error') found.push({ sentence: 'Backups are failing.', tone: 'warn' })
  if (isHeldUp(state)) found.push({ sentence: 'Readers wait for an open transaction.', tone: 'warn' })
  const stopped = groups.filter(({ hasStopped }) => hasStopped)
  if (stopped.length > 0) {
    const who = stopped.length === 1 ? `${stopped[0]!.name} has` : `${numberWord(stopped.length)} groups have`
    found.push({ sentence: `${who} stopped at a record that fails.`, tone: 'bad' })
  }
  if (ofPipeline !== '') found.push({ sentence: ofPipeline, tone: 'warn' })
  if (groups.length > 0) {
    const who = groups.length === 1 ? `${groups[0]!.name} is` : `${numberWord(groups.length)} groups are`
    found.push({ sentence: `${who} behind.`, tone: 'warn' })
  }
  return found
}

/** Gives an all-clear only if the groups have been checked. */
function calmOf(samples: readonly HistorySample[], doubt: Uncertainty | undefined): Headline {
  if (doubt?.why === 'waiting') return { sentence: 'Looking at the groups …', tone: 'faint' }
  if (doubt?.why === 'failed') return { sentence: 'The groups can’t be checked.', tone: 'warn' }
  if (doubt !== undefined && doubt.why !== 'no right') {
    const members = doubt.why === 'unread' ? ' has no members, and' : ''
    return { sentence: `${doubt.group}${members} is ${spanText(doubt.behindMs)} behind.`, tone: '' }
  }
  const isQuiet = samples.every(({ writtenPerS, readPerS }) => writtenPerS <= 0 && readPerS <= 0)
  if (doubt === undefined) return { sentence: isQuiet ? 'All is quiet.' : 'Everything flows.', tone: '' }
  if (doubt.sees === 'nothing') return { sentence: 'Your token sees no topics and no groups.', tone: '' }
  const where = doubt.sees === undefined ? '' : ' in your topics'
  return { sentence: `${isQuiet ? 'No records flow' : 'Records flow'}${where}. Your token sees no groups.`, tone: '' }
}

const backupProblemsOf = (state: BrokerState | undefined) =>
  state?.archive === undefined ? [] : archiveProblemsOf(state.archive, state.uptimeMs ?? 0)
const isHeldUp = (state: BrokerState | undefined) => (state?.transactionWaitMs ?? 0) > longWaitMs

function looks(count: number): string {
  return count === 1 ? 'thing needs a look.' : 'things need a look.'
}

function stateConcerns(state: BrokerState | undefined, nowMs: number): Concern[] {
  if (state === undefined) return []
  const { problem, damagedSegments, tlsExpiresAtMs, connections, maxConnections } = state
  const concerns: Concern[] = []
  const add = (name: string, fact: string, detail: string, href = '') =>
    concerns.push({ name, href, fact, detail, sinceMs: 0 })
  if (problem) add('Broker', capital(problem.message), problem.remedy)
  const worst = state.cluster?.problems[0]
  if (worst && worst.severity !== 'note') add('Cluster', worst.what, worst.remedy, '/cluster')
  const clock = state.cluster === undefined ? state.clockProblems?.[0] : undefined
  if (clock !== undefined) add('Clock', clock.what, clock.remedy)
  for (const { what, remedy } of backupProblemsOf(state)) add('Backups', what, remedy, '/backups')
  if (damagedSegments > 0) {
    add('Storage', countOf(damagedSegments, 'damaged segment'), 'Their records can’t be read; the log names the files')
  }
  if (isHeldUp(state)) {
    const fact = `has held up readers for ${roughSpanText(state.transactionWaitMs!)}`
    add('A transaction', fact, '“streambus transaction list” names it')
  }
  if (tlsExpiresAtMs !== undefined && tlsExpiresAtMs - nowMs < certificateWarningMs) {
    const leftMs = tlsExpiresAtMs - nowMs
    const fact = leftMs > 0 ? `ends in ${roughSpanText(leftMs)}` : 'has ended'
    add('TLS certificate', fact, 'Replace the file; the broker reads it again by itself')
  }
  if (connections > fullShare * maxConnections) {
    const fact = `${percentText(connections / maxConnections)} of maxConnections are open`
    add('Connections', fact, 'At the limit, new ones are refused', '/settings/broker')
  }
  return concerns
}

function sampleConcerns(samples: readonly HistorySample[]): Concern[] {
  const last = samples.at(-1)
  if (last === undefined) return []
  const concerns: Concern[] = []
  const fullInMs = diskFullInMs(samples)
  if (fullInMs < diskWarningMs) {
    const fact = `full in ${roughSpanText(fullInMs)}`
    const detail = `${sizeText(last.diskFreeBytes)} are free, if it goes on as in the last hour`
    concerns.push({ name: 'Disk', href: '/topics?sort=size', fact, detail, sinceMs: 0 })
  }
  const refused = samples.filter((sample) => sample.refused > 0)
  if (refused.length > 0) {
    const count = refused.reduce((sum, sample) => sum + sample.refused, 0)
    const detail = `The last one at ${timeText(refused.at(-1)!.timeMs, 'm')}; each producer was told why`
    const fact = `${countOf(count, 'request')} refused`
    concerns.push({ name: 'Writes', href: '/pipeline/refusals', fact, detail, sinceMs: refused[0]!.timeMs })
  }
  const add = (name: string, fact: string, detail: string, isSo: (sample: HistorySample) => boolean) => {
    let begin = samples.length
    while (begin > 0 && isSo(samples[begin - 1]!)) begin--
    if (samples.length - begin < minSamples) return
    concerns.push({ name, href: '', fact, detail, sinceMs: samples[begin]!.timeMs })
  }
  add('Main thread', `${latencyText(last.lateP99Ms)} late`, 'All clients wait so much longer', isLate)
  add('Request rings', `${percentText(last.ringShare)} full`, 'Shards are slower than what comes', isRingFull)
  add('Shards', 'One is busy all the time', 'Writes wait for it; more partitions spread them out', isShardBusy)
  return concerns
}

const isShardBusy = ({ shards }: HistorySample) => shards.some(({ busyShare }) => busyShare > busiestShare)
const isLate = ({ lateP99Ms }: HistorySample) => lateP99Ms > lateMs
const isRingFull = ({ ringShare }: HistorySample) => ringShare > fullShare
