/**
 * Some dead letters of one partition, from which those that have been sent back drop out as their marks are read.
 * Runs on: main. Touches: the dead-letter topic (reads).
 */
import type { RecordReader } from '#core/storage/log/record-batch.js'
import { coveredBelow, type LetterFacts, letterFactsOf } from '#core/wire/protocol/dead-letter-headers.js'
import type { BaseServices } from '../front-end-services.js'
import { partitionIdAt, type Place } from './letter-records.js'
import type { QueueCaller } from './queues.js'
import { readRecords } from './read-records.js'

export interface PendingLetter {
  readonly facts: LetterFacts
  /** In the dead-letter topic. */
  readonly offset: number
  /** What the first mark with `addsHeader` says. */
  addsFrom: string | undefined
}

export class PendingLetters {
  readonly place: Place
  /** By id, in the order in which they were added. A letter that was written twice is here once, as the later one. */
  readonly byId = new Map<string, PendingLetter>()
  /** All marks before this offset have been read. */
  readOffset: number
  private readonly services: BaseServices
  private readonly caller: QueueCaller

  constructor(services: BaseServices, caller: QueueCaller, place: Place, readOffset: number) {
    this.services = services
    this.caller = caller
    this.place = place
    this.readOffset = readOffset
  }

  add(facts: LetterFacts, offset: number): void {
    const twin = this.byId.get(facts.id)
    if (twin !== undefined && twin.offset >= offset) return
    this.byId.delete(facts.id)
    // A reason can be long, and nothing here needs it.
    this.byId.set(facts.id, { facts: { ...facts, reason: '' }, offset, addsFrom: twin?.addsFrom })
  }

  /** Reads on to the end of the partition. `onLetter` may add the letters that it passes. */
  async catchUp(onLetter?: (facts: LetterFacts, offset: number) => void): Promise<void> {
    const partitionId = partitionIdAt(this.place)
    this.readOffset = await readRecords(this.services, this.caller, partitionId, this.readOffset, (record) => {
      const facts = letterFactsOf(record.headers)
      if (facts === undefined) return
      if (!facts.isMark) return onLetter?.(facts, record.offset)
      const letter = this.byId.get(facts.id)
      if (letter === undefined) return
      if (letter.offset < coveredBelow(facts, record.offset)) this.byId.delete(facts.id)
      else letter.addsFrom ??= facts.addsFrom
    })
  }

  /** Returns the id of the pending letter that the record covers, if it is such a mark. */
  idCoveredBy(record: RecordReader): string | undefined {
    const facts = letterFactsOf(record.headers)
    const letter = facts?.isMark === true ? this.byId.get(facts.id) : undefined
    return letter !== undefined && letter.offset < coveredBelow(facts!, record.offset) ? facts!.id : undefined
  }

  recordOf({ offset }: Pick<PendingLetter, 'offset'>): Promise<RecordReader | undefined> {
    return this.services.queues.cache.recordAt(partitionIdAt(this.place), offset, this.caller)
  }
}
