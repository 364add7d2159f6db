/**
 * The id of the topic that a partition's folder belongs to.
 * Runs on: the test process. Touches: the folder's partition.metadata.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { parsePartitionMetadata } from '#core/storage/log/partition-metadata.js'
import type { Disk } from '#workers/shared/disk.js'
import { readWhole } from '#workers/shared/segmented-log/replaced-files.js'

export function ownerOfFolder(disk: Disk, folder: string): string | undefined {
  const path = `${folder}/partition.metadata`
  return disk.exists(path) ? parsePartitionMetadata(decodeUtf8(readWhole(disk, path))) : undefined
}
