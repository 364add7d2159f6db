/**
 * One archive: its owner, and the published points by which its objects are found.
 * Runs on: the archive worker. Touches: the store.
 */
import type { PointChoice } from '#core/archive/archive-api.js'
import { isKept, numberOf, type PointHead, type PointLink, type StoredCatalog } from '#core/archive/catalog.js'
import { newerTopicsOf } from '#core/archive/whole-topics.js'
import type { ObjectStore } from '#core/archive/object-store.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { sealJson, unseal } from './blob-format.js'
import { Objects } from './objects.js'
import { listText, refusal, timeText } from './refusal.js'
import { denialOf } from './stores/store-rules.js'

export interface Owner {
  readonly archiveId: Uuid
  readonly era: number
  readonly clusterId: Uuid
  /** After `backup start-over`, the archive continues the lost one's identity and numbers, so a standby goes on. */
  readonly regionId?: Uuid | undefined
  readonly firstNumber?: number | undefined
}

/** A whole point in which some topics are newer. Its name joins the whole point's and the newest's with a plus. */
export interface JoinedCatalog extends StoredCatalog {
  /** The points of the newer topics. */
  readonly origins: ReadonlyMap<Uuid, StoredCatalog>
}

/** After a bucket has refused to replace the hint. */
const skippedTouches = 30
const gapProbes = [2, 3, 4, 8, 16, 64, 256]
const maxDamagedPoints = 20

export class Repository {
  readonly objects: Objects
  readonly url: string
  /** For messages: the command that lists this archive's points. */
  listCommand = '`streambus backup list`'
  /** The catalog that was asked for last. The next one is usually its child. */
  private last: Promise<StoredCatalog | undefined> = Promise.resolve(undefined)
  private lastJoined: JoinedCatalog | undefined
  private lastFound = -1
  private touchesToSkip = 0

  constructor(store: ObjectStore, key: Uint8Array | undefined) {
    this.objects = new Objects(store, key)
    this.url = store.url
  }

  catalog(name: string): Promise<StoredCatalog> {
    if (name.includes('+')) return this.joined(...(name.split('+') as [string, string]))
    const { last } = this
    const next = last.then((known) => this.objects.catalog(name, known))
    this.last = next.catch(() => last)
    return next
  }

  /** The groups stay as they were in the whole point, so that none is ahead of a topic that it has written to. */
  async joined(wholeName: string, newestName: string): Promise<JoinedCatalog> {
    const name = `${wholeName}+${newestName}`
    if (this.lastJoined?.name === name) return this.lastJoined
    const [whole, newest] = [await this.catalog(wholeName), await this.catalog(newestName)]
    const [topics, origins] = [new Map(whole.topics), new Map<Uuid, StoredCatalog>()]
    const points = new Map([[newest.head.number, newest]])
    for (const [topicId, number] of newerTopicsOf(whole, newest)) {
      const origin = points.get(number) ?? (await this.catalogAt(newest.head, number))
      points.set(number, origin)
      if (origin.topics.get(topicId)?.state !== 'open') continue
      topics.set(topicId, origin.topics.get(topicId)!)
      origins.set(topicId, origin)
    }
    const { schemas } = newest.head.tables ?? {}
    const head = schemas === undefined ? whole.head : { ...whole.head, tables: { ...whole.head.tables, schemas } }
    return (this.lastJoined = { ...whole, head, topics, origins, name })
  }

  /** `newest` is any later point. */
  async catalogAt(newest: PointHead, number: number): Promise<StoredCatalog> {
    return this.catalog((await this.link(newest, number)).name)
  }

  remember(catalog: StoredCatalog): void {
    this.last = Promise.resolve(catalog)
  }

  /** Where `owner` can't be replaced, each takeover has added an object of its own. */
  async owner(): Promise<Owner | undefined> {
    let owner = await this.read<Owner>('owner')
    for (let next = owner; next !== undefined; next = await this.read(`owners/${next.era + 1}`)) owner = next
    return owner
  }

  async claim(owner: Owner): Promise<void> {
    const sealed = sealJson(owner, this.objects.key)
    const denial = await denialOf(this.objects.putAs('owner', sealed))
    if (denial === undefined) return
    if (owner.era === 0) throw denial
    await this.objects.putAs(`owners/${owner.era}`, sealed)
  }

  async publish(link: PointLink): Promise<void> {
    const key = `points/${link.era}/${link.number}`
    const denial = await denialOf(this.objects.putAs(key, sealJson(link, this.objects.key)))
    if (denial !== undefined && (await this.read<PointLink>(key))?.name !== link.name) throw denial
    await this.touch(link)
  }

  /**
   * `head` is a hint: a replaced archivist may overwrite it with an older point, and a locked bucket keeps the old one.
   * Returns false in that case.
   */
  async touch(link: PointLink): Promise<boolean> {
    if (this.touchesToSkip-- > 0) return false
    const denial = await denialOf(this.objects.store.put(`points/${link.era}/head`, sealJson(link, this.objects.key)))
    if (denial === undefined) return true
    if ((await this.hintOf(link.era)) === undefined) throw denial
    this.touchesToSkip = skippedTouches
    return false
  }

  hintOf(era: number): Promise<PointLink | undefined> {
    return this.read(`points/${era}/head`)
  }

  /** The hint may be weeks old, so the search takes ever larger steps, and begins where the last one has ended. */
  async newestOf(era: number): Promise<PointLink | undefined> {
    const linkAt = (number: number): Promise<PointLink | undefined> => this.read(`points/${era}/${number}`)
    const hint = await this.hintOf(era)
    const known = this.lastFound > (hint?.number ?? -1) ? await linkAt(this.lastFound) : undefined
    let newest = known ?? hint ?? (await this.lastListed(era))
    if (newest === undefined) return undefined
    for (let [step, above] = [1, Infinity]; above - newest.number > 1; step *= 2) {
      const number: number = Math.min(newest.number + step, Math.floor((newest.number + above) / 2))
      const link = await linkAt(number)
      if (link === undefined) above = number
      else newest = link
    }
    this.lastFound = newest.number
    return newest
  }

  /** Only an archive that has lost its hint needs a listing. */
  private async lastListed(era: number): Promise<PointLink | undefined> {
    let last = -1
    for await (const key of this.objects.store.list(`points/${era}/`))
      if (/\/\d+$/.test(key)) last = Math.max(last, numberOf(key))
    return last < 0 ? undefined : this.read(`points/${era}/${last}`)
  }

  /** Resolves with undefined if the store has no points. */
  async newest(): Promise<PointLink | undefined> {
    const owner = await this.owner()
    for (let era = owner?.era ?? -1; era >= 0; era--) {
      const newest = await this.newestOf(era)
      // A round that ran while the store was emptied may have left a link of the lost archive.
      if (newest !== undefined && newest.number >= (owner?.firstNumber ?? 0)) return newest
    }
    return undefined
  }

  async requireNewest(setting = 'the URL'): Promise<PointLink> {
    const newest = await this.newest()
    if (newest !== undefined) return newest
    throw refusal(
      `${this.url} holds no points, or does not exist`,
      `Check ${setting}: it must be the archiveUrl of the cluster that wrote them`,
    )
  }

  /** For a restore: in an incomplete copy of an archive, the search ends early, at a link that is missing. */
  async requireLast(): Promise<PointLink> {
    const newest = await this.requireNewest()
    const probes = gapProbes.map((step) => this.read<PointLink>(`points/${newest.era}/${newest.number + step}`))
    const later = (await Promise.all(probes)).findLast((link) => link !== undefined)
    if (later === undefined) return newest
    this.lastFound = later.number
    return this.requireLast()
  }

  /** Returns the newest point that can be read, and the damage in those after it. */
  async readable(newest: PointLink): Promise<{ readonly catalog: StoredCatalog; readonly damage?: StreamBusError }> {
    try {
      return { catalog: await this.catalog(newest.name) }
    } catch (thrown) {
      const damage = StreamBusError.from(thrown)
      let [name, number] = [newest.name, newest.number]
      for (let attempt = 0; attempt < maxDamagedPoints && damage.name === 'ARCHIVE_DAMAGED'; attempt++) {
        const catalog = await this.objects
          .catalog(name, undefined, (read) => (number = numberOf(read)))
          .catch((error: unknown) => {
            if (StreamBusError.from(error).name !== damage.name) throw error
          })
        if (catalog) return { catalog, damage }
        if (number <= newest.horizon) break
        name = (await this.link(newest, number - 1)).name
      }
      throw thrown
    }
  }

  /** `newest` is any later point. */
  async link({ eras }: PointHead, number: number): Promise<PointLink> {
    const era = eras.findLastIndex((first) => first <= number)
    const key = `points/${era}/${number}`
    const link = (await this.read<PointLink>(key)) ?? (await this.hintOf(era))
    if (link?.number === number) return link
    throw new StreamBusError('ARCHIVE_DAMAGED', `${this.url} lacks ${key}`)
  }

  /** Returns the last point from `low` to `high` that isn't later than `timeMs`, or `low`. It is often near `low`. */
  async lastUntil(newest: PointHead, timeMs: number, low: number, high: number): Promise<number> {
    for (let [found, above, step] = [low, high + 1, 1]; ; step *= 2) {
      if (above - found <= 1) return found
      const next = Math.min(found + step, Math.floor((found + above) / 2))
      if ((await this.link(newest, next)).timeMs <= timeMs) found = next
      else above = next
    }
  }

  /** Finds a kept point. By time or by default, it is a whole one unless `isRough`. */
  async choose(newest: PointHead, choice: PointChoice | undefined, isRough = false): Promise<PointLink> {
    if (choice !== undefined && !('timeMs' in choice)) return this.link(newest, this.keptNumberOf(newest, choice))
    if (choice !== undefined && choice.timeMs < newest.oldestMs) {
      const what = `the oldest point is from ${timeText(newest.oldestMs)}, which is after ${timeText(choice.timeMs)}`
      throw refusal(what, `Choose a later time; ${this.listCommand} shows the points`)
    }
    const number = choice ? await this.lastUntil(newest, choice.timeMs, newest.horizon, newest.number) : newest.number
    const link = await this.link(newest, number)
    if (isRough || link.isWhole) return link
    if (isKept(newest, link.lastWhole)) return this.link(newest, link.lastWhole)
    const what = `no whole point is kept up to ${timeText(link.timeMs)}`
    throw refusal(what, 'Choose another time. If a restore may lack records and split transactions, add --rough')
  }

  private async read<Value>(key: string): Promise<Value | undefined> {
    const bytes = await this.objects.store.get(key)
    return bytes && (JSON.parse(unseal(bytes, this.objects.key, `${key} in ${this.url}`).toString()) as Value)
  }

  private keptNumberOf(newest: PointHead, choice: { readonly number: number } | { readonly name: string }): number {
    const isNamed = 'name' in choice
    const number = isNamed ? (Object.hasOwn(newest.pins, choice.name) ? newest.pins[choice.name]! : -1) : choice.number
    if (isKept(newest, number)) return number
    const what = isNamed
      ? `no point is named ${choice.name}; the archive has ${listText(Object.keys(newest.pins)) || 'no names'}`
      : `point ${number} is not kept; the archive has ${newest.horizon} to ${newest.number}`
    throw refusal(what, `Choose one that ${this.listCommand} shows`)
  }
}
