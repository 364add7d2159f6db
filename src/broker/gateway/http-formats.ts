/**
 * Records as JSON for the HTTP API: the same as on the JSON subprotocol, with the partition in each.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { jsonBytesOf } from '#core/frontend/requests/batch-size.js'
import { senderOf } from '#core/frontend/auth/principal.js'
import type { TimeSlicer } from '#core/frontend/requests/time-slicer.js'
import type { RecordFormats, RecordTexts } from '#core/frontend/http/record-formats.js'
import { parseRecords } from './json-produce.js'
import { JsonRecords } from './json-records.js'

export function httpFormats(turns: TimeSlicer, config: BrokerConfig): RecordFormats {
  return {
    read(call, batches, { partition, offset, encoding }) {
      const topic = call.services.context.cluster.image().topicByName(call.params['topic']!)
      const limits = { maxBytes: jsonBytesOf(topic), maxUnpackedBytes: config.maxFrameBytes }
      const options = { offset, encoding, ...limits, turns, sender: senderOf(call) }
      return textsOf(new JsonRecords(batches, 0, batches.length, options), partition)
    },
    parse: parseRecords,
    turn: (caller) => (turns.isOver() ? turns.next(senderOf(caller)) : undefined),
  }
}

function textsOf(records: JsonRecords, partition: number): RecordTexts {
  return {
    get nextOffset() {
      return records.nextOffset
    },
    next: async (limit) =>
      (await records.nextRecords(limit)).map(({ offset, nextOffset, timestampMs, text }) => {
        // In JSON text, a line break can only be white space, so replacing it is safe.
        const fields = text.slice(1).replace(/[\r\n]/g, ' ')
        return { partition, offset, nextOffset, timestampMs, text: `{"partition":${partition},${fields}` }
      }),
    rest: () => records.rest(),
    release: () => records.release(),
  }
}
