/**
 * Reads the times of records that a shard can't read: those inside a compressed batch, and those in the archive.
 * Runs on: front-end threads. Touches: the shards' rings, the codecs.
 */
import { brokerAccount } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'
import { searchBatch } from './offset-for-time.js'

/** A group that stands still asks for the same records again and again. */
const maxRemembered = 10_000
/** Each holds a batch, and may download a chunk of the archive. */
const maxReading = 4
/** The archive may be slow or down. A read that takes longer serves the next caller. */
const patienceMs = 1000
const reader = { account: brokerAccount, isClosed: false }

export class RecordTimes {
  private readonly services: BaseServices
  /** -1 while the record is being read, and if it has no time. */
  private readonly known = new Map<string, number>()
  private readingCount = 0

  constructor(services: BaseServices) {
    this.services = services
  }

  /** Returns the time of each record, or -1 where it isn't known yet. An offset of -1 asks for nothing. */
  async of(places: readonly { readonly partitionId: number; readonly offset: number }[]): Promise<number[]> {
    const keyOf = ({ partitionId, offset }: (typeof places)[number]): string => `${partitionId} ${offset}`
    const missing = places.filter((place) => place.offset >= 0 && !this.known.has(keyOf(place)))
    const readAll = async (): Promise<void> => {
      this.readingCount++
      for (let place = missing.pop(); place !== undefined; place = missing.pop()) {
        await this.read(keyOf(place), place.partitionId, place.offset)
      }
      this.readingCount--
    }
    const readers = Array.from({ length: Math.min(missing.length, maxReading - this.readingCount) }, readAll)
    if (readers.length > 0) {
      const patience = new Promise<void>((resolve) => this.services.context.loop.after(patienceMs, resolve))
      await Promise.race([Promise.all(readers), patience])
      missing.length = 0
    }
    return places.map((place) => (place.offset < 0 ? -1 : (this.known.get(keyOf(place)) ?? -1)))
  }

  private async read(key: string, partitionId: number, offset: number): Promise<void> {
    if (this.known.size === maxRemembered) this.known.delete(this.known.keys().next().value!)
    this.known.set(key, -1)
    try {
      const searched = await searchBatch(this.services, reader, partitionId, 0, offset)
      if (this.known.has(key)) this.known.set(key, searched?.found?.timestamp ?? -1)
    } catch {
      this.known.delete(key)
    }
  }
}
