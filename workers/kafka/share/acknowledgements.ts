/**
 * Turns Kafka's acknowledgements of one partition into the ranges of a settlement.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Outcome, Settled } from '#core/coordinators/share/messages.js'
import type { ShareFetchRequestAcknowledgementBatch as Batch } from '#core/wire/kafka/messages.generated.js'

/** By Kafka's number. A gap is an offset at which the client found no record. */
const outcomes: readonly Outcome[] = ['gone', 'accept', 'release', 'reject', 'renew']
const longestRange = 2 ** 31 - 1

/** Returns the ranges, or what is wrong with the batches. */
export function rangesOf(batches: readonly Batch[], isRenewAck: boolean): Settled[] | string {
  const ranges: Settled[] = []
  let endOffset = 0
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    const count = lastOffset + 1 - firstOffset
    if (firstOffset < endOffset || count <= 0 || !Number.isSafeInteger(lastOffset + 1) || count > longestRange) {
      return `offsets ${firstOffset} to ${lastOffset} can't be acknowledged; ranges must ascend, and must not overlap`
    }
    if (types.length !== 1 && types.length !== count) {
      return `offsets ${firstOffset} to ${lastOffset} have ${types.length} types; give one, or one for each offset`
    }
    endOffset = lastOffset + 1
    for (let index = 0; index < types.length; index++) {
      const outcome = outcomes[types[index]!]
      if (outcome === undefined) return `the acknowledgement's type is ${types[index]}; use 0 to 4`
      if (outcome === 'renew' && !isRenewAck) return 'a renewal needs IsRenewAck, and version 2 of the request'
      const [offset, length] = [firstOffset + index, types.length === 1 ? count : 1]
      const last = ranges.at(-1)
      if (last?.outcome === outcome && last.offset + last.count === offset && last.count + length <= longestRange) {
        last.count += length
      } else ranges.push({ offset, count: length, lock: -1, outcome, delayMs: -1, reason: '' })
    }
  }
  const most = fixedLimits.kafkaShareRanges
  return ranges.length <= most ? ranges : `a partition has ${ranges.length} ranges; acknowledge ${most} at a time`
}
