/**
 * Works out how much of a restored topic its settings would delete at once.
 * Runs on: the archivist. Touches: nothing.
 */
import type { RestoreRequest } from '#core/archive/archive-api.js'
import { bytesOf, expiryTimeOf, type Row } from '#core/archive/catalog.js'
import { type Configs, configsFor, configsNaming, restoreCommand, scopeOf } from '#core/archive/restore-request.js'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { bytesText, spanText } from '#core/base/text/quantities.js'
import { listText, refusal } from './refusal.js'
import type { Source } from './topic-lives.js'

export interface Expiry {
  readonly source: Source
  /** Such as "the retention of ticks, 1 h, would soon delete 80 % of what is restored". */
  readonly what: string
  readonly share: number
  /** The settings with which it keeps everything. */
  readonly keeping: Configs
}

const deletingSettings = ['retention.ms', 'retention.bytes', 'cleanup.policy']

function configOf({ topic }: Source, changes: Configs) {
  const entries = Object.entries({ ...topic.configs, ...changes }).filter(([, text]) => text !== '')
  return topicConfigOf(Object.fromEntries(entries))
}

/** Chunks are judged at `timeMs`, and tails at `tailMs`. */
function keptBytes(source: Source, changes: Configs, timeMs: number, tailMs = timeMs): number {
  const { totalRetentionMs, totalRetentionBytes } = configOf(source, changes)
  const keptOf = (rows: readonly Row[], atMs: number): Row[] =>
    rows.filter(
      (row) => totalRetentionMs < 0 || Math.max(expiryTimeOf(row), row.uploadedMs ?? -1) >= atMs - totalRetentionMs,
    )
  return source.topic.partitions.reduce((sum, { pages, chunks, tail }) => {
    const sizeBytes = bytesOf([...keptOf([...pages, ...chunks], timeMs), ...keptOf(tail, tailMs)])
    return sum + (totalRetentionBytes < 0 ? sizeBytes : Math.min(sizeBytes, totalRetentionBytes))
  }, 0)
}

/** Returns undefined if the topic keeps nearly all that it kept at the time of its point. */
export function expiryOf(source: Source, request: RestoreRequest, nowMs: number): Expiry | undefined {
  const { name } = source.topic
  const changes = configsFor(request, name)
  const pointMs = source.catalog.head.timeMs
  // Restored records are written again, so their retention starts over. A tiered topic keeps its old chunks.
  const hasAged = request.from === undefined && configOf(source, changes).isTiered
  const share = 1 - keptBytes(source, changes, hasAged ? nowMs : pointMs, pointMs) / keptBytes(source, {}, pointMs)
  if (!(share > 0.01)) return undefined
  const { totalRetentionMs, totalRetentionBytes } = configOf(source, changes)
  const limits = [
    ...(totalRetentionMs < 0 ? [] : [spanText(totalRetentionMs)]),
    ...(totalRetentionBytes < 0 ? [] : [bytesText(totalRetentionBytes)]),
  ]
  const percent = `${Math.round(100 * share)} % of what is restored`
  const what = `the retention of ${request.as ?? name}, ${limits.join(' and ')}, would soon delete ${percent}`
  const keeping = { 'retention.ms': '-1', ...('retention.bytes' in changes && { 'retention.bytes': '-1' }) }
  return { source, what, share, keeping }
}

/** A setting that is meant for one topic must not empty the others. */
export function checkSharedSettings(sources: readonly Source[], request: RestoreRequest, nowMs: number): void {
  const shared = Object.keys(configsNaming(request.configs, [undefined])).filter((name) =>
    deletingSettings.includes(name),
  )
  if (sources.length < 2 || shared.length === 0) return
  const harmed = sources.filter((source) => {
    const [own, all] = [configsNaming(request.configs, [source.topic.name]), configsFor(request, source.topic.name)]
    const compacts = configOf(source, all).isCompacted && !configOf(source, own).isCompacted
    return compacts || keptBytes(source, all, nowMs) < keptBytes(source, own, nowMs)
  })
  if (harmed.length === 0) return
  const configs = Object.fromEntries(Object.entries(request.configs!).filter(([key]) => !shared.includes(key)))
  const names = listText(harmed.map(({ topic }) => topic.name))
  throw refusal(
    `the new ${shared.join(' and ')} would apply to all ${sources.length} topics, and delete records of ${names}`,
    `Leave it out: ${restoreCommand({ ...request, configs })}. A setting for one topic has the form TOPIC:NAME=VALUE`,
  )
}

/** A restore of the whole cluster goes ahead, so that one short-lived topic can't hold it up. */
export function checkExpiries(expiries: readonly Expiry[], request: RestoreRequest): void {
  const isChosen = ({ source }: Expiry): boolean =>
    Object.keys(configsFor(request, source.topic.name)).some((name) => deletingSettings.includes(name))
  const open = request.topics === undefined ? [] : expiries.filter((one) => one.share > 0.5 && !isChosen(one))
  if (open.length === 0) return
  const retentionCommand = (retentionOf: (source: Source) => number): string => {
    const added = open.map(({ source }) => [`${source.topic.name}:retention.ms`, String(retentionOf(source))])
    return restoreCommand({ ...request, configs: { ...request.configs, ...Object.fromEntries(added) } })
  }
  const others = open.slice(1).map(({ source }) => source.topic.name)
  throw refusal(
    `${open[0]!.what}${others.length === 0 ? '' : `, and most of ${listText(others)}`}`,
    `To keep the records, run ${retentionCommand(() => -1)}. To let them go, run ` +
      retentionCommand((source) => configOf(source, {}).totalRetentionMs),
  )
}

/** Throws unless each setting that names a topic names one of the restore. */
export function checkScopes(sources: readonly Source[], { configs = {}, as }: RestoreRequest): void {
  const names = [...sources.map(({ topic }) => topic.name), ...(as === undefined ? [] : [as])]
  for (const key of Object.keys(configs)) {
    const { topic } = scopeOf(key)
    if (topic !== undefined && !names.includes(topic))
      throw refusal(`the setting ${key} names no topic of this restore`, `Its topics are: ${listText(names) || 'none'}`)
  }
}
