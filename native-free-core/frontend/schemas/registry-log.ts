/**
 * Keeps the registry's rows in a log that every broker writes and follows, without a leader among them.
 * Runs on: main. Touches: the log.
 *
 *   key: [format, the offset that its writer expected, the change's id, part, parts]      value: a part of its JSON
 *
 * A change counts only if all its records got the offsets that they expected. Then its writer had seen all earlier
 * changes. Otherwise the writer decides again. Readers never judge a change, so a new release can't disagree with it.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RegistryChange } from '#core/wire/schemas/registry-rows.js'
import { RegistryState, rowBytesOf } from './registry-state.js'

export interface LogRecord {
  readonly offset: number
  readonly key: Uint8Array
  readonly value: Uint8Array
}

export interface LogStore {
  /** Covers everything that was acknowledged before the call. */
  bounds(): Promise<{ readonly start: number; readonly end: number }>
  /** Returns at least one record. */
  read(offset: number): Promise<readonly LogRecord[]>
  /** Returns its offset. After an error, the record may still be stored. */
  append(key: Uint8Array, value: Uint8Array): Promise<number>
  trim(offset: number): Promise<void>
  warn(message: string): void
  newId(): string
  nowMs(): number
  sleep(durationMs: number): Promise<void>
}

export type Decision<Result> = { readonly result: Result } & RegistryChange

const format = 1
const patienceMs = 8000
const retryMs = 20

/** What one broker has read, from one start of the log. */
class Replay {
  readonly state = new RegistryState()
  nextOffset: number
  /** The size of the records that were read since the log's start last moved. */
  readBytes = 0
  start: number
  private open: { readonly id: string; readonly parts: Uint8Array[] } | undefined

  constructor(start: number) {
    this.nextOffset = this.start = start
  }

  /** Returns the id of the change that the record completes. */
  take({ offset, key, value }: LogRecord): string | undefined {
    const [written, expected, id, part, parts]: [number, number, string, number, number] = JSON.parse(decodeUtf8(key))
    if (written !== format) throw new StreamBusError('DATA_FORMAT_TOO_NEW', `the schema registry has format ${written}`)
    this.nextOffset = offset + 1
    this.readBytes += key.length + value.length
    const open = part === 0 ? { id, parts: [] } : this.open
    this.open = undefined
    if (expected !== offset || open?.id !== id) return undefined
    if (open.parts.push(value) < parts) return void (this.open = open)
    const decoder = new TextDecoder()
    this.state.apply(JSON.parse(open.parts.map((bytes) => decoder.decode(bytes, { stream: true })).join('')))
    return id
  }
}

export class RegistryLog {
  /** When the last successful catch-up began. */
  caughtUpMs = Number.NEGATIVE_INFINITY
  private readonly store: LogStore
  private readonly sizes: { readonly partBytes: number; readonly slackBytes: number }
  private replay = new Replay(0)
  private reading: Promise<unknown> = Promise.resolve()
  private nextRead: Promise<RegistryState> | undefined
  private writing: Promise<unknown> = Promise.resolve()
  /** The attempts of the running write, and whether each has counted. */
  private readonly attempts = new Map<string, boolean>()
  private isShortening = false

  constructor(store: LogStore, sizes = { partBytes: 128 * 1024, slackBytes: 8 << 20 }) {
    this.store = store
    this.sizes = sizes
  }

  /** It is always a state that the registry once had. */
  get state(): RegistryState {
    return this.replay.state
  }

  get nextOffset(): number {
    return this.replay.nextOffset
  }

  /** Resolves when the state has every change that was acknowledged before the call. */
  catchUp(): Promise<RegistryState> {
    if (this.nextRead !== undefined) return this.nextRead
    this.nextRead = this.reading.then(() => {
      this.nextRead = undefined
      return this.persist(this.store.nowMs(), () => this.readToEnd())
    })
    this.reading = this.nextRead.catch(() => undefined)
    return this.nextRead
  }

  /** `decide` may run several times, and may throw. */
  write<Result>(decide: (state: RegistryState) => Decision<Result>): Promise<Result> {
    const startMs = this.store.nowMs()
    const written = this.writing.then(() => this.writeAlone(startMs, decide))
    this.writing = written.catch(() => undefined)
    // The caller gets the write's own error.
    written.then(() => this.shorten()).catch(() => undefined)
    return written
  }

  private async readToEnd(): Promise<RegistryState> {
    const startMs = this.store.nowMs()
    const { start, end } = await this.store.bounds()
    // From a later start, the rows are complete only at the end.
    const replay = start > this.nextOffset || end < this.nextOffset ? new Replay(start) : this.replay
    if (start > replay.start) Object.assign(replay, { start, readBytes: replay.state.sizeBytes })
    while (replay.nextOffset < end) {
      for (const record of await this.store.read(replay.nextOffset)) {
        const id = replay.take(record)
        if (id !== undefined && this.attempts.has(id)) this.attempts.set(id, true)
      }
    }
    this.replay = replay
    this.caughtUpMs = startMs
    return replay.state
  }

  private async writeAlone<Result>(
    startMs: number,
    decide: (state: RegistryState) => Decision<Result>,
  ): Promise<Result> {
    const results = new Map<string, Result>()
    this.attempts.clear()
    for (let failure: StreamBusError | undefined; ;) {
      await this.catchUp()
      for (const [id, result] of results) if (this.attempts.get(id) === true) return result
      if (this.store.nowMs() - startMs > patienceMs)
        throw failure ?? new StreamBusError('REQUEST_TIMED_OUT', 'the schema registry is busy with other changes')
      const { result, ...change } = decide(this.state)
      if (!change.put?.length && !change.delete?.length) return result
      const id = this.store.newId()
      results.set(id, result)
      this.attempts.set(id, false)
      const hasWon = await this.append(id, change).catch((error: unknown) => {
        failure = StreamBusError.from(error)
        if (!failure.retriable) throw error
      })
      if (hasWon === true) this.attempts.set(id, true)
      // Ids are random, so the writers that collided return at different times.
      else await this.store.sleep((Number.parseInt(id.slice(0, 2), 16) / 256) * retryMs * results.size)
    }
  }

  private async append(id: string, change: RegistryChange): Promise<boolean> {
    const { partBytes } = this.sizes
    const [offset, bytes] = [this.nextOffset, encodeUtf8(JSON.stringify(change))]
    const parts = Math.ceil(bytes.length / partBytes)
    for (let part = 0; part < parts; part++) {
      const key = encodeUtf8(JSON.stringify([format, offset + part, id, part, parts]))
      const value = bytes.subarray(part * partBytes, (part + 1) * partBytes)
      if ((await this.store.append(key, value)) !== offset + part) return false
    }
    return true
  }

  /** Writes every row again, and then trims the log below them. UTF-8 can take three bytes for a character. */
  private async shorten(): Promise<void> {
    if (this.isShortening || this.replay.readBytes < 4 * this.state.sizeBytes + this.sizes.slackBytes) return
    this.isShortening = true
    try {
      // The new start must not lie inside another broker's change, so it is a change of its own.
      const { start, keys } = await this.write(({ rows, nextId }) => {
        return { result: { start: this.nextOffset, keys: [...rows.keys()] }, put: [{ kind: 'counter', nextId }] }
      })
      for (let done = 0; done < keys.length;) done = await this.write((state) => this.rewrite(state, keys, done))
      await this.store.trim(start)
      await this.catchUp()
    } catch (error) {
      const { message } = StreamBusError.from(error)
      this.store.warn(`the schema registry's topic can't be shortened: ${message}. The next change tries again.`)
    } finally {
      this.isShortening = false
    }
  }

  private rewrite({ rows }: RegistryState, keys: readonly string[], from: number): Decision<number> {
    let end = from
    for (let sizeBytes = 0; end < keys.length && sizeBytes < this.sizes.partBytes; end++) {
      const row = rows.get(keys[end]!)
      if (row !== undefined) sizeBytes += rowBytesOf(row)
    }
    return { result: end, put: keys.slice(from, end).flatMap((key) => rows.get(key) ?? []) }
  }

  /** Waits out the election of a new leader. */
  private async persist<Result>(startMs: number, attempt: () => Promise<Result>): Promise<Result> {
    for (let pauseMs = 1; ; pauseMs = Math.min(2 * pauseMs, 200)) {
      try {
        return await attempt()
      } catch (error) {
        const { retriable, name } = StreamBusError.from(error)
        const mayPass = (retriable && name !== 'SHUTTING_DOWN') || name === 'OFFSET_OUT_OF_RANGE'
        if (!mayPass || this.store.nowMs() - startMs > patienceMs) throw error
        await this.store.sleep(pauseMs)
      }
    }
  }
}
