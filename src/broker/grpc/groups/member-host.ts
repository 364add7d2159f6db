/**
 * What a group member on the broker needs of the call that it serves, or of the simulation.
 * Runs on: main. Touches: types only.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { BackoffOptions } from '#core/client/backoff.js'
import type { codecs, GroupPartition, JoinGroupRequest } from '#core/wire/protocol/codecs.generated.js'

export type MemberApi = 'JoinGroup' | 'SyncGroup' | 'GroupHeartbeat' | 'AdvanceOffsets' | 'CommitOffsets' | 'LeaveGroup'
export type RequestOf<Name extends MemberApi> = ReturnType<(typeof codecs)[Name]['request']['read']>
export type ResponseOf<Name extends MemberApi> = ReturnType<(typeof codecs)[Name]['response']['read']>
/** It is called once, and never before the method that took it has returned. */
export type Done<Result> = (outcome: Result | StreamBusError) => void

export interface MemberOptions {
  /** Its `memberId` is that of an earlier call, or empty. */
  readonly join: JoinGroupRequest
  /** The id to use if the member is new. An id never joins twice. */
  readonly newMemberId: string
  /** The same for all calls of a running program, even if it becomes a new member. */
  readonly program: string
  readonly finished: readonly (GroupPartition & { readonly nextOffset: number })[]
  readonly attempts: number
  readonly backoff: BackoffOptions
}

export interface Lease extends GroupPartition {
  readonly id: number
  readonly offset: number
  readonly attempt: number
  /** It only precedes a revoke. */
  readonly endsAtOnce: boolean
  /** Records below it are suspected of a crash. Each is delivered only when the one before is acknowledged. */
  readonly singlyUntil: number
  /** Later offsets that an earlier member has already finished. */
  readonly ahead: ReadonlySet<number>
}

export interface Failure extends GroupPartition {
  readonly offset: number
  readonly attempts: number
  readonly reason: string
}

export interface MemberHost {
  nowMs(): number
  /** In [0, 1). */
  random(): number
  ask<Name extends MemberApi>(name: Name, request: RequestOf<Name>, done: Done<ResponseOf<Name>>): void
  /** Whether this broker has heard of the partition. */
  knows(partition: GroupPartition): boolean
  /** Finds where to begin a partition without a committed offset. */
  findStart(partition: GroupPartition, done: Done<number>): void
  /** Undefined if there is no topic for dead letters. */
  readonly storeLetter: ((failure: Failure, done: Done<void>) => void) | undefined

  joined(memberId: string, heartbeatMs: number): void
  /** Reports all partitions that the member holds. */
  assigned(partitions: readonly GroupPartition[]): void
  /** Tells the client of a lease. */
  grant(lease: Lease): void
  /** Delivers the lease's records until the client ends it, or it is revoked. */
  read(lease: Lease): void
  revoke(leaseId: number): void
  /** Like `revoke`, but the member keeps the partition. */
  interrupt(leaseId: number): void
  stopped(failure: Failure): void
  warn(warning: StreamBusError): void
  /** Ends the call. */
  end(error?: StreamBusError): void
}
