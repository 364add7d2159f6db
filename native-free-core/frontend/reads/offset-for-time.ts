/**
 * Finds the first record at or after a time, for every protocol. A shard can't unpack batches and only returns the
 * start of a compressed one, so the front end searches inside it.
 * Runs on: front-end threads. Touches: the shards' rings, the codecs.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { findInBatch, largestTime, type TimestampOffset } from '#core/storage/log/time-in-batch.js'
import type { ListOffsetsResponse } from '#core/wire/protocol/codecs.generated.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { archivePatienceMs, archivePauseMs } from './archive-wait.js'
import { fetchOnce } from './fetch-once.js'
import { openStoredBatch, unpackingFor } from '../compression/stored-batch.js'
import type { BaseServices } from '../front-end-services.js'
import type { Account } from '../fair/account.js'
import { AsyncGate } from '../shards/async-gate.js'

interface SearchCaller {
  readonly account: Account
  readonly isClosed: boolean
}

interface Searched {
  readonly found: TimestampOffset | undefined
  readonly endOffset: number
}

/** Each search holds one batch. */
const maxSearches = 4
const searches = new WeakMap<BaseServices, AsyncGate>()

/** See ListOffsets for negative times. */
export async function offsetForTime(
  services: BaseServices,
  caller: SearchCaller,
  partitionId: number,
  timestampMs: number,
): Promise<ListOffsetsResponse> {
  const { questions } = services
  if (timestampMs < 0 && timestampMs !== largestTime) return questions.of(caller).offsetAt(partitionId, timestampMs)
  let best: TimestampOffset = { offset: -1, timestamp: -1 }
  for (let fromOffset = 0; ;) {
    const first = await searchTiers(services, caller, partitionId, timestampMs, fromOffset)
    const searched = first.isRough
      ? await searchesOf(services).run(caller.account, () =>
          searchBatch(services, caller, partitionId, timestampMs, first.offset),
        )
      : undefined
    const found = searched === undefined ? first : searched.found
    if (found !== undefined && found.timestamp > best.timestamp) best = found
    // Otherwise the record that gave the batch its time lies below the log start.
    if (searched === undefined || best.timestamp >= (timestampMs === largestTime ? first.timestamp : timestampMs)) break
    fromOffset = Math.max(searched.endOffset, first.offset + 1)
  }
  return { offset: best.offset, timestampMs: best.timestamp }
}

function searchesOf(services: BaseServices): AsyncGate {
  const { nowMs } = services.context.loop
  if (!searches.has(services)) searches.set(services, new AsyncGate({ name: 'reads', window: maxSearches, nowMs }))
  return searches.get(services)!
}

async function searchTiers(
  services: BaseServices,
  caller: SearchCaller,
  partitionId: number,
  timestampMs: number,
  fromOffset: number,
): Promise<TimestampOffset> {
  const { loop } = services.context
  for (const startMs = loop.nowMs(); ;) {
    const found = await services.questions.of(caller).searchTime(partitionId, timestampMs, fromOffset)
    if (found !== undefined) return found
    const waitedMs = loop.nowMs() - startMs
    if (caller.isClosed || waitedMs >= archivePatienceMs) {
      throw services.errorOf(errorTable.ARCHIVE_UNAVAILABLE.code, partitionId)
    }
    await new Promise<void>((resolve) => loop.after(archivePauseMs(waitedMs), resolve))
  }
}

/** Searches the batch that holds `offset`, from there on. Returns undefined if the batch can't be read here. */
export async function searchBatch(
  services: BaseServices,
  caller: SearchCaller,
  partitionId: number,
  timestampMs: number,
  offset: number,
): Promise<Searched | undefined> {
  try {
    if (caller.isClosed) return undefined
    const bytes = await fetchOnce(services.context.router, partitionId, offset, 1, { readsUncommitted: true })
    if (bytes.length === 0) return undefined
    const batch = new RecordBatchView(bytes)
    const find = (records: Uint8Array): Searched => ({
      found: findInBatch(batch, timestampMs, offset, () => records),
      endOffset: batch.lastOffset + 1,
    })
    const unpacked = openStoredBatch(batch, unpackingFor(services, caller.account))
    // If the batch can't be opened, the answer is its start: a reader then gets older records, but misses none.
    return unpacked === undefined ? find(bytes) : await unpacked.then(find).catch(() => undefined)
  } catch (error) {
    const { code, name } = StreamBusError.from(error)
    // The record was deleted meanwhile.
    if (name === 'OFFSET_OUT_OF_RANGE') return { found: undefined, endOffset: offset + 1 }
    throw services.errorOf(code, partitionId)
  }
}
