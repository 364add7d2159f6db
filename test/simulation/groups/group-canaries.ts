/**
 * Mistakes that the simulation of groups must find. Some are put into the product's classes for as long as a history
 * runs; others are made by the simulated host or members.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, and puts them back.
 */
import { EpochMembership } from '#core/coordinators/group/epoch-membership.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import type { GroupRecord } from '#core/coordinators/group/group-records.js'
import { type CoordinatorParts, MemberRequests } from '#core/coordinators/group/member-requests.js'
import { OffsetTable, type StoredOffset } from '#core/coordinators/group/offset-table.js'
import { PartitionMap } from '#core/coordinators/group/partition-map.js'
import { PendingRecords } from '#core/coordinators/group/pending-records.js'
import { patch } from '../canaries.js'
import { seedsToTry } from '../canary-seeds.js'
import { type Clients, runGroupHistory } from './group-history.js'
import { sessionTimeoutMs } from './sim-coordinator.js'

export interface GroupCanary {
  readonly name: string
  /** What it does wrong. */
  readonly about: string
  /** Puts the mistake into the product; returns what takes it out. Without it the host or the members make it. */
  readonly apply?: () => () => void
  /** Within so many seeds from 1 on it must be found. */
  readonly within: number
  readonly clients?: Clients
}

export type Method = (...args: unknown[]) => unknown

/** Leaves out the records that `isLost` names. */
export function losing(isLost: (record: GroupRecord) => boolean): () => () => void {
  return () =>
    patch(PendingRecords.prototype, 'put', (real) => {
      const put = real as Method
      return function (this: PendingRecords, record: GroupRecord): void {
        if (!isLost(record)) put.call(this, record)
      }
    })
}

export const groupCanaries: readonly GroupCanary[] = [
  { name: 'reply-before-agreed', about: 'answers are sent before a crash can no longer undo them', within: 60 },
  { name: 'log-start-too-early', about: 'a checkpoint ends before all of the state is written again', within: 60 },
  { name: 'commits-unfinished', about: 'members commit records that they have not finished', within: 5 },
  { name: 'hung-but-busy', about: 'heartbeats report progress of a program that hangs', within: 60 },
  {
    name: 'given-up-too-early',
    about: 'a partition counts as given up before its owner says so',
    apply: () =>
      patch(EpochMembership.prototype, 'reconcile', (real) => {
        const reconcile = real as Method
        return function (this: EpochMembership, member: unknown, _held: unknown, mayTake: unknown): void {
          reconcile.call(this, member, new PartitionMap(), mayTake)
        }
      }),
    within: 200,
  },
  {
    name: 'fenced-members-commit',
    about: 'commits are accepted from members that lost their place',
    apply: () => {
      const takeOut = [
        patch(EpochMembership.prototype, 'mayCommit', () => () => true),
        patch(MemberRequests.prototype, 'find', (real) => {
          const find = real as Method
          return function (this: MemberRequests, of: { readonly group: string }, request: unknown): unknown {
            const { store } = (this as unknown as { readonly parts: CoordinatorParts }).parts
            const group = store.get(of.group)
            const [member] = group?.membership.members.values() ?? []
            if ('offsets' in of && member !== undefined) return { group, member }
            return find.call(this, of, request)
          }
        }),
      ]
      return () => {
        for (const one of takeOut) one()
      }
    },
    within: 60,
  },
  {
    name: 'old-offsets-count',
    about: 'a new topic continues at the offsets of a deleted one with the same name',
    apply: () =>
      patch(
        OffsetTable.prototype,
        'get',
        () =>
          function (this: OffsetTable, topic: { readonly name: string }, partition: number): StoredOffset | undefined {
            return this.stored(topic.name, partition)
          },
      ),
    within: 60,
  },
  {
    name: 'topics-unnoticed',
    about: 'new partitions get no owner',
    apply: () => patch(GroupCoordinator.prototype, 'topicsChanged', () => () => undefined),
    within: 60,
  },
  {
    name: 'tombstones-left-out',
    about: 'members that are gone come back with the next start',
    apply: losing(({ kind, value }) => kind === 'member' && value === null),
    within: 20,
  },
  {
    name: 'assignments-left-out',
    about: 'the log does not say who gave up what',
    apply: losing(({ kind, value }) => kind === 'assignment' && value?.partitionsPendingRevocation.length === 0),
    within: 20,
  },
  {
    name: 'sessions-go-on-while-loading',
    about: 'members have no whole session after a start',
    apply: () =>
      patch(EpochMembership.prototype, 'restore', (real) => {
        const restore = real as Method
        return function (this: EpochMembership, ...args: unknown[]): void {
          restore.apply(this, args)
          for (const member of this.members.values()) {
            member.lastSeenMs -= sessionTimeoutMs
            this.watch(member)
          }
        }
      }),
    within: 60,
  },
]

/** Returns a seed that shows the mistake, or undefined if none does. */
export function withGroupCanary(canary: GroupCanary, firstSeed: number, seedCount: number): number | undefined {
  const takeOut = canary.apply?.()
  const mistake = canary.apply === undefined ? canary.name : ''
  try {
    for (const seed of seedsToTry(canary.name, firstSeed, seedCount)) {
      try {
        runGroupHistory(seed, mistake, canary.clients)
      } catch {
        return seed
      }
    }
    return undefined
  } finally {
    takeOut?.()
  }
}
