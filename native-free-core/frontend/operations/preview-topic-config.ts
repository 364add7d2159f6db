/**
 * PreviewTopicConfig: how many records a change of a topic's settings would delete.
 * Runs on: front-end threads. Touches: the metadata (reads), the rings through FrontEndServices.
 */
import { valueText } from '#core/base/config/config-row.js'
import {
  effectiveTopicConfig,
  type TopicConfig,
  type TopicConfigKey,
  topicConfigOf,
  topicConfigRows,
} from '#core/base/config/topic-config.js'
import { totalOf } from '#core/client/record-total.js'
import { localStart } from '#core/storage/transactions/committed-reads.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { FrontEndServices } from '../front-end-services.js'
import { offsetForTime } from '../reads/offset-for-time.js'
import type { Caller } from '../requests/caller.js'
import { countsOf } from '../shards/counts.js'
import type { OffsetRange } from '../shards/standings.js'
import type { Operation } from './operation.js'

/** The questions that a rule may ask about one partition. */
interface Log {
  /** The first offset whose timestamp is younger than `ageMs` at the next retention check. */
  firstYounger(ageMs: number): Promise<number>
  sizeBytes(): Promise<number>
  localStart(): Promise<number>
}

interface Rule {
  readonly setting: TopicConfigKey
  applies(before: TopicConfig, after: TopicConfig): boolean
  /** The change deletes no record from this offset on. */
  keptFrom(log: Log, after: TopicConfig): Promise<number>
  /** It deletes all records below that offset. Retention leaves those that were written lately or are held. */
  readonly isExact?: true
}

const all = Number.POSITIVE_INFINITY
const partitionsAtOnce = 16
const isTighter = (before: number, after: number): boolean => after >= 0 && (before < 0 || after < before)

const rules: readonly Rule[] = [
  {
    setting: 'retention.ms',
    applies: (before, after) =>
      isTighter(before.awaitsQueue && !after.awaitsQueue ? -1 : before.totalRetentionMs, after.totalRetentionMs),
    // With delays, old records expire behind a job that isn't due yet.
    keptFrom: async (log, after) => (after.hasDelays ? all : log.firstYounger(after.totalRetentionMs)),
  },
  {
    setting: 'retention.bytes',
    applies: (before, after) => isTighter(before.totalRetentionBytes, after.totalRetentionBytes),
    async keptFrom(log, after) {
      // The size of the records that are only in the archive isn't known here.
      if ((await log.sizeBytes()) > after.totalRetentionBytes) return all
      return after.isTiered ? log.localStart() : 0
    },
  },
  {
    setting: 'cleanup.policy',
    applies: (before, after) => after.isCompacted && !before.isCompacted,
    keptFrom: (log, after) => log.firstYounger(after.minCompactionLagMs),
  },
  {
    setting: 'min.compaction.lag.ms',
    applies: (before, after) =>
      before.isCompacted && after.isCompacted && after.minCompactionLagMs < before.minCompactionLagMs,
    keptFrom: (log, after) => log.firstYounger(after.minCompactionLagMs),
  },
  {
    setting: 'remote.storage.enable',
    applies: (before, after) => before.isTiered && !after.isTiered,
    keptFrom: (log) => log.localStart(),
    isExact: true,
  },
]

export const previewTopicConfig: Operation<codecs.PreviewTopicConfigRequest, codecs.PreviewTopicConfigResponse> = {
  name: 'PreviewTopicConfig',
  read: codecs.readPreviewTopicConfigRequest,
  write: codecs.writePreviewTopicConfigResponse,
  async run(services, caller, request) {
    const { topic, entries } = await services.topicAdmin.previewConfigs(caller, request)
    const [before, after] = [topicConfigOf(topic.configs), topicConfigOf(entries)]
    const found = rules.filter((rule) => rule.applies(before, after))
    if (found.length === 0) return { records: 0, isExact: true, causes: [] }
    const rangeOf = async ({ partitionId }: { partitionId: number }): Promise<OffsetRange> => {
      const range = { partitionId, fromOffset: 0, toOffset: all }
      if (services.context.router.forwarder?.reaches(partitionId) === false) return range
      const log = logOf(services, caller, partitionId)
      const ends = await Promise.all(found.map((rule) => rule.keptFrom(log, after).catch(() => all)))
      return { ...range, toOffset: Math.max(...ends) }
    }
    const ranges: OffsetRange[] = []
    for (let at = 0; at < topic.partitions.length; at += partitionsAtOnce) {
      ranges.push(...(await Promise.all(topic.partitions.slice(at, at + partitionsAtOnce).map(rangeOf))))
    }
    const { records, isExact } = totalOf(await countsOf(services, caller, ranges))
    const isSure = found.every((rule) => rule.isExact) && ranges.every(({ toOffset }) => toOffset !== all)
    const causes = found.map(({ setting }) => causeOf(setting, effectiveTopicConfig(entries)[setting]!))
    return { records, isExact: records === 0 || (isExact && isSure), causes }
  },
}

/** With its unit, so that a reader sees that 30 means 30ms. */
function causeOf(name: TopicConfigKey, text: string): codecs.ConfigEntry {
  const row = topicConfigRows[name]
  return { name, value: row.type === 'integer' ? valueText(Number(text), row) : text }
}

function logOf(services: FrontEndServices, caller: Caller, partitionId: number): Log {
  const { loop, config } = services.context
  const questions = services.questions.of(caller)
  return {
    async firstYounger(ageMs) {
      // Records that would go within minutes count too, however often the broker checks.
      const checkMs = loop.timeMs() + Math.max(config.retentionCheckIntervalMs, 300_000)
      const { offset } = await offsetForTime(services, caller, partitionId, Math.max(0, Math.ceil(checkMs - ageMs)))
      return offset < 0 ? all : offset
    },
    sizeBytes: async () => (await questions.describe(partitionId)).sizeBytes,
    localStart: async () => (await questions.offsetAt(partitionId, localStart)).offset,
  }
}
