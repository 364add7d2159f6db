/**
 * What a shard knows of the archive: how far each partition is archived, and which chunks are in the cache. The shard
 * never waits for the archive worker. It asks, and a front end repeats its request until the answer is here.
 * Runs on: shard worker. Touches: the port to main.
 */
import type {
  ArchivedEnd,
  ArchiveFinding,
  ArchiveQuestion,
  CachedChunk,
  FromArchive,
} from '#core/threads/mailbox/archive-messages.js'
import type { OpenCommit } from './open-commit.js'
import type { Partition } from './partition.js'

interface Asked {
  readonly askedMs: number
  answer?: ArchiveFinding | 'failed'
}

/** A question is repeated after this time, which also tells the cache that a chunk is still being read. */
const repeatMs = 500
const maxQuestions = 4096

export class ShardArchive {
  /** Undefined without `archiveUrl`. */
  send: ((question: ArchiveQuestion) => void) | undefined
  private readonly clock: Pick<OpenCommit, 'steadyMs'>
  private readonly ends = new Map<number, ArchivedEnd>()
  private readonly chunks = new Map<number, readonly CachedChunk[]>()
  /** Oldest first. */
  private readonly asked = new Map<string, Asked>()

  constructor(clock: Pick<OpenCommit, 'steadyMs'>) {
    this.clock = clock
  }

  receive(message: FromArchive): void {
    if (message.kind === 'archivedEnds') {
      for (const told of message.ends) {
        const [partitionId, end] = told
        if (end === 0) this.ends.delete(partitionId)
        else this.ends.set(partitionId, told)
      }
    } else if (message.kind === 'archiveEnded') {
      this.ends.clear()
      this.chunks.clear()
    } else if (message.kind === 'archiveAnswer') {
      this.remember(message.key, { askedMs: this.clock.steadyMs, answer: message.finding ?? 'failed' })
    } else {
      const { partitionId, path } = message.chunk
      const chunks = (this.chunks.get(partitionId) ?? []).filter((chunk) => chunk.path !== path)
      if (message.kind === 'chunkCached') chunks.push(message.chunk)
      if (chunks.length === 0) this.chunks.delete(partitionId)
      else this.chunks.set(partitionId, chunks)
    }
  }

  /** The offset below which the archive has all records. It is 0 while that is unknown. */
  archivedEnd({ identity, log }: Partition): number {
    const [, end = 0, leaderEpoch = -1] = this.ends.get(identity.partitionId) ?? []
    // If the log has lost its end, a later leader has written other records at archived offsets.
    return leaderEpoch < 0 ? end : Math.min(end, log.endOfEpoch(leaderEpoch))
  }

  /** The archive must get every value and every tombstone before a copy drops it. */
  compactableEnd(partition: Partition): number {
    return this.send !== undefined && partition.config.isBackedUp ? this.archivedEnd(partition) : Infinity
  }

  /** Limits the local log start that retention asks for, so that a tiered partition has no hole. */
  allowedStart(partition: Partition, wanted: number): number {
    const { archiveStart, highWatermark } = partition.replica
    if (!partition.config.isTiered) return wanted
    if (archiveStart < 0) return 0
    return Math.min(highWatermark, Math.max(archiveStart, Math.min(wanted, this.archivedEnd(partition))))
  }

  private cachedChunk({ identity }: Partition, offset: number): CachedChunk | undefined {
    return this.chunks
      .get(identity.partitionId)
      ?.find((chunk) => chunk.baseOffset <= offset && offset < chunk.endOffset)
  }

  chunkFor(partition: Partition, offset: number): CachedChunk | 'pending' | 'failed' {
    const chunk = this.cachedChunk(partition, offset)
    const answer = this.ask(partition, chunk === undefined ? offset : chunk.endOffset - 1)
    return chunk ?? (answer === 'failed' ? answer : 'pending')
  }

  /** Searches the offsets from `fromOffset` up to the local log start, and perhaps beyond. */
  search(partition: Partition, timestamp: number, fromOffset: number): ArchiveFinding | 'pending' | 'failed' {
    const answer = this.ask(partition, fromOffset, timestamp) ?? 'pending'
    // Otherwise records have left the local log since the search.
    return typeof answer === 'string' || answer.endOffset >= partition.logStartOffset ? answer : 'pending'
  }

  private ask({ identity: { partitionId } }: Partition, offset: number, timestamp?: number): Asked['answer'] {
    const { steadyMs } = this.clock
    if (this.send === undefined) return 'failed'
    const key = `${partitionId}:${offset}:${timestamp ?? ''}`
    const known = this.asked.get(key)
    if (known !== undefined && steadyMs < known.askedMs + repeatMs) return known.answer
    this.remember(key, { askedMs: steadyMs })
    this.send({ kind: 'archiveQuestion', key, partitionId, offset, timestamp })
    return undefined
  }

  private remember(key: string, asked: Asked): void {
    this.asked.delete(key)
    for (const [oldest, { askedMs }] of this.asked) {
      if (this.asked.size < maxQuestions && asked.askedMs < askedMs + repeatMs) break
      this.asked.delete(oldest)
    }
    this.asked.set(key, asked)
  }
}
