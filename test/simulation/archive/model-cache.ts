/**
 * Stands in for the ChunkCache of one broker. It keeps each chunk in memory for a second.
 * Runs on: the process that simulates.
 */
import { batchesBelow } from '#workers/archive/chunk-cache.js'
import type { ArchiveBroker } from './archive-broker.js'

export class ModelCache {
  /** By path. */
  readonly chunks = new Map<string, { bytes: Uint8Array; endOffset: number }>()
  private readonly broker: ArchiveBroker
  private nextPath = 0

  constructor(broker: ArchiveBroker) {
    this.broker = broker
  }

  has(): boolean {
    return false
  }

  async load(partitionId: number, row): Promise<void> {
    const { cluster, logs, node } = this.broker
    const bytes = batchesBelow(await node.archives.own.objects.payload(row), row.endOffset)
    const chunk = { ...row, partitionId, path: String(this.nextPath++) }
    this.chunks.set(chunk.path, { bytes, endOffset: row.endOffset })
    logs.tell(partitionId, { kind: 'chunkCached', chunk })
    cluster.time.after(1000, () => {
      logs.tell(partitionId, { kind: 'chunkEvicted', chunk })
      this.chunks.delete(chunk.path)
    })
  }
}
