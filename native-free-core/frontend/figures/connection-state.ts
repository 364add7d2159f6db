/**
 * A connection's state and why it is slow, as far as a broker can tell.
 * Runs on: front-end threads. Touches: nothing.
 */
import { totalText } from '#core/client/record-total.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { sizeText, spanText } from '#core/base/text/quantities.js'
import type { ConnectionTraffic } from '../connections/connection-traffic.js'
import type { Principal } from '../auth/principal.js'
import type { MemberLag } from '../groups/group-lags.js'
import type { Subscription } from '../reads/subscriptions.js'
import type { Watched } from './attachments.js'
import type { Protocol } from './connection-name.js'

/** What lists need to know about a connection of any protocol. */
export interface ListedConnection {
  readonly connectionId: number
  /** Absent for WebSocket. */
  readonly protocol?: Protocol
  /** For HTTP, the method and the path. For Kafka, the API of its last request. */
  readonly lastRequest?: string
  readonly principal: Principal
  readonly remoteAddress: string
  readonly clientName: string
  /** Only WebSocket connections have it. */
  readonly isJson?: boolean
  /** By a monotonic clock. */
  readonly openedMs: number
  readonly traffic: ConnectionTraffic
  readonly subscriptions: ReadonlyMap<number, SeenSubscription>
  /** Bytes that the client has not read from its socket yet, or -1 if unknown. */
  readonly unsentBytes: number
  /** The socket takes no more until the client has read some. */
  readonly isFull: boolean
  /** What waits in its data socket, while that is full. */
  readonly stuckBytes?: number | undefined
  /** Whether requests are waiting for the broker to get to them. */
  readonly hasWaitingRequests: boolean
  readonly isAboveQuota?: boolean
}

/** A WebSocket connection, which admins can watch and close. */
export interface SeenConnection extends ListedConnection, Watched {
  readonly isJson: boolean
  /** Sends the error to the client, and closes the connection. */
  fail(error: StreamBusError): void
}

export type SeenSubscription = Pick<
  Subscription,
  | 'id'
  | 'partitionId'
  | 'nextOffset'
  | 'state'
  | 'creditBytes'
  | 'maxCreditBytes'
  | 'isAutomatic'
  | 'blockedMs'
  | 'lateMs'
>

/** What is known about partitions. -1 means unknown. */
export interface PartitionEnds {
  highWatermarkOf(partitionId: number): number
  /** Records written to it per second. */
  rateOf(partitionId: number): number
}

export interface ConnectionState {
  readonly state: 'keeps up' | 'no credit' | 'network' | 'own pace' | 'waits' | 'behind'
  /** A sentence without its full stop; empty if it keeps up. */
  readonly why: string
  /** The lag of the subscription that is furthest behind, or of the group member. -1 if unknown. */
  readonly behindRecords: number
  readonly behindMs: number
  /** -1 if no subscription counts credit. */
  readonly creditShare: number
}

/** A connection that catches up within this time is not slow. */
export const patienceMs = 1000

export function behindOf(subscription: SeenSubscription, ends: PartitionEnds): number {
  // A subscription at the tail has every record, even though the figures are slightly older.
  if (subscription.state === 'tail') return 0
  const highWatermark = ends.highWatermarkOf(subscription.partitionId)
  return highWatermark < 0 ? -1 : Math.max(0, highWatermark - subscription.nextOffset)
}

/**
 * `lag` is that of the connection's group member if it is behind with its records, which it may have received long ago.
 */
export function stateOf(
  connection: ListedConnection,
  ends: PartitionEnds,
  nowMs: number,
  lag?: MemberLag,
): ConnectionState {
  let [behindRecords, behindMs, creditShare] = [connection.subscriptions.size === 0 ? 0 : -1, 0, 1]
  let [noCreditMs, noCreditCount, lateMs] = [0, 0, 0]
  let isCounted = false
  for (const subscription of connection.subscriptions.values()) {
    const behind = behindOf(subscription, ends)
    behindRecords = Math.max(behindRecords, behind)
    if (!subscription.isAutomatic) {
      isCounted = true
      const share = subscription.creditBytes / subscription.maxCreditBytes
      creditShare = Math.min(creditShare, Math.max(0, share))
    }
    if (behind <= 0) continue
    const isBlocked = subscription.state === 'blocked'
    if (isBlocked && subscription.creditBytes <= 0 && nowMs - subscription.blockedMs > patienceMs) {
      noCreditMs = Math.max(noCreditMs, nowMs - subscription.blockedMs)
      noCreditCount++
    }
    const thisLateMs = subscription.lateMs < 0 ? 0 : nowMs - subscription.lateMs
    lateMs = Math.max(lateMs, thisLateMs)
    const rate = ends.rateOf(subscription.partitionId)
    behindMs = Math.max(behindMs, rate > 0 ? (behind / rate) * 1000 : thisLateMs)
  }
  const figures = {
    behindRecords: lag?.lagRecords ?? behindRecords,
    behindMs: lag?.lagMs ?? (behindRecords < 0 ? -1 : Math.round(behindMs)),
    creditShare: isCounted ? creditShare : -1,
  }
  return { ...figures, ...reasonOf(connection, noCreditMs, noCreditCount, lateMs, lag) }
}

function reasonOf(
  { isFull, stuckBytes, unsentBytes, hasWaitingRequests, isAboveQuota, subscriptions }: ListedConnection,
  noCreditMs: number,
  noCreditCount: number,
  lateMs: number,
  lag: MemberLag | undefined,
): Pick<ConnectionState, 'state' | 'why'> {
  if (isFull || stuckBytes !== undefined) {
    const what = unsentBytes < 0 ? 'Its socket is full' : `${sizeText(stuckBytes ?? unsentBytes)} wait in its socket`
    const why = `${what}: the network is slow, or the client doesn't read`
    return { state: 'network', why }
  }
  if (noCreditCount > 0) {
    const since = `no credit for ${spanText(noCreditMs)}`
    const isAll = noCreditCount === subscriptions.size
    const why = isAll
      ? `It has granted ${since}: its program is busy, or has stopped reading`
      : `${noCreditCount} of its ${subscriptions.size} subscriptions got ${since}: paused, or the program is busy`
    return { state: 'no credit', why }
  }
  if (isAboveQuota === true) return { state: 'waits', why: 'Its requests wait because it is above a quota' }
  if (hasWaitingRequests) return { state: 'waits', why: 'Its requests wait for their turn: the broker is busy' }
  if (lag !== undefined) {
    const count = totalText({ records: lag.lagRecords, isExact: lag.isExact })
    return { state: 'behind', why: `Its program still has to finish ${count} of group ${aliasOf(lag.group)}` }
  }
  if (lateMs > patienceMs) return { state: 'own pace', why: 'It reads older records, as fast as it asks for them' }
  return { state: 'keeps up', why: '' }
}
