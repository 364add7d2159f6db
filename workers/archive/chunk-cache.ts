/**
 * The chunks that readers of tiered topics need, as files in the data folder. The least recently used go first.
 * Runs on: the archive worker. Touches: the folder `cache`, which is emptied at each start; the store (reads).
 */
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { Lease } from '#core/base/bytes/lease.js'
import type { Row } from '#core/archive/catalog.js'
import type { ArchiveCounters } from '#core/archive/worker-messages.js'
import { Account } from '#core/frontend/fair/account.js'
import { AsyncGate } from '#core/frontend/shards/async-gate.js'
import { offsetIndexOf, segmentFileName } from '#core/storage/log/index-format.js'
import type { CachedChunk } from '#core/threads/mailbox/archive-messages.js'
import { batchesIn } from './batches.js'
import { pooledHashOf } from './blob-format.js'
import type { ArchiveHost } from './host.js'
import type { Objects } from './objects.js'

interface Slot {
  readonly sizeBytes: number
  usedMs: number
  /** Undefined during the download. */
  chunk: CachedChunk | undefined
  readonly loading: Promise<void>
}

const downloadsAtOnce = 4
const maxWaiting = 1024
/** A chunk that was used more recently than this is not given up for a read ahead. */
const inUseMs = 2000
/** What the cache may take however full the disk is, so that consumers continue. */
const leastBytes = 40 << 20

export class ChunkCache {
  private readonly host: ArchiveHost
  private readonly objects: Objects
  private readonly folder: string
  private readonly counts: ArchiveCounters['cacheReads']
  /** Least recently used first. */
  private readonly slots = new Map<string, Slot>()
  private readonly downloads = new AsyncGate({ name: 'reads', window: downloadsAtOnce, nowMs: () => performance.now() })
  /** Shards don't say who reads, so partitions take turns. */
  private readonly accounts = new Map<number, Account>()
  private loadingCount = 0
  private usedBytes = 0
  /** A path is never used twice, because the read thread keeps files open. */
  private nextFile = Date.now()

  constructor(host: ArchiveHost, objects: Objects, folder: string, counts: ArchiveCounters['cacheReads']) {
    this.host = host
    this.objects = objects
    this.folder = folder
    this.counts = counts
    rmSync(folder, { recursive: true, force: true })
  }

  has(partitionId: number, row: Row): boolean {
    return this.slots.has(keyOf(partitionId, row))
  }

  /**
   * Resolves when the shard has been told of the chunk. Readers of one chunk share its download. Batches below
   * `restoredEnd` get the leader epoch 0, because Kafka's consumers stall if epochs fall, or exceed the partition's.
   */
  async load(partitionId: number, row: Row, restoredEnd: number): Promise<void> {
    const key = keyOf(partitionId, row)
    const known = this.slots.get(key)
    this.counts[known?.chunk === undefined ? 'miss' : 'hit']++
    if (known === undefined)
      return this.loadingCount < maxWaiting ? this.begin(partitionId, row, restoredEnd).loading : undefined
    known.usedMs = this.host.clock.steadyMs()
    this.slots.delete(key)
    this.slots.set(key, known)
    return known.loading
  }

  readAhead(partitionId: number, row: Row, restoredEnd: number): void {
    if (this.has(partitionId, row) || this.loadingCount >= downloadsAtOnce) return
    const reservedBytes = (this.loadingCount + 1) * row.sizeBytes
    if (this.evict(reservedBytes, inUseMs)) this.begin(partitionId, row, restoredEnd).loading.catch(() => undefined)
  }

  /** Gives way to the disk's reserve. Call it regularly. */
  shrink(): void {
    if (this.usedBytes > 0) this.evict(0, 0)
  }

  private accountOf(partitionId: number): Account {
    if (this.downloads.isIdle) this.accounts.clear()
    if (!this.accounts.has(partitionId)) this.accounts.set(partitionId, new Account(''))
    return this.accounts.get(partitionId)!
  }

  private begin(partitionId: number, row: Row, restoredEnd: number): Slot {
    const key = keyOf(partitionId, row)
    const download = async (): Promise<void> => {
      this.loadingCount++
      try {
        const lease = new Lease()
        // Hashing here would limit all readers to one core, and hold up the backups.
        const load = (): Promise<Buffer> => this.objects.payload(row, pooledHashOf, lease)
        const bytes = await this.downloads.run(this.accountOf(partitionId), load)
        for (const batch of batchesIn(bytes)) if (batch.baseOffset < restoredEnd) batch.partitionLeaderEpoch = 0
        this.store(partitionId, row, slot, batchesBelow(bytes, row.endOffset))
        lease.end()
      } catch (error) {
        this.slots.delete(key)
        this.counts.failed++
        throw error
      } finally {
        this.loadingCount--
      }
    }
    const slot: Slot = {
      sizeBytes: row.sizeBytes,
      usedMs: this.host.clock.steadyMs(),
      chunk: undefined,
      loading: download(),
    }
    this.slots.set(key, slot)
    return slot
  }

  private store(partitionId: number, { baseOffset, endOffset, maxTimeMs }: Row, slot: Slot, bytes: Uint8Array): void {
    this.evict(slot.sizeBytes, 0)
    const path = writeSegment(`${this.folder}/${this.nextFile++}`, bytes)
    this.usedBytes += slot.sizeBytes
    slot.chunk = { partitionId, baseOffset, endOffset, maxTimeMs, path, sizeBytes: bytes.length }
    this.host.logs.tell(partitionId, { kind: 'chunkCached', chunk: slot.chunk })
  }

  /** Makes room for `wantedBytes` with chunks that have been idle for `idleMs`. Returns whether they fit. */
  private evict(wantedBytes: number, idleMs: number): boolean {
    const { clock, logs } = this.host
    const maxBytes = this.capacityBytes() - wantedBytes
    for (const [key, { chunk, usedMs, sizeBytes }] of this.slots) {
      if (this.usedBytes <= maxBytes || clock.steadyMs() - usedMs < idleMs) break
      if (chunk === undefined) continue
      this.slots.delete(key)
      this.usedBytes -= sizeBytes
      logs.tell(chunk.partitionId, { kind: 'chunkEvicted', chunk })
      // A read that the shard has already answered still finds the file.
      void clock.sleep(100).then(() => rmSync(dirname(chunk.path), { recursive: true, force: true }))
    }
    return this.usedBytes <= maxBytes
  }

  private capacityBytes(): number {
    const { archiveCacheBytes, diskReserveBytes, journalMemoryBytes } = this.host.config
    const { bavail, bsize } = statfsSync(dirname(this.folder))
    const spareBytes = bavail * bsize - 2 * ((diskReserveBytes || 1 << 30) + journalMemoryBytes)
    return Math.min(archiveCacheBytes, Math.max(leastBytes, this.usedBytes + spareBytes))
  }
}

/** Writes the batches into a new folder, and returns their file. The index vouches for each batch's base offset. */
export function writeSegment(folder: string, bytes: Uint8Array): string {
  const batches = Array.from(batchesIn(bytes), ({ position, baseOffset, lastOffset }) => ({
    position,
    baseOffset,
    lastOffset,
  }))
  const { baseOffset } = batches[0]!
  // Only the empty batches of a leap can take a chunk beyond what an index holds.
  const listed = batches.filter(({ lastOffset }) => lastOffset - baseOffset < 2 ** 31)
  const index = offsetIndexOf(listed.map(({ position, lastOffset }) => [position, lastOffset - baseOffset]))
  const path = `${folder}/${segmentFileName(baseOffset, 'log')}`
  mkdirSync(folder, { recursive: true, mode: 0o750 })
  try {
    writeFileSync(`${folder}/${segmentFileName(baseOffset, 'index')}`, index, { mode: 0o640 })
    writeFileSync(path, bytes, { mode: 0o640 })
  } catch (error) {
    rmSync(folder, { recursive: true, force: true })
    throw error
  }
  return path
}

/** After `backup reset`, a chunk may go on with records that the log has lost, at offsets that now hold others. */
export function batchesBelow(bytes: Uint8Array, endOffset: number): Uint8Array {
  for (const { baseOffset, position } of batchesIn(bytes))
    if (baseOffset >= endOffset) return bytes.subarray(0, position)
  return bytes
}

function keyOf(partitionId: number, { name, baseOffset, endOffset }: Row): string {
  return `${partitionId}:${baseOffset}:${endOffset}:${name}`
}
