/**
 * The progress and step size of a search. It scans the newest part first and then larger ones, so that the first hits
 * appear at once and a long search needs few requests.
 * Runs on: browsers. Touches: nothing.
 */
import { lengthOf, type Span } from './records.js'

export interface SearchState {
  readonly scanned: number
  readonly total: number
  readonly found: number
  readonly isRunning: boolean
  /** The time left at the pace so far, or -1 if unknown. */
  readonly leftMs: number
}

const firstLength = 5000
const maxLength = 2_000_000
/** The target duration of one part. */
const partMs = 700
/** Nobody would look at more hits than this at once. */
const partHits = 2000

export class SearchPace {
  private length: number

  constructor(length = firstLength) {
    this.length = length
  }

  /**
   * Returns the last part of the spans. Each partition contributes in proportion to its length, so that all reach back
   * equally far.
   */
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
