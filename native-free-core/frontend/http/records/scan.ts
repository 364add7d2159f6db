/**
 * Reads a range of one partition, a step at a time: by fetches, or by a filtered subscription.
 * Runs on: front-end threads. Touches: the shards through FrontEndServices.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '../../auth/authorize.js'
import { fetch } from '../../operations/fetch.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import type { RecordText } from '../record-formats.js'
import { requestEnded } from '../request-body.js'
import { type ReadOptions, TopicTail } from './topic-tail.js'

export interface Range extends ReadOptions {
  readonly topic: TopicImage
  readonly partition: number
  readonly fromOffset: number
  /** At most the partition's end. */
  readonly belowOffset: number
  /** Records in one step. */
  readonly limit: number
  /** See TextOptions. It has no effect with a filter. */
  readonly isBare?: boolean
}

export interface Step {
  readonly records: readonly RecordText[]
  /** Every record below it has been scanned. */
  readonly nextOffset: number
}

const fetchRow = rowOf('Fetch')
const fetchBytes = 128 * 1024
/** How long this broker's copy may take to catch up with the leader. */
const catchUpMs = 5000

export async function* scan(call: Call, range: Range): AsyncGenerator<Step> {
  const { belowOffset } = range
  for await (const { records, nextOffset } of range.filter === undefined
    ? fetched(call, range)
    : filtered(call, range)) {
    yield {
      records: records.filter(({ offset }) => offset < belowOffset),
      nextOffset: Math.min(nextOffset, belowOffset),
    }
    if (nextOffset >= belowOffset) return
  }
}

async function* filtered(call: Call, range: Range): AsyncGenerator<Step> {
  const tail = new TopicTail(call, range.topic, range)
  try {
    await tail.open({ [range.partition]: range.fromOffset })
    for (;;) yield { records: await tail.next(range.limit), nextOffset: tail.offsets[range.partition]! }
  } finally {
    tail.close()
  }
}

async function* fetched(call: Call, range: Range): AsyncGenerator<Step> {
  const { partition, encoding, isBare } = range
  const { recentFetches, admission } = call.services
  const { partitionId } = range.topic.partitions[partition]!
  for (let offset = range.fromOffset; ;) {
    if (call.isClosed) throw requestEnded()
    admission.rights.requireForPartition(call, fetchRow, partitionId)
    const found =
      recentFetches.find(partitionId, offset) ??
      recentFetches.add(partitionId, offset, await fetchBlock(call, range, offset))
    const { bytes, soundBatches } = found
    const texts = call.formats.read(call, bytes, { partition, offset, encoding, isBare, soundBatches })
    try {
      for (let isOver = false; !isOver;) {
        const records = await texts.next(Math.min(range.limit, range.belowOffset - offset))
        offset = texts.nextOffset
        isOver = records.length === 0
        yield { records, nextOffset: offset }
      }
    } finally {
      texts.release()
      recentFetches.release(found)
    }
  }
}

function fetchBlock(call: Call, { topic, partition }: Range, offset: number): Promise<Block> {
  const { services } = call
  const { router } = services.context
  const { partitionId } = topic.partitions[partition]!
  const request = { partitionId, offset, maxBytes: fetchBytes, minBytes: 1, maxWaitMs: catchUpMs }
  return new Promise((resolve, reject) => {
    fetch.start(services, call, request, {
      canTake: () => true,
      keepBack: () => undefined,
      onBatches(block) {
        if (block === undefined) {
          return reject(new StreamBusError('REQUEST_TIMED_OUT', `this broker's copy of ${topic.name} is behind`))
        }
        resolve(block)
      },
      onFetchError: (code, endOffset, startOffset) =>
        reject(fetch.errorOf(services, request, code, endOffset, startOffset)),
    })
    router.flushShards()
  })
}
