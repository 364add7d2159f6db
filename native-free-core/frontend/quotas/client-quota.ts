/**
 * The rates that apply to one connection or HTTP request. It follows changes of the rows, the user and the client id.
 * Runs on: front-end threads. Touches: buckets, the client's account.
 */
import { anonymous, nobody, type Principal } from '../auth/principal.js'
import type { Account } from '../fair/account.js'
import { Allowance } from './allowance.js'
import type { RateKey } from './quota-rules.js'
import type { Quotas } from './quotas.js'

/** All work needs time. Writes and reads of records also need bytes. */
export type WorkKind = 'produce' | 'consume' | 'other'

export interface QuotaClient {
  readonly principal: Principal
  readonly clientId: string
  account: Account
}

/** A read takes about this much of its quota, so that records flow evenly. */
const pieceMs = 100
const minPieceBytes = 1024

export class ClientQuota {
  protected readonly quotas: Quotas
  private readonly client: QuotaClient
  private allowances: Partial<Record<RateKey, Allowance>> = {}
  private epoch = -1
  private principal = nobody
  private clientId = ''
  private account: Account | undefined

  constructor(quotas: Quotas, client: QuotaClient) {
    this.quotas = quotas
    this.client = client
  }

  get rates(): Readonly<Partial<Record<RateKey, Allowance>>> {
    const { quotas, client } = this
    quotas.refresh()
    const isSame = client.principal === this.principal && client.clientId === this.clientId
    if (!isSame || quotas.epoch !== this.epoch || client.account !== this.account) this.resolve()
    return this.allowances
  }

  /** Whether the client repeats a refused change of topics by itself. Others are kept waiting instead. */
  get retriesMutations(): boolean {
    return false
  }

  /** How much one read should return. A larger batch is still returned whole. */
  get pieceBytes(): number {
    const perMs = this.rates.consumer_byte_rate?.bucket.perMs ?? Number.POSITIVE_INFINITY
    return Math.max(minPieceBytes, Math.floor(pieceMs * perMs))
  }

  /** Returns the rate that such work must wait for, or undefined. */
  obstacleTo(kind: WorkKind): Allowance | undefined {
    const bytes = this.bytesOf(kind)
    if (bytes?.isOpen === false) return bytes
    const time = this.allowances.request_percentage
    return time?.isOpen === false ? time : undefined
  }

  spend(kind: WorkKind, sizeBytes: number): void {
    this.bytesOf(kind)?.spend(sizeBytes)
  }

  close(): void {
    for (const allowance of Object.values(this.allowances)) allowance.close()
  }

  protected bytesOf(kind: WorkKind): Allowance | undefined {
    const { rates } = this
    return kind === 'produce' ? rates.producer_byte_rate : kind === 'consume' ? rates.consumer_byte_rate : undefined
  }

  private resolve(): void {
    const { quotas, client, allowances: before } = this
    const { principal, clientId, account } = client
    this.allowances = {}
    for (const bucket of principal === nobody ? [] : quotas.bucketsOf(principal.name, clientId)) {
      const { key } = bucket
      // An admin must be able to correct a wrong quota, and that takes time but no records.
      if (key === 'request_percentage' && principal.isAdmin && principal !== anonymous) continue
      this.allowances[key] = before[key]?.bucket === bucket ? before[key] : new Allowance(bucket, account.meter)
    }
    for (const old of Object.values(before)) {
      if (this.allowances[old.bucket.key] === old) continue
      old.close()
      quotas.loop.nextTurn(() => old.resume())
    }
    if (this.allowances.request_percentage !== undefined && account.timeLimit === undefined) {
      client.account = account.limitedBy({ spend: (tookMs) => this.allowances.request_percentage?.spend(tookMs) })
    }
    this.epoch = quotas.epoch
    this.principal = principal
    this.clientId = clientId
    this.account = client.account
  }
}
