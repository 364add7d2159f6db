/**
 * The key index as a front end uses it: `services.keys`. It works through any broker of a cluster, and checks no
 * rights.
 * Runs on: main. Touches: the keys worker, or the forwarder.
 *
 * Every answer covers all records that were acknowledged before the call, and its `endOffset` says how far it is
 * valid. Calls reject with KEY_INDEX_OFF, KEY_INDEX_BUILDING (retriable), and the errors of a fetch.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FrontEndServices } from '../front-end-services.js'
import { brokerSender, type Sender } from '../shards/sender.js'
import { forEachBatch, type RecordHeader, RecordReader } from '#core/storage/log/record-batch.js'
import { decodeDuePage, type DuePage, type DueQuery, encodeDueQuery } from './due-query.js'
import { decodeAnswer, encodeQuery, type KeyAnswer, type KeyQuery, noBytes } from './key-query.js'

/** `bytes` is an encoded KeyAnswer if the code is 0, and otherwise the error's message or empty. */
export type OnKeyAnswer = (code: number, bytes: Uint8Array) => void

/** This broker's keys worker, or the route to the right broker's. */
export interface KeyTarget {
  /** `query` is an encoded KeyQuery. Never answers during the call. Returns a function that cancels it. */
  askKeys(partitionId: number, query: Uint8Array, onAnswer: OnKeyAnswer, sender?: Sender): () => void
}

export interface KeyRecord {
  readonly offset: number
  readonly timestampMs: number
  readonly key: Uint8Array
  /** Null for a tombstone. */
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
  /** The same record, as an uncompressed batch of one. */
  readonly batch: Uint8Array
}

/**
 * Pass `coverOffset` if you know how far the index must have read. In a cluster that saves a round trip among the
 * copies. `omitsValues` makes values empty.
 */
export type LatestOptions = Partial<Pick<KeyQuery, 'coverOffset' | 'omitsValues'>>
/** A page may be shorter than `limit`, even empty, and may exceed `maxBytes` by one record or batch. */
type PageOptions = LatestOptions & Partial<Pick<KeyQuery, 'belowOffset' | 'limit' | 'maxBytes'>>
export type RangeOptions = PageOptions & Partial<Pick<KeyQuery, 'fromOffset' | 'isBackward'>>
export type ListOptions = PageOptions & Partial<Pick<KeyQuery, 'cursor'>>

type Validity = Pick<KeyAnswer, 'endOffset' | 'logStartOffset'>

export interface LatestRecord extends Validity {
  /** A tombstone is returned until the index or the log drops it. */
  readonly record: KeyRecord | undefined
}

export interface KeyRange extends Validity {
  readonly batches: Uint8Array
  /** The next page's `fromOffset`, or its `belowOffset` when going backward. -1 if there are no more. */
  readonly nextOffset: number
}

export type KeyPage = Omit<KeyAnswer, 'offset'>

export class KeyIndex {
  private readonly services: FrontEndServices
  private readonly sender: Sender

  constructor(services: FrontEndServices, sender = brokerSender) {
    this.services = services
    this.sender = sender
  }

  /** Returns the same index, with queries that the sender pays for. */
  of(sender: Sender): KeyIndex {
    return new KeyIndex(this.services, sender)
  }

  async latest(partitionId: number, key: Uint8Array, options: LatestOptions = {}): Promise<LatestRecord> {
    const query = encodeQuery({ kind: 'latest', key, ...options })
    const { endOffset, logStartOffset, batches } = await this.ask(partitionId, query).answer
    return { endOffset, logStartOffset, record: keyRecordsIn(batches)[0] }
  }

  /** A key's records from `fromOffset` to before `belowOffset`, each as a batch of its own. Needs `key.index: all`. */
  records(partitionId: number, key: Uint8Array, options: RangeOptions = {}): Promise<KeyRange> {
    return this.range(partitionId, encodeQuery({ ...options, kind: 'records', key }))
  }

  /** Like `records`, but returns the stored batches that hold them, whole. `limit` counts the key's records. */
  batches(partitionId: number, key: Uint8Array, options: RangeOptions = {}): Promise<KeyRange> {
    return this.range(partitionId, encodeQuery({ ...options, kind: 'batches', key }))
  }

  /**
   * The latest record of each key with the prefix, in key order, each as a batch of its own. Leaves out deleted keys,
   * and those whose latest record is at or above `belowOffset`.
   */
  list(partitionId: number, prefix: Uint8Array, options: ListOptions = {}): Promise<KeyPage> {
    return this.ask(partitionId, encodeQuery({ ...options, kind: 'list', key: prefix })).answer
  }

  /**
   * Waits until the key may have a record at or above `fromOffset`, but no longer than `waitMs`. After `cancel` it
   * never settles.
   */
  change(partitionId: number, key: Uint8Array, fromOffset: number, waitMs: number): PendingAnswer {
    return this.ask(partitionId, encodeQuery({ kind: 'change', key, fromOffset, coverOffset: fromOffset, waitMs }))
  }

  /**
   * Appends an uncompressed batch of one record if its key is as expected (see Expected), atomically against every
   * other writer. Returns the record's offset, or rejects with KEY_CHANGED.
   */
  async write(partitionId: number, batch: Uint8Array, expectedOffset: number): Promise<number> {
    return (await this.ask(partitionId, encodeQuery({ kind: 'write', key: batch, expectedOffset })).answer).offset
  }

  /**
   * Walks the committed, delayed records of a topic with `delay.max.ms` in the order of their due times, once the index
   * covers `belowOffset`. A page may end early, even empty. Records without a timestamp aren't in the index.
   */
  async due(partitionId: number, query: DueQuery): Promise<DuePage> {
    return decodeDuePage((await this.ask(partitionId, encodeDueQuery(query)).answer).batches)
  }

  private async range(partitionId: number, query: Uint8Array): Promise<KeyRange> {
    const answer = await this.ask(partitionId, query).answer
    return { ...answer, nextOffset: answer.offset }
  }

  private ask(partitionId: number, query: Uint8Array): PendingAnswer {
    const { services } = this
    const target = services.context.router.forwarder ?? services.context.localKeys
    let cancel = (): void => undefined
    const bytes = new Promise<Uint8Array>((resolve, reject) => {
      if (target === undefined) throw new StreamBusError('KEY_INDEX_OFF', 'this front end has no key index')
      const onAnswer: OnKeyAnswer = (code, body) => {
        if (code === 0) resolve(body)
        else
          reject(
            body.length > 0 ? StreamBusError.fromCode(code, decodeUtf8(body)) : services.errorOf(code, partitionId),
          )
      }
      cancel = target.askKeys(partitionId, query, onAnswer, this.sender)
    })
    return { answer: bytes.then(decodeAnswer), cancel }
  }
}

export interface PendingAnswer {
  readonly answer: Promise<KeyAnswer>
  cancel(): void
}

export function noIndex(topic: string): StreamBusError {
  return new StreamBusError('KEY_INDEX_OFF', `topic ${topic} has no key index`)
}

/** Reads the batches that `list` and `records` return. */
export function keyRecordsIn(batches: Uint8Array): KeyRecord[] {
  const records: KeyRecord[] = []
  const reader = new RecordReader()
  forEachBatch(batches, 0, batches.length, (view) => {
    reader.over(view).next()
    const { offset, timestamp: timestampMs, key, value, headers } = reader
    const batch = batches.subarray(view.position, view.position + view.sizeBytes)
    records.push({ offset, timestampMs, key: key ?? noBytes, value, headers, batch })
  })
  return records
}
