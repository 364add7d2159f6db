/**
 * What the stages of `chaos -- archive` share: two regions, their stores, the bank, and topics with known records.
 * Runs on: the process of a chaos run. Touches: all of those.
 */
import { join } from 'node:path'
import type { PointSummary } from '#core/archive/archive-api.js'
import type { Random } from '../../../bench/support/random.js'
import { bankTopics } from '../cluster/bank-rules.js'
import { type Books, readBooks, requireAllOf } from './books.js'
import { KnownTopic } from './known-topic.js'
import { Region } from './region.js'
import { Shift } from './shift.js'
import type { Stores } from './stores.js'

export interface WorldOptions {
  readonly folder: string
  readonly stores: Stores
  readonly random: Random
  readonly isShort: boolean
  /** Ends the run. */
  fail(reason: string): void
}

/** Between stages, east is the primary, and the bank works there. */
export class World {
  readonly options: WorldOptions
  readonly east: Region
  readonly west: Region
  /** They are compared whenever the books are checked. */
  readonly knownTopics: KnownTopic[] = []
  shift!: Shift
  isWestUsed = false

  private constructor(options: WorldOptions, east: Region, west: Region) {
    this.options = options
    this.east = east
    this.west = west
  }

  /** Starts nothing. */
  static async create(options: WorldOptions): Promise<World> {
    const { folder, stores, isShort, fail } = options
    const region = (name: 'east' | 'west', size: number) =>
      Region.create({ name, size, folder: join(folder, name), overrides: stores[name], fail })
    return new World(options, await region('east', 3), await region('west', isShort ? 1 : 3))
  }

  async open(): Promise<void> {
    await this.east.start()
    await this.east.withClient(async (client) => {
      for (const [name, configs] of Object.entries(bankTopics)) {
        await client.admin().createTopic({ name, partitions: 4, replicationFactor: 3, configs })
      }
    })
    await this.openBank(this.east)
  }

  async openBank(region: Region): Promise<void> {
    this.shift = await Shift.open(region, this.options.random, this.options.fail)
  }

  async addTopic(name: string, configs: readonly string[] = []): Promise<KnownTopic> {
    const topic = new KnownTopic(name)
    await topic.create(this.east, configs)
    this.knownTopics.push(topic)
    return topic
  }

  /** Returns a new whole point of east, and what it must have at least. */
  async backUp(): Promise<{ point: PointSummary; seen: Books }> {
    const seen = this.shift.seen()
    return { seen, point: await this.east.run<PointSummary>('backup', 'now') }
  }

  /** Call it while the bank is closed. Throws unless the books are right, and have everything of `seen`. */
  check(region: Region, seen: Books): Promise<Books> {
    return region.withClient(async (client) => {
      const books = await readBooks(client)
      requireAllOf(seen, books)
      for (const topic of this.knownTopics) await topic.compare(client)
      return books
    })
  }

  async killAll(): Promise<void> {
    await Promise.all([this.east.kill(), this.west.kill()])
  }
}
