/**
 * The file of `produce --rejects`: the lines that were not stored, in the order of the input.
 * Runs on: main. Touches: that file.
 */
import { closeSync, fchmodSync, fstatSync, openSync, type Stats, statSync, writeFileSync } from 'node:fs'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export class RejectsFile {
  readonly path: string
  private readonly descriptor: number
  /** The lines from the oldest without an outcome on. Partitions answer in any order. */
  private readonly open = new Map<number, { readonly line: Uint8Array; isRejected: boolean }>()
  /** Walks `open` once. A new iterator for each outcome would pass over the deleted entries again. */
  private readonly numbers = this.open.keys()
  private oldest: number | undefined
  private hasLines = false
  private failure: StreamBusError | undefined
  /** What comes before the first line, such as a header row. */
  head: Uint8Array | undefined

  /** `inputPath` is undefined for standard input. */
  constructor(path: string, inputPath: string | undefined) {
    this.path = path
    try {
      const own = statSync(path, { throwIfNoEntry: false })
      if (own?.isFile() && isSameFile(own, inputPath === undefined ? fstatSync(0) : statSync(inputPath))) {
        throw new StreamBusError('USAGE', `--rejects ${path} is the input itself`, { remedy: 'Name another file.' })
      }
      this.descriptor = openSync(path, 'w', 0o640)
      // It gets records, so other users mustn't read it, as in the data folder.
      if (own?.isFile() && own.uid === process.getuid?.()) fchmodSync(this.descriptor, own.mode & 0o770)
    } catch (error) {
      throw StreamBusError.is(error) ? error : this.unwritable(error)
    }
  }

  /** Call it for each line, in order, before its outcome. */
  add(number: number, line: Uint8Array): void {
    this.open.set(number, { line, isRejected: false })
  }

  stored(number: number): void {
    this.open.delete(number)
    this.writeDue()
  }

  rejected(number: number): void {
    this.open.get(number)!.isRejected = true
    this.writeDue()
  }

  /** Throws if a line could not be written. */
  close(): void {
    closeSync(this.descriptor)
    if (this.failure !== undefined) throw this.failure
  }

  private writeDue(): void {
    while (this.open.size > 0) {
      if (this.oldest === undefined || !this.open.has(this.oldest)) this.oldest = this.numbers.next().value!
      const { line, isRejected } = this.open.get(this.oldest)!
      if (!isRejected) return
      this.open.delete(this.oldest)
      if (!this.hasLines && this.head !== undefined) this.write(this.head)
      this.hasLines = true
      this.write(line)
    }
  }

  private write(line: Uint8Array): void {
    try {
      writeFileSync(this.descriptor, Buffer.concat([line, Buffer.from('\n')]))
    } catch (error) {
      this.failure ??= this.unwritable(error)
    }
  }

  private unwritable(cause: unknown): StreamBusError {
    const what = `--rejects ${this.path} can't be written (${(cause as { code?: string }).code})`
    return new StreamBusError('USAGE', what, { cause, remedy: 'Check its folder, its permissions and the free space.' })
  }
}

function isSameFile(one: Stats, other: Stats): boolean {
  return one.dev === other.dev && one.ino === other.ino
}
