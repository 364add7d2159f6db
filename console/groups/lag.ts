/**
 * Describes a group's lag in a sentence, using the console's formatting.
 * Runs on: browsers. Touches: nothing.
 */
import * as core from '#core/client/lag-track.js'
import { upTo } from '#core/client/record-total.js'
import { exactText, countOf, roughSpanText, spanText } from '../words.js'

export { LagTrack, readingOf } from '#core/client/lag-track.js'

const words: core.LagWords = {
  span: spanText,
  roughSpan: roughSpanText,
  records: (count) => countOf(count, 'record'),
}

export function lagSentence(track: core.LagTrack, memberCount: number): core.LagSentence {
  return core.lagSentence(track, memberCount > 0, words)
}

export function behindText({ behindRecords, isExact }: core.LagReading): string {
  return upTo(behindRecords, isExact) + exactText(behindRecords)
}
