/**
 * Reads and writes the small text files of a data folder, whole.
 * Runs on: metadata worker. Touches: the file that it is given.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { type Disk, systemErrorCode } from './disk.js'

export function readIfThere(disk: Disk, path: string): string | undefined {
  try {
    return readText(disk, path)
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}

export function readText(disk: Disk, path: string): string {
  const file = disk.open(path, 'read')
  try {
    const bytes = new Uint8Array(disk.size(file))
    return decodeUtf8(bytes, 0, disk.read(file, bytes, 0))
  } finally {
    disk.close(file)
  }
}

export function writeText(disk: Disk, path: string, text: string, isSynced: boolean): void {
  const file = disk.open(path, 'create-new')
  try {
    disk.write(file, encodeUtf8(text), 0)
    if (isSynced) disk.sync(file)
  } finally {
    disk.close(file)
  }
}
