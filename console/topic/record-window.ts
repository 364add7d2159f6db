/**
 * The lines of the Messages page: a window on the topic that grows and shrinks at both ends, and tracks its bounds.
 * Runs on: browsers. Touches: nothing.
 */
import { lengthOf, type Line, memoryOf, placeKey, type Place, type Span, spansOf } from './records.js'

interface Edge extends Place {
  offset: number
}

export class RecordWindow {
  lines: Line[] = []
  /** Lines are numbered, so that the list stays in place when older ones are added. This is the first number. */
  firstNumber = 0
  private memoryBytes = 0
  /** The window's start in each partition. Earlier records have no line. */
  private readonly starts: ReadonlyMap<string, Edge>
  /** The window's end in each partition. Later records have no line. */
  private readonly ends: ReadonlyMap<string, Edge>

  /** The window starts empty, positioned at the given offsets. */
  constructor(places: readonly Readonly<Edge>[]) {
    this.starts = new Map(places.map((place) => [placeKey(place), { ...place }]))
    this.ends = new Map(places.map((place) => [placeKey(place), { ...place }]))
  }

  /** Returns the spans from the starts of `whole` up to the first line. */
  before(whole: readonly Span[]): Span[] {
    const spans = whole.map((span) => ({ ...span, endOffset: this.starts.get(placeKey(span))!.offset }))
    return spans.filter((span) => lengthOf([span]) > 0)
  }

  /** Returns the spans after the last line, up to the ends of `whole`. */
  after(whole: readonly Span[]): Span[] {
    // The window has nothing of a partition that was added later.
    const spans = whole.map((span) => ({
      ...span,
      startOffset: this.ends.get(placeKey(span))?.offset ?? span.endOffset,
    }))
    return spans.filter((span) => lengthOf([span]) > 0)
  }

  /** Returns the next offset of each of a topic's partitions. */
  nextOffsets(topic: string): Record<number, number> {
    const edges = Array.from(this.ends.values()).filter((edge) => edge.topic === topic)
    return Object.fromEntries(edges.map(({ partition, offset }) => [partition, offset]))
  }

  /** Prepends the lines that were read from `spans`. `rest` is the part of them that is still unread. */
  addBefore(lines: readonly Line[], spans: readonly Span[], rest: readonly Span[]): void {
    for (const span of spans) this.starts.get(placeKey(span))!.offset = span.startOffset
    for (const span of rest) this.starts.get(placeKey(span))!.offset = span.endOffset
    this.lines = [...lines, ...this.lines]
    this.firstNumber -= lines.length
    this.count(lines, 1)
  }

  addAfter(lines: readonly Line[], spans: readonly Span[], rest: readonly Span[]): void {
    for (const span of spans) this.ends.get(placeKey(span))!.offset = span.endOffset
    for (const span of rest) this.ends.get(placeKey(span))!.offset = span.startOffset
    this.lines.push(...lines)
    this.count(lines, 1)
  }

  /** Appends lines that have just arrived, in order. */
  append(lines: readonly Line[]): void {
    for (const line of lines) {
      for (const span of spansOf(line)) {
        const end = this.ends.get(placeKey(span))
        if (end !== undefined) end.offset = Math.max(end.offset, span.endOffset)
      }
    }
    this.lines.push(...lines)
    this.count(lines, 1)
  }

  /** Replaces one line with several. The lines after it keep their numbers. */
  replace(line: Line, lines: readonly Line[]): void {
    const index = this.lines.indexOf(line)
    if (index < 0) return
    this.lines.splice(index, 1, ...lines)
    this.firstNumber -= lines.length - 1
    this.count([line], -1)
    this.count(lines, 1)
  }

  private count(lines: readonly Line[], sign: 1 | -1): void {
    for (const line of lines) this.memoryBytes += sign * memoryOf(line)
  }

  isFull(maxLines: number, maxBytes: number): boolean {
    return this.lines.length >= maxLines || this.memoryBytes >= maxBytes
  }

  /** Drops the first lines, which can be read again later. */
  trimStart(maxLines: number, maxBytes: number): void {
    const removed = this.remove(maxLines, maxBytes, 'start')
    this.firstNumber += removed.length
    for (const span of removed.flatMap(spansOf)) {
      const start = this.starts.get(placeKey(span))
      if (start !== undefined) start.offset = Math.max(start.offset, span.endOffset)
    }
  }

  /** Drops the last lines, which can be read again later. Returns whether it dropped any. */
  trimEnd(maxLines: number, maxBytes: number): boolean {
    const removed = this.remove(maxLines, maxBytes, 'end')
    for (const span of removed.flatMap(spansOf)) {
      const end = this.ends.get(placeKey(span))
      if (end !== undefined) end.offset = Math.min(end.offset, span.startOffset)
    }
    return removed.length > 0
  }

  private remove(maxLines: number, maxBytes: number, side: 'start' | 'end'): Line[] {
    const { lines } = this
    let count = Math.max(0, lines.length - maxLines)
    let bytes = this.memoryBytes
    const at = (index: number) => lines[side === 'start' ? index : lines.length - 1 - index]!
    for (let index = 0; index < lines.length - 1 && (index < count || bytes > maxBytes); index++) {
      bytes -= memoryOf(at(index))
      count = Math.max(count, index + 1)
    }
    const removed = side === 'start' ? lines.splice(0, count) : lines.splice(lines.length - count, count)
    this.count(removed, -1)
    return removed
  }
}
