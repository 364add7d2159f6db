/**
 * The sweep deletes what no kept point names. It marks first, and deletes nothing if a read fails. Objects numbered
 * from the horizon on stay, because a point that is not noted yet may name them.
 * Runs on: the archivist. Touches: the store.
 */
import {
  type Catalog,
  isKept,
  numberOf,
  type PointHead,
  type Row,
  type StoredCatalog,
  tableObjectsOf,
} from '#core/archive/catalog.js'
import type { PointDocument } from '#core/archive/point-format.js'
import { Deletions, deleteVersions } from './deletions.js'
import type { ArchiveHost } from './host.js'
import { checkInvariants, garbageCheckOf } from './invariants.js'
import type { Ownership } from './ownership.js'
import type { Repository } from './repository.js'
import { eachOf } from './tasks.js'

export interface SweepOutcome {
  readonly deleted: number
  /** Objects that a kept point names, and that the store doesn't have. */
  readonly missing: readonly string[]
  /** Whole sentences about what the store would not delete. */
  readonly undeleted: readonly string[]
}

const requestsAtOnce = 4
const maxCheckedMissing = 10_000

export class Sweep {
  deleted = 0
  private readonly host: ArchiveHost
  private readonly own: Repository
  private readonly ownership: Ownership
  private readonly marked = new Set<string>()
  /** The lowest start with which each page was marked. */
  private readonly pageStarts = new Map<string, number>()

  constructor(host: ArchiveHost, own: Repository, ownership: Ownership) {
    this.host = host
    this.own = own
    this.ownership = ownership
  }

  /** `noted` must have been published. A cluster that takes over later then keeps nothing below its horizon. */
  async run(noted: StoredCatalog): Promise<SweepOutcome> {
    const { head } = noted
    const { store } = this.own.objects
    this.ownership.checkOwner((await this.own.owner()) ?? { ...head, clusterId: 'unknown' })
    await this.mark(noted)
    const objects = new Deletions('objects')
    const assertGarbage = garbageCheckOf(noted)
    // A listing may name an object twice, so the object must stay marked.
    const unlisted = new Set(this.marked)
    await eachOf(store.list('objects/'), requestsAtOnce, async (name) => {
      unlisted.delete(name)
      if (this.marked.has(name) || !this.isOld(name, head)) return
      checkInvariants(this.host, () => assertGarbage(name))
      if (await objects.add(store.delete(name))) this.deleted++
    })
    // Readers find the newest point by counting up from the hint, which a locked bucket may have kept.
    const firstLink = Math.min(head.horizon, (await this.own.hintOf(head.era))?.number ?? 0)
    const isOldLink = (key: string): boolean => numberOf(key) < firstLink && !isKept(head, numberOf(key))
    await eachOf(store.list('points/'), requestsAtOnce, async (key) => {
      if (isOldLink(key)) await objects.add(store.delete(key))
    })
    // If a marked object was deleted by mistake, its versions are the way back.
    const isGarbage = (key: string): boolean =>
      key.startsWith('points/')
        ? isOldLink(key)
        : key.startsWith('staged/') || (this.isOld(key, head) && !this.marked.has(key))
    const versions = store.versions?.isOn() === true ? await deleteVersions(store.versions, isGarbage) : []
    // A listing may be incomplete.
    const missing: string[] = []
    await eachOf([...unlisted].slice(0, maxCheckedMissing), requestsAtOnce, async (name) => {
      if ((await store.get(name, { position: 0, sizeBytes: 1 })) === undefined) missing.push(name)
    })
    return { deleted: this.deleted, missing, undeleted: [...objects.sentences(), ...versions] }
  }

  isOld(name: string, { horizon }: PointHead): boolean {
    return /^objects\/\d+-[0-9a-f]{32}$/.test(name) && numberOf(name) < horizon
  }

  async mark({ head, name }: StoredCatalog): Promise<void> {
    const oldest = await this.markChanges(name, head.horizon)
    await this.markWhole(oldest)
    for (const number of Object.values(head.pins)) {
      if (number < head.horizon) await this.markWhole((await this.own.link(head, number)).name)
    }
  }

  /** Marks what the points after the horizon have added, and returns the object of the horizon's point. */
  async markChanges(newest: string, horizon: number): Promise<string> {
    let name = newest
    while (numberOf(name) > horizon) {
      const { head, topics } = await this.own.objects.json<PointDocument>(name)
      this.marked.add(name)
      for (const table of tableObjectsOf(head)) this.marked.add(table)
      for (const { entries } of topics) {
        for (const { start, pages, chunks, tail } of Object.values(entries)) {
          await this.markRows(start, pages[2], [...chunks[2], ...tail[2]])
        }
      }
      name = head.parent
    }
    return name
  }

  private async markWhole(name: string): Promise<void> {
    const { head, topics }: Catalog = await this.own.objects.catalog(name, undefined, (point) => this.marked.add(point))
    for (const table of tableObjectsOf(head)) this.marked.add(table)
    for (const { partitions } of topics.values()) {
      for (const { start, pages, chunks, tail } of partitions) await this.markRows(start, pages, [...chunks, ...tail])
    }
  }

  private async markRows(start: number, pages: readonly Row[], rows: readonly Row[]): Promise<void> {
    for (const { name } of rows) this.marked.add(name)
    for (const page of pages) {
      const from = Math.max(start, page.baseOffset)
      if ((this.pageStarts.get(page.name) ?? Infinity) <= from) continue
      this.pageStarts.set(page.name, from)
      this.marked.add(page.name)
      for (const { name, endOffset } of await this.own.objects.page(page)) if (endOffset > from) this.marked.add(name)
    }
  }
}
