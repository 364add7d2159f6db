/**
 * How far a search has come, and how much of the topic it looks through at a time: the newest part first, then larger
 * ones, so that the first hits are there at once and a long search asks seldom.
 * Runs on: browsers. Touches: nothing.
 */
import { lengthOf, type Span } from './records.js'

export interface SearchState {
  readonly scanned: number
  readonly total: number
  readonly found: number
  readonly isRunning: boolean
  /** Until the end, at the pace so far; -1: not known. */
  readonly leftMs: number
}

const firstLength = 5000
const maxLength = 2_000_000
/** A part takes about this long. */
const partMs = 700
/** More hits at once would be more than anybody sees. */
const partHits = 2000

export class SearchPace {
  private length: number

  constructor(length = firstLength) {
    this.length = length
  }

  /** The last part of the spans: of each partition as much as it has of the whole, so that they reach back as far. */
  next(spans: readonly Span[]): Span[] {
    const share = Math.min(1, this.length / lengthOf(spans))
    return spans.map((span) => {
      const length = Math.max(1, Math.ceil((span.endOffset - span.startOffset) * share))
      return { ...span, startOffset: span.endOffset - length }
    })
  }

  took(ms: number, hits: number): void {
    const growth = Math.min(8, partMs / Math.max(1, ms), partHits / Math.max(1, hits))
    this.length = Math.round(Math.min(maxLength, Math.max(100, this.length * growth)))
  }
}
