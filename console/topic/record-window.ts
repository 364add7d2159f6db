/**
 * The lines of a page of messages: a part of the topic that grows and shrinks at both ends, and knows where it ends.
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
  /** Of each partition: what is before it has no line here. */
  private readonly starts: ReadonlyMap<string, Edge>
  /** Of each partition: what follows has no line here. */
  private readonly ends: ReadonlyMap<string, Edge>

  /** It begins empty, between the records before and after these places. */
  constructor(places: readonly Readonly<Edge>[]) {
    this.starts = new Map(places.map((place) => [placeKey(place), { ...place }]))
    this.ends = new Map(places.map((place) => [placeKey(place), { ...place }]))
  }

  /** What comes before the first line, from the starts of `whole` on. */
  before(whole: readonly Span[]): Span[] {
    const spans = whole.map((span) => ({ ...span, endOffset: this.starts.get(placeKey(span))!.offset }))
    return spans.filter((span) => lengthOf([span]) > 0)
  }

  /** What comes after the last line, up to the ends of `whole`. */
  after(whole: readonly Span[]): Span[] {
    const spans = whole.map((span) => ({ ...span, startOffset: this.ends.get(placeKey(span))!.offset }))
    return spans.filter((span) => lengthOf([span]) > 0)
  }

  /** Where each partition of a topic goes on. */
  nextOffsets(topic: string): Record<number, number> {
    const edges = Array.from(this.ends.values()).filter((edge) => edge.topic === topic)
    return Object.fromEntries(edges.map(({ partition, offset }) => [partition, offset]))
  }

  /** What was read of `spans`; `rest` is left of them. */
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

  /** What just came, in order. */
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

  /** Lines in the place of one; what follows keeps its numbers. */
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

  /** Forgets the first lines; they can be read again. */
  trimStart(maxLines: number, maxBytes: number): void {
    const removed = this.remove(maxLines, maxBytes, 'start')
    this.firstNumber += removed.length
    for (const span of removed.flatMap(spansOf)) {
      const start = this.starts.get(placeKey(span))
      if (start !== undefined) start.offset = Math.max(start.offset, span.endOffset)
    }
  }

  /** Forgets the last lines; they can be read again. Returns whether there were any. */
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
