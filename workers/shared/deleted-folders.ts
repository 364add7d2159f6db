/**
 * Folders of deleted partitions. They are renamed at once to `NAME-PARTITION.TOPICID-deleted`, so that a new topic can
 * reuse the name. Their space is freed later, a few at a time. A long NAME is truncated.
 * Runs on: recovery (sync worker) and shards, never both at a time for one folder. Touches: data/topics.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { Disk } from './disk.js'

const suffix = '-deleted'
/** How much of the topic name is kept. A file name has at most 255 bytes, and a topic name may take 249. */
const keptNameLength = 80

export function isDeletedFolder(name: string): boolean {
  return name.endsWith(suffix)
}

export class DeletedFolders {
  private readonly disk: Disk
  private readonly paths: string[] = []

  constructor(disk: Disk) {
    this.disk = disk
  }

  /** Renames a topic's folder out of the way. */
  add(folder: string, topicId: Uuid): void {
    const nameStart = folder.lastIndexOf('/') + 1
    const nameEnd = Math.max(nameStart, folder.lastIndexOf('-'))
    const kept = folder.slice(0, Math.min(nameEnd, nameStart + keptNameLength))
    const stem = `${kept}${folder.slice(nameEnd)}.${topicId}`
    let path = stem + suffix
    // A partition may move away from this broker twice before its first folder is freed.
    for (let count = 2; this.disk.exists(path); count++) path = `${stem}.${count}${suffix}`
    this.disk.rename(folder, path)
    this.paths.push(path)
  }

  /**
   * At startup, takes on this shard's share of what an earlier run left in `root`. Folders deleted later are freed by
   * the shard that deleted them.
   */
  takeShare(root: string, shard: number, shardCount: number): void {
    for (const name of this.disk.list(root)) {
      const isOurs = (crc32cOf(encodeUtf8(name)) >>> 0) % shardCount === shard
      if (isOurs && isDeletedFolder(name)) this.paths.push(`${root}/${name}`)
    }
  }

  /** Folders that still take space. */
  get count(): number {
    return this.paths.length
  }

  /** Frees the space of up to `most` folders. */
  free(most: number): void {
    for (let freed = 0; freed < most && this.paths.length > 0; freed++) {
      this.disk.removeFolder(this.paths[this.paths.length - 1]!)
      this.paths.pop()
    }
  }
}
