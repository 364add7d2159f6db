/**
 * Explains why a record was refused, in words that hold for that record without its batch.
 * Runs on: front-end threads. Touches: nothing.
 */
import { effectiveTopicConfig, hasDelays, isMigrating, timestampAfterMaxMsOf } from '#core/base/config/topic-config.js'
import type { RefusedRecord } from '#core/base/errors/batch-refusal-error.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { TimeLimits } from '#core/storage/log/bad-records.js'
import { problemIn } from '#core/storage/log/batch-refusal.js'
import type { BatchProblem } from '#core/storage/log/record-batch.js'

/** The problems that a program can put into a record. The others come from a faulty client library. */
const recordProblems: Partial<Record<BatchProblem, string>> = {
  keyless: 'the record is without a key, but its topic is compacted',
  misplacedKey:
    "the record's key belongs in another partition, where reads by key look for it; name no partition, and give " +
    'librdkafka partitioner=murmur2_random',
  headerCount: 'the record has more than 10,000 headers',
  headerName: 'the record has a header whose name is null or not UTF-8',
  delay:
    'the record has the header streambus-delay and is not due yet, but its topic takes no delayed jobs; ' +
    "set the topic's delay.max.ms",
}

const limitsByConfigs = new WeakMap<TopicImage['configs'], TimeLimits | undefined>()

/** Returns undefined if the topic takes only copies, which their source has accepted. */
export function timeLimitsOf({ configs }: TopicImage): TimeLimits | undefined {
  if (limitsByConfigs.has(configs)) return limitsByConfigs.get(configs)
  const all = effectiveTopicConfig(configs)
  const takesAny = all['message.timestamp.type'] === 'LogAppendTime'
  const limits = isMigrating(configs)
    ? undefined
    : {
        timestampBeforeMaxMs: takesAny ? Number.POSITIVE_INFINITY : Number(all['message.timestamp.before.max.ms']),
        timestampAfterMaxMs: takesAny ? Number.POSITIVE_INFINITY : timestampAfterMaxMsOf(all),
        hasDelays: hasDelays(configs),
      }
  limitsByConfigs.set(configs, limits)
  return limits
}

/** `answer` and `detail` are a shard's, as in batch-refusal.ts. `indexes` are the bad records, if known. */
export function refusedRecordsOf(
  topic: TopicImage | undefined,
  answer: number,
  detail: number,
  indexes: readonly number[] | undefined,
): RefusedRecord[] {
  const problem = problemIn(answer)
  const message = problem && recordProblems[problem]
  if (message !== undefined) return (indexes ?? (detail < 0 ? [] : [detail])).map((index) => ({ index, message }))
  const limits = answer === errorTable.INVALID_TIMESTAMP.code && topic !== undefined ? timeLimitsOf(topic) : undefined
  if (limits === undefined || indexes === undefined) return []
  const { timestampBeforeMaxMs: beforeMs, timestampAfterMaxMs: afterMs } = limits
  const ways = [`${beforeMs} ms before`, `${afterMs} ms after`].filter(
    (_, way) => (way === 0 ? beforeMs : afterMs) < Number.MAX_SAFE_INTEGER,
  )
  // The shard reports one of the timestamps, without saying whose it is.
  const value = indexes.length === 1 ? ` ${detail}` : ''
  const advice = hasDelays(topic!.configs) ? '; a longer delay needs a larger delay.max.ms on the topic' : ''
  const late = `the record's timestamp${value} is more than ${ways.join(' or ')} the broker's clock${advice}`
  return indexes.map((index) => ({ index, message: late }))
}
