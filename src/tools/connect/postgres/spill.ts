/**
 * Groups more lines than fit into memory by their keys, in a temporary file.
 * Runs on: main. Touches: that file, which has no name once it is open, so that no kill leaves it behind.
 */
import { randomUUID } from 'node:crypto'
import { type FileHandle, open, unlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { failure, reasonOf } from '../connector.js'

interface Bucket {
  waiting: string
  /** The position and the size of each of its pieces in the file. */
  readonly pieces: number[]
  sizeBytes: number
}

const bucketCount = 128
const pieceLength = 32 * 1024
/** Four levels divide 4 PiB. A bucket that is still too large then has few keys, with many lines each. */
const maxDepth = 3

export class Spill {
  private readonly buckets: Bucket[] = Array.from({ length: bucketCount }, () => ({
    waiting: '',
    pieces: [],
    sizeBytes: 0,
  }))
  private readonly maxGroupBytes: number
  private readonly depth: number
  private file: FileHandle | undefined
  private sizeBytes = 0

  constructor(maxGroupBytes: number = 16 << 20, depth: number = 0) {
    this.maxGroupBytes = maxGroupBytes
    this.depth = depth
  }

  /** A line's key ends at its first tab. Wait for the promise, if there is one, before the next call. */
  add(line: string): Promise<void> | undefined {
    // FNV-1a, with another start for each level.
    let hash = 0x811c9dc5 + this.depth
    for (let index = 0, end = line.indexOf('\t'); index < end; index++)
      hash = Math.imul(hash ^ line.charCodeAt(index), 0x1000193)
    const bucket = this.buckets[(Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) >>> 16) % bucketCount]!
    bucket.waiting += `${line}\n`
    return bucket.waiting.length < pieceLength ? undefined : this.flush(bucket)
  }

  /** A group has all lines of its keys, in their order. `share` is how much is done before it. */
  async *groups(): AsyncGenerator<{ lines: AsyncIterable<string[]>; share: number }> {
    for (const [index, bucket] of this.buckets.entries()) {
      if (bucket.sizeBytes <= this.maxGroupBytes || this.depth === maxDepth) {
        if (bucket.sizeBytes + bucket.waiting.length > 0)
          yield { lines: this.linesOf(bucket), share: index / bucketCount }
        continue
      }
      const finer = new Spill(this.maxGroupBytes, this.depth + 1)
      try {
        for await (const lines of this.linesOf(bucket)) for (const line of lines) await finer.add(line)
        for await (const { lines, share } of finer.groups()) yield { lines, share: (index + share) / bucketCount }
      } finally {
        await finer.close()
      }
    }
  }

  async close(): Promise<void> {
    await this.file?.close()
  }

  private async flush(bucket: Bucket): Promise<void> {
    const bytes = Buffer.from(bucket.waiting)
    bucket.waiting = ''
    try {
      if (this.file === undefined) {
        const path = join(tmpdir(), `streambus-compare-${randomUUID()}`)
        this.file = await open(path, 'ax+', 0o600)
        await unlink(path)
      }
      await this.file.appendFile(bytes)
    } catch (error) {
      const remedy = "Set TMPDIR to a folder with room for the table's rows and its topic's records."
      throw failure(`the comparison can't write to ${tmpdir()}: ${reasonOf(error)}`, remedy)
    }
    bucket.pieces.push(this.sizeBytes, bytes.length)
    bucket.sizeBytes += bytes.length
    this.sizeBytes += bytes.length
  }

  private async *linesOf({ pieces, waiting }: Bucket): AsyncGenerator<string[]> {
    for (let index = 0; index < pieces.length; index += 2) {
      const bytes = Buffer.allocUnsafe(pieces[index + 1]!)
      const { bytesRead } = await this.file!.read(bytes, 0, bytes.length, pieces[index])
      if (bytesRead < bytes.length) throw new Error("the comparison's temporary file has lost data")
      yield bytes.toString('utf8', 0, bytes.length - 1).split('\n')
    }
    if (waiting !== '') yield waiting.slice(0, -1).split('\n')
  }
}
