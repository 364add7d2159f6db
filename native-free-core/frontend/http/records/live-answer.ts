/**
 * Sends a tail for as long as the request lasts, as server-sent events or as lines of JSON.
 * Runs on: front-end threads. Touches: the call's answer.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Call, Framing } from '../call.js'
import type { RecordText } from '../record-formats.js'
import { beginSse } from '../sse.js'
import type { TopicTail } from './topic-tail.js'

export const ndjsonType = 'application/x-ndjson'

/** A space before a line is still JSON. An empty line would trip simple readers. */
export const ndjsonFraming: Framing = { keepAlive: ' ', failure: (problem) => `{"problem":${problem}}\n` }

export function arrayOf(records: readonly RecordText[]): string {
  return `[${records.map(({ text }) => text).join(',')}]`
}

/** How often a read of all partitions looks for added ones. */
const growthIntervalMs = 2000

/** `partition` is the request's field. Without it, the read also follows partitions that are added. */
export async function sendLive(call: Call, tail: TopicTail, form: 'sse' | 'body', partition?: string): Promise<void> {
  let hasGrown = false
  const lookForGrowth = (): void => {
    hasGrown = tail.grownTopic !== undefined
    if (hasGrown) tail.interrupt()
    call.setDeadline(growthIntervalMs, lookForGrowth)
  }
  if (partition === undefined) lookForGrowth()
  const eventOf = (records: readonly RecordText[]): string => `id: ${tail.token}\ndata: ${arrayOf(records)}\n\n`
  try {
    if (form === 'sse') {
      beginSse(call)
      // Gives a reader that starts at `latest` a resume token, in case the connection is lost before the first record.
      call.write(eventOf([]))
    } else call.begin(200, { 'content-type': ndjsonType }, ndjsonFraming)
    while (!call.isClosed) {
      if (hasGrown) {
        hasGrown = false
        await tail.followAdded()
      }
      const records = await tail.next(fixedLimits.httpPageRecords)
      call.write(form === 'sse' ? eventOf(records) : records.map(({ text }) => `${text}\n`).join(''))
      await call.drained()
    }
  } finally {
    tail.close()
  }
}
