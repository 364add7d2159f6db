/**
 * Checks that a batch which a partition has taken for a repeat has the records that are stored. A partition compares
 * only the sequences, so a client with stale marks would lose its records without an error.
 * Runs on: main, only for repeats. Touches: the partition, through one fetch.
 */
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { fetchOnce } from '#core/frontend/reads/fetch-once.js'
import { BatchAttribute, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { GrpcCall } from '../grpc-call.js'
import { openBatch } from './open-batch.js'

export interface Repeat {
  readonly partitionId: number
  /** The partition's name, for errors. */
  readonly where: string
  readonly baseOffset: number
  readonly bytes: Uint8Array
  /** The timestamp of records that came without one. It differs in each attempt. */
  readonly defaultMs: number
}

export function staleMarks(): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', 'the producer has stored other records since it received these marks', {
    remedy: 'Open the call with the latest marks, or without producer and marks. Repeat only unchanged appends.',
  })
}

/** Rejects unless the records are stored. */
export async function checkRepeat(call: GrpcCall, repeat: Repeat): Promise<void> {
  const { where, baseOffset, bytes, defaultMs } = repeat
  const batch = await storedBatch(call, repeat)
  const stored = batch && (await openBatch(call, batch, where))
  const sent = new RecordReader().over(new RecordBatchView(bytes))
  const hasOwnTimes = ((batch?.attributes ?? 0) & BatchAttribute.logAppendTime) === 0
  let comparedCount = 0
  for (let offset = baseOffset - 1; stored?.next() === true; comparedCount++) {
    // Compaction may have removed some of them.
    while (offset < stored.offset && sent.next()) offset++
    if (offset !== stored.offset) break
    const isSameTime = !hasOwnTimes || sent.timestamp === defaultMs || sent.timestamp === stored.timestamp
    if (!isSameTime || !isSameContent(sent, stored)) throw staleMarks()
  }
  if (comparedCount > 0) return
  const what = "the append has the numbers of an earlier one, whose records are deleted and can't be compared"
  throw mayBeStored(new StreamBusError('DUPLICATE_SEQUENCE_NUMBER', what))
}

/** Returns undefined if the batch is deleted. */
async function storedBatch(
  call: GrpcCall,
  { partitionId, where, baseOffset: offset }: Repeat,
): Promise<RecordBatchView | undefined> {
  const { context, questions } = call.services
  const bytes = await fetchOnce(context.router, partitionId, offset, 1, { readsUncommitted: true }).catch(
    () => undefined,
  )
  if (bytes !== undefined && bytes.length > 0) return new RecordBatchView(bytes)
  if (offset < (await questions.describe(partitionId)).logStartOffset) return undefined
  throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `${where} can't be read here yet`)
}

function isSameContent(one: RecordReader, other: RecordReader): boolean {
  const [headers, others] = [one.headers, other.headers]
  return (
    isSame(one.key, other.key) &&
    isSame(one.value, other.value) &&
    headers.length === others.length &&
    headers.every(({ key, value }, index) => key === others[index]!.key && isSame(value, others[index]!.value))
  )
}

function isSame(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : Buffer.compare(one, other) === 0
}
