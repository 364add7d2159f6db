/**
 * Gathers the tails of many partitions into packs, so that a round needs few requests.
 * Runs on: the archive worker. Touches: the store.
 */
import type { Row } from '#core/archive/catalog.js'
import { hashOf, sealBatches, sizeOf } from './blob-format.js'
import { chunkBytes, type Piece } from './log-pieces.js'
import type { Objects } from './objects.js'

export class PackWriter {
  private readonly objects: Objects
  private readonly number: number
  private parts: Uint8Array[] = []
  private rows: { name: string }[] = []
  private sizeBytes = 0

  constructor(objects: Objects, number: number) {
    this.objects = objects
    this.number = number
  }

  /** The row gets its name when the pack is stored. It is valid only after `flush`, if no call has failed. */
  async add({ parts, facts, hasTransactions }: Piece): Promise<Row> {
    const sealed = sealBatches(parts, this.objects.key)
    const place = { position: this.sizeBytes, sizeBytes: sizeOf(sealed), hash: hashOf(sealed) }
    const row = { name: '', ...place, ...facts, ...(hasTransactions && { hasTransactions }) }
    this.parts.push(...sealed)
    this.rows.push(row)
    this.sizeBytes += place.sizeBytes
    if (this.sizeBytes >= chunkBytes) await this.flush()
    return row
  }

  async flush(): Promise<void> {
    const { parts, rows } = this
    if (rows.length === 0) return
    this.parts = []
    this.rows = []
    this.sizeBytes = 0
    const { name } = await this.objects.put(this.number, [Buffer.concat(parts)])
    for (const row of rows) row.name = name
  }
}
