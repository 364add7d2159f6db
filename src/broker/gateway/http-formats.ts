/**
 * Records as JSON for the HTTP API: the same as on the JSON subprotocol, with the partition in each.
 * Runs on: main. Touches: nothing.
 */
import { copyOfBytes } from '#core/base/bytes/copy-bytes.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { unpackingFor } from '#core/frontend/compression/stored-batch.js'
import { jsonBytesOf } from '#core/frontend/requests/batch-size.js'
import type { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import type { RecordFormats, RecordTexts } from '#core/frontend/http/record-formats.js'
import { sliceBytes } from '#core/base/queues/sliced.js'
import { parseJobs, parseRecords } from './json-produce.js'
import { JsonRecords } from './json-records.js'
import { codecs } from './unpackers.js'

export function httpFormats(turns: ThreadGate, config: BrokerConfig): RecordFormats {
  codecs.prepare()
  return {
    read(call, batches, { topic: name = call.params['topic']!, partition, offset, encoding, isBare, soundBatches }) {
      const topic = call.services.context.cluster.image().topicByName(name)
      const unpacking = unpackingFor(call.services, call.account, config.maxFrameBytes)
      const maxBytes = jsonBytesOf(topic)
      const options = { offset, encoding, isBare, soundBatches, partition, maxBytes, unpacking, turns }
      return textsOf(new JsonRecords(soundBatches ? batches : copyOfBytes(batches), options))
    },
    parse: parseRecords,
    parseJobs,
    // Calls that wake together would all find time left before any of them works, so large work gets its own step.
    turn: ({ account }, sizeBytes = 0) =>
      sizeBytes > sliceBytes ? turns.next(account, 'records') : turns.turn(account, 'records'),
  }
}

function textsOf(records: JsonRecords): RecordTexts {
  return {
    get nextOffset() {
      return records.nextOffset
    },
    next: async (limit) => records.nextRecords(limit),
    rest: () => records.rest(),
    release: () => records.release(),
  }
}
