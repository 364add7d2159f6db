/**
 * Reads the records for the Messages page: the newest as they arrive, older ones on scrolling, or search results. Every
 * record between the first line and the last is either a line or part of a marked gap.
 * Runs on: browsers. Touches: the broker.
 *
 *            searchOn, readOlder                             tick: what came meanwhile
 *   the topic ----------------> [ first line ... last line ] <----------------------- live consumers
 *                                                            <-- readNewer, after a jump to an earlier place
 */
import { signal } from '@preact/signals'
import { type Client, type Consumer, StreamBusError, type TopicPartition } from '#src/client/browser.js'
import { Columns } from './columns.js'
import { RecordWindow } from './record-window.js'
import { recordPlaceOf, type StartPlace, startPlaceOf } from './place.js'
import { decodedTopics, readMatches, readSpans } from './read-spans.js'
import { type Gap, lengthOf, type Line, placeKey, type ShownRecord, type Span } from './records.js'
import { SearchPace, type SearchState } from './search.js'
import { isMissingTopic, recordAt, startOffsetsOf, type WholeTopics, wholeTopics } from './start-offsets.js'
import { maxWaitingRecords, Tail } from './tail.js'

export interface ReaderOptions {
  readonly topics: readonly string[]
  /** Empty for all records. */
  readonly filter: string
  /**
   * Where the list starts, or how far back the search goes. If empty, the list starts at the newest records and a
   * search covers everything.
   */
  readonly from: string
  /** The record to open, `none`, or empty for the one that `from` names. It doesn't limit a search. */
  readonly record: string
  readonly isUtc: boolean
}

const pageLength = 200
/** The line limit while the list follows new records. Scrolling back allows more. */
const maxFollowed = 2000
const maxLines = 10_000
const maxBytes = 48 * 1024 * 1024
/** If more records than this arrived since the last update, the page shows a sample twice a second. */
const manyRecords = 50
const fastMs = 500
/** Few enough that the gap before them stays visible. */
const fastRecords = 10
/** A reader that falls further behind skips to the newest records. */
const maxBehind = 50_000
const retryMs = 2000
/** Topics with very many partitions are checked for changes less often. */
const watchMsPerPartition = 5
/** After processing batches for this long, yield so that the browser can draw. */
const sliceMs = 8

export class Reader {
  /** Counts changes of the lines. */
  readonly changes = signal(0)
  /** True once the first lines have loaded, or there are none. */
  readonly isReady = signal(false)
  /** The error that stopped the reader. */
  readonly error = signal<StreamBusError | undefined>(undefined)
  /** Set if the start position is invalid. The newest records are shown instead. */
  readonly misplaced = signal<StreamBusError | undefined>(undefined)
  readonly search = signal<SearchState | undefined>(undefined)
  /** True if the last lines are the newest, and new ones are appended automatically. */
  readonly isLive = signal(false)
  /** The number of records that have arrived since the list froze. */
  readonly waitingCount = signal(0)
  /** Undefined if every record is shown. */
  readonly sampled = signal<{ readonly shown: number; readonly perS: number } | undefined>(undefined)
  /** The partitions that the list lacks, because they could not be reached. */
  readonly missing = signal<readonly TopicPartition[]>([])
  /** Says what has changed in the topics that only a new reader can show. Empty while nothing has. */
  readonly outdated = signal('')
  readonly columns = new Columns()
  /** The record to open. */
  wanted: ShownRecord | undefined
  /** What `from` means. */
  place: StartPlace = { kind: 'latest' }
  /** That of the topic with the most. */
  partitionCount = 0
  readonly isFiltered: boolean
  private readonly client: Client
  private readonly options: ReaderOptions
  private readonly tail: Tail
  private readonly leaving = new AbortController()
  private following = new AbortController()
  private searching = new AbortController()
  private readonly pace = new SearchPace()
  private recordWindow = new RecordWindow([])
  /** The spans from which older lines can be read. */
  private whole: readonly Span[] = []
  /** Where each partition begins for `from`. */
  private starts: ReadonlyMap<string, number> = new Map()
  /** The topics as the reader first found them. */
  private first: WholeTopics | undefined
  private foundCount = 0
  private isReading = false
  private drawnMs = 0
  private wasStill = true

  constructor(client: Client, options: ReaderOptions) {
    this.client = client
    this.options = options
    this.isFiltered = options.filter.trim() !== ''
    this.tail = new Tail(this.isFiltered)
    this.persist(() => this.open()).catch((error: unknown) => this.fail(error))
    void this.watch()
  }

  /** Whether the user asked for the records from a given position, rather than the newest. */
  get isJump(): boolean {
    return !this.isFiltered && (this.place.kind !== 'latest' || this.wanted !== undefined)
  }

  get lines(): readonly Line[] {
    return this.recordWindow.lines
  }

  get firstNumber(): number {
    return this.recordWindow.firstNumber
  }

  close(): void {
    this.leaving.abort()
    this.following.abort()
    this.searching.abort()
  }

  private fail(thrown: unknown): void {
    if (this.leaving.signal.aborted) return
    this.error.value = StreamBusError.from(thrown)
    this.isReady.value = true
  }

  /** Retries after transient errors, such as a lost connection. */
  private async persist(action: () => Promise<void>): Promise<void> {
    while (!this.leaving.signal.aborted) {
      try {
        return await action()
      } catch (error) {
        const failure = StreamBusError.from(error)
        if (!failure.retriable || isMissingTopic(failure)) throw error
        await new Promise((resolve) => setTimeout(resolve, retryMs))
      }
    }
  }

  private changed(lines: readonly Line[] = []): void {
    this.columns.see(lines)
    this.changes.value++
  }

  private async open(): Promise<void> {
    const { options, isFiltered } = this
    const whole = await this.readable(this.leaving.signal)
    let starts = await this.startsOf(whole)
    if (this.place.kind !== 'latest') this.starts = starts
    this.wanted = await this.recordToOpen(whole)
    if (this.wanted !== undefined && !isFiltered && options.record !== '') {
      starts = await startOffsetsOf(this.client, whole, this.wanted, this.leaving.signal)
    }
    const startOf = (span: Span) => starts.get(placeKey(span)) ?? span.startOffset
    if (isFiltered) {
      // The search runs backwards from the newest records to the start position.
      const isAll = this.place.kind === 'latest' && options.from !== 'latest'
      this.whole = isAll ? whole : whole.map((span) => ({ ...span, startOffset: startOf(span) }))
      this.recordWindow = new RecordWindow(whole.map((span) => ({ ...span, offset: span.endOffset })))
      this.goLive()
      await this.searchOn()
      return
    }
    this.whole = whole
    this.recordWindow = new RecordWindow(whole.map((span) => ({ ...span, offset: startOf(span) })))
    if (this.recordWindow.after(whole).length === 0) this.goLive()
    else await this.readNewer()
    await this.readOlder()
    this.isReady.value = true
  }

  /** Returns the spans of the partitions that the list has. One that was missing once stays out. */
  private async readable(ended: AbortSignal): Promise<Span[]> {
    const found = await wholeTopics(this.client, this.options.topics, ended)
    const { whole, missing } = found
    this.first ??= found
    this.partitionCount = [...whole, ...missing].reduce((most, { partition }) => Math.max(most, partition + 1), 0)
    const known = this.missing.peek()
    const keys = new Set(known.map(placeKey))
    if (missing.length > 0) this.missing.value = [...known, ...missing.filter((one) => !keys.has(placeKey(one)))]
    return whole.filter((span) => !keys.has(placeKey(span)))
  }

  /** Notices what the consumers don't report, such as deleted records and added partitions. */
  private async watch(): Promise<void> {
    const { client, options, leaving } = this
    while (!leaving.signal.aborted) {
      await new Promise((resolve) => setTimeout(resolve, Math.max(retryMs, watchMsPerPartition * this.whole.length)))
      if (document.hidden || leaving.signal.aborted) continue
      try {
        const change = this.changeIn(await wholeTopics(client, options.topics, leaving.signal))
        if (change !== '') this.outdated.value = change
      } catch (error) {
        // Any other failure only means asking again.
        if (!isMissingTopic(StreamBusError.from(error))) continue
        this.outdated.value = ''
        this.fail(error)
      }
    }
  }

  private changeIn({ whole, missing, ids }: WholeTopics): string {
    const { first } = this
    if (isMissingTopic(this.error.peek()) || ids !== (first?.ids ?? ids)) return 'The topic has been created again.'
    if (first === undefined) return ''
    const starts = new Map(whole.map((span) => [placeKey(span), span.startOffset]))
    if (this.missing.peek().some((one) => starts.has(placeKey(one)))) {
      return 'This list is incomplete. A partition that it lacks is back.'
    }
    if (whole.length + missing.length > first.whole.length + first.missing.length) {
      return 'This list is incomplete. The topic has more partitions now.'
    }
    const isDeleted = (line: Line) => line.kind === 'record' && line.offset < (starts.get(placeKey(line)) ?? 0)
    return this.lines.some(isDeleted) ? 'Records of this list have been deleted.' : ''
  }

  private async recordToOpen(whole: readonly Span[]): Promise<ShownRecord | undefined> {
    const { record } = this.options
    const place = record === '' && !this.isFiltered ? this.place : recordPlaceOf(record)
    if (place?.kind !== 'record') return undefined
    try {
      return await recordAt(this.client, whole, place, { signal: this.leaving.signal })
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      if (error.name !== 'USAGE') throw thrown
      this.misplaced.value = error
      return undefined
    }
  }

  private async startsOf(whole: readonly Span[]): Promise<ReadonlyMap<string, number>> {
    const { client, options, leaving } = this
    try {
      this.place = startPlaceOf(options.from, Date.now(), options.isUtc, this.partitionCount)
      const { place } = this
      if (place.kind === 'record' && this.missing.peek().some(({ partition }) => partition === place.partition)) {
        throw new StreamBusError('USAGE', `partition ${place.partition} can’t be reached`, { remedy: '' })
      }
      return await startOffsetsOf(client, whole, this.place, leaving.signal)
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      if (error.name !== 'USAGE') throw thrown
      this.misplaced.value = error
      this.place = { kind: 'latest' }
      return startOffsetsOf(client, whole, this.place, leaving.signal)
    }
  }

  /** Returns everything that the list covers, loaded or not, from its start position to the newest record. */
  async allSpans(signal: AbortSignal): Promise<Span[]> {
    const whole = await this.readable(signal)
    const spans = whole.map((span): Span => {
      const startOffset = Math.max(span.startOffset, this.starts.get(placeKey(span)) ?? 0)
      return { ...span, startOffset }
    })
    return spans.filter(({ startOffset, endOffset }) => startOffset < endOffset)
  }

  // Following the newest records.

  private goLive(): void {
    const { client, options, recordWindow } = this
    this.following = new AbortController()
    const { signal: ended } = this.following
    this.isLive.value = true
    for (const topic of options.topics) {
      const from = { offsets: recordWindow.nextOffsets(topic) }
      const filter = this.isFiltered ? options.filter : undefined
      const isPartial = this.missing.peek().some((one) => one.topic === topic)
      const partitions = isPartial ? Object.keys(from.offsets).map(Number) : undefined
      if (partitions?.length === 0) continue
      const more = { partitions, creditBytes: 256 * 1024, whenOutOfRange: 'earliest', signal: ended } as const
      this.follow(client.consumer({ topic, from, filter, decode: decodedTopics.has(topic), ...more })).catch(
        (error: unknown) => {
          if (!ended.aborted) this.fail(error)
        },
      )
    }
  }

  private async follow(consumer: Consumer): Promise<void> {
    let sliceEndsMs = performance.now() + sliceMs
    for await (const batch of consumer) {
      this.tail.add(batch)
      const { topic, partition, nextOffset: startOffset, highWatermark } = batch
      if (!this.isFiltered && highWatermark - startOffset > maxBehind) {
        const endOffset = highWatermark - pageLength
        this.tail.leaveOut({ topic, partition, startOffset, endOffset })
        await consumer.seek(partition, endOffset)
      }
      if (performance.now() < sliceEndsMs) continue
      await new Promise((resolve) => setTimeout(resolve))
      sliceEndsMs = performance.now() + sliceMs
    }
  }

  /** Called several times a second. The list freezes while the user is reading. */
  tick(isReading: boolean): void {
    const { tail } = this
    const nowMs = performance.now()
    const sinceMs = nowMs - this.drawnMs
    if (isReading || !this.isLive.value) {
      this.wasStill = true
      this.waitingCount.value = tail.newCount
      return
    }
    const { newCount } = tail
    if (newCount === 0) {
      if (sinceMs > 4 * fastMs) this.sampled.value = undefined
      return
    }
    const isFast = newCount > manyRecords && !this.wasStill
    if (isFast && sinceMs < fastMs) return
    const lines = tail.take(isFast ? fastRecords : maxWaitingRecords)
    const perS = (newCount * 1000) / sinceMs
    // Smooth the rate, because batches arrive in bursts.
    const steadyPerS = 0.8 * (this.sampled.value?.perS ?? perS) + 0.2 * perS
    this.sampled.value = isFast ? { shown: (fastRecords * 1000) / fastMs, perS: steadyPerS } : undefined
    this.drawnMs = nowMs
    this.wasStill = false
    this.waitingCount.value = 0
    this.foundCount += newCount
    this.recordWindow.append(lines)
    this.recordWindow.trimStart(this.isFiltered ? maxLines : maxFollowed, maxBytes)
    if (this.isFiltered) this.showSearch({})
    this.changed(lines)
  }

  // Paging.

  get hasOlder(): boolean {
    return this.recordWindow.before(this.whole).length > 0
  }

  /** Loads more lines before the first. */
  async readOlder(): Promise<void> {
    if (this.isFiltered) return
    await this.read(async (ended) => {
      const { recordWindow } = this
      const spans = recordWindow.before(this.whole)
      if (spans.length === 0) return
      const { lines, rest } = await readSpans(this.client, spans, pageLength, 'newest', ended)
      recordWindow.addBefore(lines, spans, rest)
      if (recordWindow.trimEnd(maxLines, maxBytes)) this.leaveEnd()
      this.changed(lines)
    })
  }

  /** Loads more lines after the last, and goes live once they are the newest. */
  async readNewer(): Promise<void> {
    if (this.isLive.value) return
    await this.read(async (ended) => {
      const { recordWindow } = this
      const whole = await this.readable(ended)
      const spans = recordWindow.after(whole)
      if (spans.length > 0) {
        const { lines, rest } = await readSpans(this.client, spans, pageLength, 'oldest', ended)
        recordWindow.addAfter(lines, spans, rest)
        recordWindow.trimStart(maxLines, maxBytes)
        this.changed(lines)
        if (rest.length > 0) return
      }
      this.goLive()
    })
  }

  /** Stops following, because the list has dropped its last lines and the newest records would not be contiguous. */
  private leaveEnd(): void {
    this.following.abort()
    this.tail.clear()
    this.isLive.value = false
    this.waitingCount.value = 0
  }

  /** Replaces the start of a gap with the records that were skipped. */
  async readGap(gap: Gap): Promise<void> {
    await this.read(async (ended) => {
      const { lines, rest } = await readSpans(this.client, gap.spans, pageLength, 'oldest', ended)
      const left: Line[] = rest.length === 0 ? [] : [{ ...gap, spans: rest, count: lengthOf(rest) }]
      this.recordWindow.replace(gap, [...lines, ...left])
      this.changed(lines)
    })
  }

  private async read(action: (ended: AbortSignal) => Promise<void>): Promise<void> {
    if (this.isReading) return
    this.isReading = true
    try {
      await this.persist(() => action(this.leaving.signal))
    } catch (error) {
      this.fail(error)
    } finally {
      this.isReading = false
    }
  }

  // Search.

  /** Whether there is more to scan, and space for more results. */
  canSearchOn(): boolean {
    return this.hasOlder && !this.recordWindow.isFull(maxLines, maxBytes)
  }

  stopSearch(): void {
    this.searching.abort()
  }

  /** Resumes the search where it stopped, towards the first record. */
  async searchOn(): Promise<void> {
    if (this.search.value?.isRunning) return
    this.searching = new AbortController()
    const ended = AbortSignal.any([this.searching.signal, this.leaving.signal])
    const startMs = performance.now()
    const startScanned = this.scannedCount()
    this.showSearch({ isRunning: true })
    try {
      for (;;) {
        const before = this.recordWindow.before(this.whole)
        if (before.length === 0 || this.recordWindow.isFull(maxLines, maxBytes)) break
        const spans = this.pace.next(before)
        const partStartMs = performance.now()
        const progress = (passed: number) => {
          const scanned = this.scannedCount() + passed
          const perMs = (scanned - startScanned) / (performance.now() - startMs)
          const { total } = this.search.value!
          this.showSearch({ scanned, leftMs: perMs > 0 ? (total - scanned) / perMs : -1 })
        }
        const lines = await readMatches(this.client, spans, { filter: this.options.filter, signal: ended, progress })
        this.pace.took(performance.now() - partStartMs, lines.length)
        this.foundCount += lines.length
        this.recordWindow.addBefore(lines, spans, [])
        this.showSearch({ scanned: this.scannedCount() })
        if (lines.length > 0) this.isReady.value = true
        this.changed(lines)
      }
    } catch (error) {
      if (!ended.aborted) this.fail(error)
    }
    this.showSearch({ scanned: this.scannedCount(), isRunning: false })
    this.isReady.value = true
  }

  private scannedCount(): number {
    return lengthOf(this.whole) - lengthOf(this.recordWindow.before(this.whole))
  }

  private showSearch(changes: Partial<SearchState>): void {
    const total = lengthOf(this.whole)
    const before = this.search.value ?? { scanned: 0, total, found: 0, isRunning: false, leftMs: -1 }
    this.search.value = { ...before, found: this.foundCount, ...changes }
  }
}
