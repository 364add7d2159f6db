/**
 * The registry's rows in memory, and their indexes. Rows may arrive in any order.
 * Runs on: main. Touches: nothing.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { guidOf, type SchemaKey } from '#core/wire/schemas/framing.js'
import {
  type Reference,
  type RegistryChange,
  type RegistryRow,
  rowKeyOf,
  type SchemaRow,
  type Settings,
  type VersionRow,
} from '#core/wire/schemas/registry-rows.js'
import { addTo } from '../shards/add-to.js'

type Place = Pick<Reference, 'subject' | 'version'>

class Index<Key, Row> extends Map<Key, Set<Row>> {
  update(key: Key, row: Row, isPresent: boolean): void {
    const rows = this.get(key) ?? new Set<Row>()
    if (isPresent) this.set(key, rows.add(row))
    else if (rows.delete(row) && rows.size === 0) this.delete(key)
  }

  of(key: Key): Row[] {
    return [...(this.get(key) ?? [])]
  }
}

export class RegistryState {
  readonly rows = new Map<string, RegistryRow>()
  readonly bytesByUser = new Map<string, number>()
  sizeBytes = 0
  private readonly bySubject = new Index<string, VersionRow>()
  private readonly byId = new Index<number, VersionRow>()
  /** By id, GUID and fingerprint. The GUID that we would derive counts too, because an import may have replaced it. */
  private readonly schemas = new Index<SchemaKey, SchemaRow>()
  private readonly referrers = new Index<string, SchemaRow>()

  apply(change: RegistryChange): void {
    for (const key of change.delete ?? []) this.set(key, undefined)
    for (const row of change.put ?? []) this.set(rowKeyOf(row), row)
  }

  get nextId(): number {
    const row = this.rows.get('counter')
    return row?.kind === 'counter' ? row.nextId : 1
  }

  subjects(): string[] {
    return [...this.bySubject.keys()].sort()
  }

  /** Finds it by its id, GUID or fingerprint. */
  schema(key: SchemaKey): SchemaRow | undefined {
    return this.schemas.get(key)?.values().next().value
  }

  /** Oldest first, with the deleted ones. */
  allVersions(subject: string): VersionRow[] {
    return this.bySubject.of(subject).sort((a, b) => a.version - b.version)
  }

  liveVersions(subject: string): VersionRow[] {
    return this.allVersions(subject).filter(isLive)
  }

  version(place: Place): VersionRow | undefined {
    const row = this.rows.get(placeKey(place))
    return row?.kind === 'version' ? row : undefined
  }

  /** Returns the versions that have the schema. An import can bring one schema under several ids. */
  usesOf(key: SchemaKey): VersionRow[] {
    return this.schemas.of(key).flatMap(({ id }) => this.byId.of(id))
  }

  referrersOf(place: Place): SchemaRow[] {
    return this.referrers.of(placeKey(place))
  }

  ownSettings(subject: string): Settings {
    const row = this.rows.get(`settings ${subject}`)
    return row?.kind === 'settings' ? row : {}
  }

  settingsOf(subject: string): Settings {
    const general = this.ownSettings('')
    const forced = general.mode === 'READONLY_OVERRIDE' ? { mode: general.mode } : {}
    return { compatibilityLevel: 'BACKWARD', mode: 'READWRITE', ...general, ...this.ownSettings(subject), ...forced }
  }

  private set(key: string, row: RegistryRow | undefined): void {
    const old = this.rows.get(key)
    if (old !== undefined) this.index(old, false)
    if (row === undefined) return void this.rows.delete(key)
    this.rows.set(key, row)
    this.index(row, true)
  }

  private index(row: RegistryRow, isPresent: boolean): void {
    const sizeBytes = isPresent ? rowBytesOf(row) : -rowBytesOf(row)
    this.sizeBytes += sizeBytes
    addTo(this.bytesByUser, row.by ?? '', sizeBytes)
    if (row.kind === 'version') {
      this.bySubject.update(row.subject, row, isPresent)
      this.byId.update(row.id, row, isPresent)
    } else if (row.kind === 'schema') {
      for (const key of new Set([row.id, row.guid, guidOf(row.fingerprint), row.fingerprint]))
        this.schemas.update(key, row, isPresent)
      for (const reference of row.references) this.referrers.update(placeKey(reference), row, isPresent)
    }
  }
}

export function isLive({ isDeleted }: VersionRow): boolean {
  return isDeleted !== true
}

export function rowBytesOf(row: RegistryRow): number {
  return JSON.stringify(row).length + schemaLimits.rowBytes
}

function placeKey({ subject, version }: Place): string {
  return rowKeyOf({ kind: 'version', subject, version, id: 0 })
}
