/**
 * Counts the pending letters of each queue in one partition of a dead-letter topic, from its records in order.
 * Runs on: front-end threads. Touches: nothing.
 */
import { coveredBelow, type LetterFacts } from '#core/wire/protocol/dead-letter-headers.js'

/** What all tallies of a thread share. */
export interface LetterRoom {
  /** How many more letters they may remember. Each queue may remember one beyond that. */
  left: number
}

interface QueueLetters {
  /** By id, the oldest first. A letter that was written twice is here once, as the later one. */
  readonly offsets: Map<string, number>
  /** Older letters for which there was no room. A mark of an unknown letter is taken for one of them. */
  forgotten: number
}

/** Any writer of the topic can make up letters, with names of any length. Those of a real queue are shorter. */
const maxIdCharacters = 600
const maxQueues = 10_000

export class LetterTally {
  nextOffset = 0
  private startOffset = 0
  private readonly room: LetterRoom
  private readonly queues = new Map<string, QueueLetters>()

  constructor(room: LetterRoom) {
    this.room = room
  }

  countOf(group: string): number {
    const letters = this.queues.get(group)
    return letters === undefined ? 0 : letters.offsets.size + letters.forgotten
  }

  add(facts: LetterFacts, offset: number): void {
    const { id, group, isMark, isOfQueue } = facts
    if (isMark) return this.mark(facts, offset)
    if (!isOfQueue || id.length > maxIdCharacters || (this.queues.size >= maxQueues && !this.queues.has(group))) return
    const letters = this.queues.get(group) ?? { offsets: new Map<string, number>(), forgotten: 0 }
    this.drop(letters, id)
    if (this.room.left <= 0 && letters.offsets.size > 0) {
      this.drop(letters, letters.offsets.keys().next().value!)
      letters.forgotten++
    }
    this.queues.set(group, letters)
    letters.offsets.set(id, offset)
    this.room.left--
  }

  /** Forgets the letters that the topic has deleted. */
  trim(startOffset: number): void {
    if (startOffset <= this.startOffset) return
    this.startOffset = startOffset
    this.nextOffset = Math.max(this.nextOffset, startOffset)
    for (const [group, letters] of this.queues) {
      for (const [id, offset] of letters.offsets) {
        if (offset >= startOffset) break
        this.drop(letters, id)
        letters.forgotten = 0
      }
      if (letters.offsets.size === 0) this.queues.delete(group)
    }
  }

  /** Gives its room back. */
  close(): void {
    this.trim(Number.POSITIVE_INFINITY)
  }

  private mark(facts: LetterFacts, offset: number): void {
    const letters = this.queues.get(facts.group)
    if (letters === undefined || facts.addsFrom !== undefined) return
    const letterOffset = letters.offsets.get(facts.id)
    if (letterOffset === undefined) letters.forgotten = Math.max(0, letters.forgotten - 1)
    else if (letterOffset < coveredBelow(facts, offset)) this.drop(letters, facts.id)
    // Letters are sent back in order, so the forgotten ones have gone before.
    if (letters.offsets.size === 0) this.queues.delete(facts.group)
  }

  private drop({ offsets }: QueueLetters, id: string): void {
    if (offsets.delete(id)) this.room.left++
  }
}
