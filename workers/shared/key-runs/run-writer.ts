/**
 * Writes a run under a temporary name, and renames it when it is complete. It never syncs: a run can be rebuilt.
 * Runs on: workers. Touches: the run's file.
 */
import { randomInt } from 'node:crypto'
import { assert } from '#core/base/errors/assert.js'
import type { Disk, FileHandle } from '../disk.js'
import { temporarySuffix } from '../segmented-log/replaced-files.js'
import {
  blockBytes,
  BlockLayout,
  entryOverheadBytes,
  runFormat,
  sealBlock,
  writeEntry,
  writeRepeat,
} from './run-format.js'

const blocksPerWrite = 32

export class RunWriter {
  private readonly disk: Disk
  private readonly path: string
  private readonly file: FileHandle
  private readonly salt = randomInt(2 ** 32)
  private readonly buffer = Buffer.alloc(blocksPerWrite * blockBytes)
  private block = this.buffer.subarray(0, blockBytes)
  private blockCount = 0
  private writtenBytes = 0
  private position: number = BlockLayout.entriesAt
  private entryCount = 0
  private name = ''
  private mark = -1
  private isOpen = true

  constructor(disk: Disk, path: string) {
    this.disk = disk
    this.path = path
    if (disk.exists(path + temporarySuffix)) disk.remove(path + temporarySuffix)
    this.file = disk.open(path + temporarySuffix, 'create-new')
  }

  add(name: string, mark: number): void {
    const isRepeat = name === this.name
    assert(isRepeat ? mark > this.mark : name > this.name, 'the entries of a run are out of order')
    if (this.position + entryOverheadBytes + name.length > blockBytes) this.endBlock()
    const isFirst = this.entryCount++ === 0
    this.position =
      isRepeat && !isFirst
        ? writeRepeat(this.block, this.position, mark - this.mark)
        : writeEntry(this.block, this.position, isFirst ? '' : this.name, name, mark)
    this.name = name
    this.mark = mark
  }

  /** `note` is a few bytes that the run's owner stores with it and reads back later. */
  finish(note: Uint8Array = new Uint8Array(0)): void {
    if (this.entryCount > 0) this.endBlock()
    this.block.writeUInt16BE(runFormat, BlockLayout.formatAt)
    this.block.writeUInt16BE(note.length, BlockLayout.noteLengthAt)
    this.block.set(note, BlockLayout.noteAt)
    this.endBlock()
    this.write()
    this.close()
    this.disk.rename(this.path + temporarySuffix, this.path)
  }

  /** Deletes an unfinished run. Call it in a `finally`. */
  discard(): void {
    this.close()
    if (this.disk.exists(this.path + temporarySuffix)) this.disk.remove(this.path + temporarySuffix)
  }

  private close(): void {
    if (!this.isOpen) return
    this.isOpen = false
    this.disk.close(this.file)
  }

  private endBlock(): void {
    sealBlock(this.block, this.salt, this.blockCount++, this.entryCount)
    const start = (this.blockCount % blocksPerWrite) * blockBytes
    if (start === 0) this.write()
    this.block = this.buffer.subarray(start, start + blockBytes).fill(0)
    this.position = BlockLayout.entriesAt
    this.entryCount = 0
  }

  private write(): void {
    const endBytes = this.blockCount * blockBytes
    this.disk.write(this.file, this.buffer.subarray(0, endBytes - this.writtenBytes), this.writtenBytes)
    this.writtenBytes = endBytes
  }
}
