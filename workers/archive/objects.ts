/**
 * The immutable objects of one store: chunks, packs, pages and points. Each is named after its hash, and checked
 * against it whenever it is read.
 * Runs on: the archive worker. Touches: the store.
 */
import {
  type BlobRef,
  bytesOf,
  type Catalog,
  numberOf,
  type PartitionEntry,
  type Row,
  type StoredCatalog,
  usesQueues,
} from '#core/archive/catalog.js'
import { Lease } from '#core/base/bytes/lease.js'
import type { ObjectStore, Urgency } from '#core/archive/object-store.js'
import { catalogOf, isBase, type PointDocument } from '#core/archive/point-format.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { archiveFormat, hashOf, type Pace, pacedHashOf, sealJson, sizeOf, unseal } from './blob-format.js'
import { denialOf } from './stores/store-rules.js'

/** A partition's chunks move into a page at this count, so that the catalog stays small however long its history. */
export const rowsPerPage = 256
const cachedPages = 32
const cachedPacks = 4

type ObjectRef = Partial<BlobRef> & { readonly name: string }
type Hasher = (bytes: Uint8Array) => Promise<string>

/** Keeps the results that were asked for last. A failure is not kept. */
class Recent<Value> {
  private readonly values = new Map<string, Promise<Value>>()

  get(key: string, capacity: number, load: () => Promise<Value>): Promise<Value> {
    const value = this.values.get(key) ?? load()
    this.values.delete(key)
    this.values.set(key, value)
    if (this.values.size > capacity) this.values.delete(this.values.keys().next().value!)
    value.catch(() => this.values.delete(key))
    return value
  }
}

export class Objects {
  readonly store: ObjectStore
  readonly key: Uint8Array | undefined
  /** Set it where most parts of each pack are read, to download the pack once. */
  readsWholePacks = false
  private readonly pages = new Recent<readonly Row[]>()
  private readonly packs = new Recent<Uint8Array | undefined>()

  constructor(store: ObjectStore, key: Uint8Array | undefined) {
    this.store = store
    this.key = key
  }

  /** Stores sealed bytes, and reads all of them back. */
  async put(number: number, sealed: readonly Uint8Array[], pace?: Pace): Promise<BlobRef> {
    const hash = pace === undefined ? hashOf(sealed) : await pacedHashOf(sealed, pace)
    const ref = { name: `objects/${number}-${hash}`, sizeBytes: sizeOf(sealed) }
    await this.putAs(ref.name, sealed, pace && 'backlog')
    return ref
  }

  async putAs(name: string, sealed: readonly Uint8Array[], urgency?: Urgency): Promise<void> {
    // A locked bucket refuses to replace an object, although an earlier attempt may have stored these very bytes.
    const denial = await denialOf(this.store.put(name, sealed, urgency))
    if (denial !== undefined) {
      const present = await this.store.get(name).catch(() => undefined)
      if (present !== undefined && consistsOf(present, sealed)) return
      throw denial
    }
    const lease = new Lease()
    const stored = await this.store.get(name, undefined, lease)
    if (stored !== undefined && consistsOf(stored, sealed)) return lease.end()
    const what = stored === undefined ? 'does not have it' : 'returns other bytes'
    throw new StreamBusError('ARCHIVE_UNAVAILABLE', `${this.store.url} acknowledged ${name}, but ${what}`, {
      remedy: 'Repair the store. It must return what was just written.',
    })
  }

  putJson(number: number, value: unknown): Promise<BlobRef> {
    return this.put(number, sealJson(value, this.key))
  }

  /** `document` describes `catalog`, wholly or by its changes. */
  putPoint(catalog: Catalog, document: PointDocument): Promise<BlobRef> {
    const format = usesQueues(catalog) ? archiveFormat : undefined
    return this.put(catalog.head.number, sealJson(document, this.key, format))
  }

  /** Returns the stored bytes. Throws ARCHIVE_DAMAGED if they are missing or have another hash. */
  async sealed({ name, position, sizeBytes, hash }: ObjectRef, hasher?: Hasher, lease?: Lease): Promise<Uint8Array> {
    const bytes = await (position === undefined
      ? this.store.get(name, undefined, lease)
      : this.part(name, position, sizeBytes!))
    if (bytes === undefined) throw new StreamBusError('ARCHIVE_DAMAGED', `${this.store.url} lacks ${name}`)
    const expected = hash ?? name.slice(name.lastIndexOf('-') + 1)
    if ((hasher === undefined ? hashOf([bytes]) : await hasher(bytes)) === expected) return bytes
    // The bytes may have been changed on their way.
    const again = await this.store.get(name, position === undefined ? undefined : { position, sizeBytes: sizeBytes! })
    if (again !== undefined && hashOf([again]) === expected) return again
    throw new StreamBusError('ARCHIVE_DAMAGED', `${name} in ${this.store.url} is damaged: its hash does not match`)
  }

  private async part(name: string, position: number, sizeBytes: number): Promise<Uint8Array | undefined> {
    if (!this.readsWholePacks) return this.store.get(name, { position, sizeBytes })
    const pack = await this.packs.get(name, cachedPacks, () => this.store.get(name))
    // Copy the part, because readers change its batches in place.
    return pack && Buffer.from(pack.subarray(position, position + sizeBytes))
  }

  async payload(ref: ObjectRef, hasher?: Hasher, lease?: Lease): Promise<Buffer> {
    return unseal(await this.sealed(ref, hasher, lease), this.key, `${ref.name} in ${this.store.url}`)
  }

  async json<Value>(name: string): Promise<Value> {
    return JSON.parse((await this.payload({ name })).toString()) as Value
  }

  page({ name }: Row): Promise<readonly Row[]> {
    return this.pages.get(name, cachedPages, () => this.json(name))
  }

  /** Yields the chunks that end above `offset`. `isWanted` may rule out chunks, and whole pages of them. */
  async *chunks(entry: PartitionEntry, offset: number, isWanted = (_row: Row) => true): AsyncGenerator<Row> {
    const fits = (row: Row): boolean => row.endOffset > offset && isWanted(row)
    for (const page of entry.pages) if (fits(page)) for (const row of await this.page(page)) if (fits(row)) yield row
    for (const row of entry.chunks) if (fits(row)) yield row
  }

  async allChunks(entry: PartitionEntry, offset = entry.start): Promise<Row[]> {
    const rows: Row[] = []
    for await (const row of this.chunks(entry, offset)) rows.push(row)
    return rows
  }

  /** Moves the entry's oldest chunks into pages. */
  async paged(entry: PartitionEntry, number: number): Promise<PartitionEntry> {
    let { pages, chunks } = entry
    for (; chunks.length >= rowsPerPage; chunks = chunks.slice(rowsPerPage)) {
      pages = [...pages, await this.putPage(number, chunks.slice(0, rowsPerPage))]
    }
    return pages === entry.pages ? entry : { ...entry, pages, chunks }
  }

  async putPage(number: number, rows: readonly Row[]): Promise<Row> {
    const { name } = await this.putJson(number, rows)
    const untimed = rows.flatMap(({ untimedMs }) => untimedMs ?? [])
    const markers = rows.flatMap(({ markerMs }) => markerMs ?? [])
    const counts = rows.flatMap(({ records }) => records ?? [])
    return {
      name,
      sizeBytes: bytesOf(rows),
      baseOffset: rows[0]!.baseOffset,
      endOffset: rows.at(-1)!.endOffset,
      maxTimeMs: Math.max(...rows.map((row) => row.maxTimeMs)),
      oldest: Math.min(...rows.map((row) => numberOf(row.name))),
      uploadedMs: rows.at(-1)!.uploadedMs,
      ...(rows[0]!.beginsEarly === true && { beginsEarly: true }),
      ...(rows.every((row) => row.isVerified) && { isVerified: true }),
      ...(markers.length > 0 && { markerMs: Math.max(...markers) }),
      ...(untimed.length > 0 && { untimedMs: Math.max(...untimed) }),
      ...(counts.length === rows.length && { records: counts.reduce((sum, count) => sum + count) }),
    }
  }

  /** Reads the points from `name` back to its base, or back to `known`. `onPoint` gets the name of each. */
  async catalog(name: string, known?: StoredCatalog, onPoint?: (name: string) => void): Promise<StoredCatalog> {
    const documents: PointDocument[] = []
    for (let next = name; next !== known?.name; next = documents.at(-1)!.head.parent) {
      onPoint?.(next)
      documents.push(await this.json<PointDocument>(next))
      if (isBase(documents.at(-1)!.head)) break
    }
    if (documents.length === 0) return known!
    return { ...documents.slice(0, -1).reduceRight(catalogOf, catalogOf(known, documents.at(-1)!)), name }
  }
}

function consistsOf(bytes: Uint8Array, parts: readonly Uint8Array[]): boolean {
  let at = 0
  const isNext = (part: Uint8Array): boolean => Buffer.compare(bytes.subarray(at, (at += part.length)), part) === 0
  return bytes.length === sizeOf(parts) && parts.every(isNext)
}
