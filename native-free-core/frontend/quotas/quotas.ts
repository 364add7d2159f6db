/**
 * A front end's buckets, kept in step with the rows of quotas and with the broker's other front ends.
 * Runs on: front-end threads, one for each. Touches: the accounts' weights.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { kafkaQuotaKeys, type QuotaKey, quotaKeyOf, type QuotaRow } from '#core/cluster/metadata/rows.js'
import type { EventLoop } from '../event-loop.js'
import type { Accounts } from '../fair/accounts.js'
import { Bucket, type BucketHost } from './bucket.js'
import { quotaLimits } from './quota-limits.js'
import { matchingRows, type QuotaTable, type RateKey } from './quota-rules.js'

/** What main and the Kafka workers send each other while there are quotas. */
export interface QuotaReport {
  readonly spent: readonly (readonly [id: string, key: RateKey, rowKey: string, amount: number])[]
  /** The open connections of each user. */
  readonly connections: ReadonlyMap<string, number>
}

const maxRememberedClients = 10_000
const expiryIntervalMs = 60_000

export class Quotas implements BucketHost {
  readonly loop: EventLoop
  /** Grows whenever the results of `bucketsOf` become invalid. */
  epoch = 0
  /** The memory of each user's waiting WebSocket requests. */
  private readonly heldBytes = new Map<string, number>()
  private readonly table: () => QuotaTable
  private readonly accounts: Accounts
  private readonly buckets = new Map<string, Bucket>()
  private readonly byClient = new Map<string, readonly Bucket[]>()
  private readonly byUser = new Map<string, readonly QuotaRow[]>()
  /** By source. */
  private readonly otherConnections = new Map<number, QuotaReport['connections']>()
  private version = 0
  private expiredMs = 0

  constructor(loop: EventLoop, table: () => QuotaTable, accounts: Accounts) {
    this.loop = loop
    this.table = table
    this.accounts = accounts
    accounts.weightOf = (user) => this.limitOf(user, 'share') ?? 1
  }

  get hasAny(): boolean {
    return this.table().size > 0
  }

  /** For the keys that depend on the user alone. */
  limitOf(user: string, key: Exclude<QuotaKey, RateKey>): number | undefined {
    if (!this.hasAny) return undefined
    this.refresh()
    const rows = this.byUser.get(user) ?? remember(this.byUser, user, matchingRows(this.table(), user, undefined))
    return rows.find(({ values }) => key in values)?.values[key]
  }

  /** Call `refresh` first. */
  bucketsOf(user: string, clientId: string): readonly Bucket[] {
    const client = `${user}\n${clientId}`
    const known = this.byClient.get(client)
    if (known !== undefined) return known
    const rows = matchingRows(this.table(), user, clientId)
    const buckets = kafkaQuotaKeys.flatMap((key) => {
      const row = rows.find(({ values }) => key in values)
      if (row === undefined) return []
      // A default gives each user or client id a bucket of its own.
      const rowKey = quotaKeyOf(row)
      const shared = `${key}${rowKey}${row.user === null ? user : ''}`
      const own = row.clientId === null ? `${shared}\n${clientId}` : shared
      return this.bucketAt(this.hasRoomFor(own) ? own : shared, key, rowKey) ?? []
    })
    return remember(this.byClient, client, buckets)
  }

  /** `ownCount` is the number of the user's connections to this thread. */
  connectionRefusal(user: string, ownCount: number): StreamBusError | undefined {
    const limit = this.limitOf(user, 'connections')
    const count = [...this.otherConnections.values()].reduce((sum, counts) => sum + (counts.get(user) ?? 0), ownCount)
    if (limit === undefined || count < limit) return undefined
    const what = `${user} has ${count} open connections to this broker; its quota allows ${limit}`
    const remedy = 'Close some, or ask an admin to raise it with `streambus quota set --connections`.'
    return new StreamBusError('TOO_MANY_CONNECTIONS', what, { remedy })
  }

  /** Counts the memory of waiting requests, and returns the user's total. */
  hold(user: string, changeBytes: number): number {
    const sizeBytes = (this.heldBytes.get(user) ?? 0) + changeBytes
    if (sizeBytes === 0) this.heldBytes.delete(user)
    else this.heldBytes.set(user, sizeBytes)
    return sizeBytes
  }

  refresh(): void {
    const table = this.table()
    if (table.version === this.version) return
    this.version = table.version
    this.invalidate()
    const before = [...this.buckets.values()]
    for (const [id, bucket] of this.buckets) {
      const value = table.get(bucket.rowKey)?.values[bucket.key]
      if (value === undefined) this.buckets.delete(id)
      else bucket.value = value
    }
    // Looking an account up renews its weight.
    for (const account of this.accounts.values()) this.accounts.named(account.name)
    this.loop.nextTurn(() => {
      for (const bucket of before) bucket.resumeAll()
    })
  }

  /** Call it once a second. */
  tick(): void {
    this.refresh()
    if (this.buckets.size === 0 || this.loop.nowMs() - this.expiredMs < expiryIntervalMs) return
    this.expiredMs = this.loop.nowMs()
    for (const [id, bucket] of this.buckets) if (bucket.isIdle) this.buckets.delete(id)
    this.invalidate()
  }

  takeReport(connections: QuotaReport['connections']): QuotaReport {
    const spent: QuotaReport['spent'][number][] = []
    for (const [id, bucket] of this.buckets) {
      if (bucket.unreported !== 0) spent.push([id, bucket.key, bucket.rowKey, bucket.unreported])
      bucket.unreported = 0
    }
    return { spent, connections }
  }

  /** `from` identifies the front end that sent the report. */
  receive({ spent, connections }: QuotaReport, from = 0): void {
    this.refresh()
    this.otherConnections.set(from, connections)
    for (const [id, key, rowKey, amount] of spent) {
      if (this.hasRoomFor(id)) this.bucketAt(id, key, rowKey)?.debit(amount, from)
    }
  }

  private invalidate(): void {
    this.epoch++
    this.byClient.clear()
    this.byUser.clear()
  }

  private hasRoomFor(id: string): boolean {
    return this.buckets.size < quotaLimits.buckets || this.buckets.has(id)
  }

  private bucketAt(id: string, key: RateKey, rowKey: string): Bucket | undefined {
    const value = this.table().get(rowKey)?.values[key]
    if (value !== undefined && !this.buckets.has(id)) this.buckets.set(id, new Bucket(this, key, rowKey, value))
    return this.buckets.get(id)
  }
}

function remember<Value>(cache: Map<string, Value>, key: string, value: Value): Value {
  if (cache.size >= maxRememberedClients) cache.clear()
  cache.set(key, value)
  return value
}
