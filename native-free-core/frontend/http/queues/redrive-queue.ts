/**
 * A page of a redrive for HTTP and gRPC, whose clients leave it to the broker to find the letters.
 * Runs on: main. Touches: the queues; the filters' thread.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { partitionIdAt, type Place } from '../../queues/letter-records.js'
import type { Page, PageRequest, Range } from '../../queues/redrives.js'
import type { Call } from '../call.js'
import { scan } from '../records/scan.js'

export function redriveQueue(call: Call, request: Omit<PageRequest, 'match'> & { filter: string }): Promise<Page> {
  const { filter } = request
  const match: PageRequest['match'] = (place, range) => matching(call, filter, place, range)
  return call.services.queues.redrives.page(call, { ...request, match: filter === '' ? undefined : match })
}

async function matching(call: Call, filter: string, place: Place, range: Range) {
  const { questions, context } = call.services
  const { logStartOffset } = await questions.of(call).describe(partitionIdAt(place))
  const fromOffset = Math.max(range.fromOffset, logStartOffset)
  const found = { offsets: new Set<number>(), belowOffset: range.belowOffset }
  if (fromOffset >= range.belowOffset) return found
  const untilMs = context.loop.nowMs() + queueLimits.redrivePageMs
  const options = { filter, encoding: 'auto', limit: queueLimits.lettersPerRequest } as const
  for await (const step of scan(call, { ...place, ...options, fromOffset, belowOffset: range.belowOffset })) {
    for (const { offset } of step.records) found.offsets.add(offset)
    found.belowOffset = step.nextOffset
    if (found.offsets.size >= queueLimits.lettersPerPage || context.loop.nowMs() >= untilMs) break
  }
  return found
}
