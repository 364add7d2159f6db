/**
 * Mistakes in replication that the histories of sets must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, which it puts back afterwards.
 */
import { ProducerState } from '#core/storage/log/producer-state.js'
import { RaftInstance } from '#core/cluster/metadata/raft/raft-instance.js'
import type { RaftConfig } from '#core/cluster/metadata/raft/raft-types.js'
import type { Completion } from '#core/storage/replica/completions.js'
import { Replica } from '#core/storage/replica/replica.js'
import { FollowerCatchUp } from '#core/cluster/replica-set/follower-catch-up.js'
import { partitionsOf } from '#core/cluster/replica-set/entry-body.js'
import { Leadership } from '#core/cluster/replica-set/leadership.js'
import type { PullRequest, RaftEnvelope } from '#core/cluster/replica-set/peer-message.js'
import { readRaftMessage } from '#core/cluster/replica-set/raft-message.js'
import { RaftRound } from '#core/cluster/replica-set/raft-round.js'
import { ReplicaSet } from '#core/cluster/replica-set/replica-set.js'
import { type PlacedEntry, SetLog } from '#core/cluster/replica-set/set-log.js'
import { SetNode } from '#core/cluster/replica-set/set-node.js'
import type { SetPoint } from '#core/cluster/replica-set/set-point.js'
import type { SetEntry, SetRecord } from '#core/cluster/replica-set/set-record.js'
import { SetReplay } from '#core/cluster/replica-set/set-replay.js'
import { Partition } from '#workers/shard/partition.js'
import { ColdPulls } from '#workers/shard/sets/cold-pulls.js'
import { PartitionMoves } from '#workers/shard/sets/partition-moves.js'
import { Settler } from '#workers/shard/settler.js'
import { SetPartitions } from '#workers/shard/sets/set-partitions.js'
import { patch, patchGetter } from '../canaries.js'
import { seedsToTry } from '../canary-seeds.js'
import { runSetHistory } from './set-history.js'
import type { SetBroker } from './set-broker.js'
import { SetOperator } from './set-operator.js'

export interface SetCanary {
  readonly name: string
  /** Puts the mistake in; returns what takes it out. */
  readonly apply: () => () => void
}

/** Replaces a method. The replacement gets the object, the real method bound to it, and the arguments. */
export function around<Self extends object>(
  { prototype }: { prototype: Self },
  name: string,
  replacement: (self: Self, real: (...args: unknown[]) => unknown, ...args: never[]) => unknown,
): SetCanary['apply'] {
  return () =>
    patch(prototype, name, (real) => {
      return function (this: Self, ...args: never[]) {
        return replacement(this, (...given) => Reflect.apply(real, this, given), ...args)
      }
    })
}

function pointsWith(wrong: Partial<SetPoint>): SetCanary['apply'] {
  return around(SetLog, 'pointAt', (_log, real, target) => ({ ...(real(target) as SetPoint), ...wrong }))
}

const mistakes: Readonly<Record<string, SetCanary['apply']>> = {
  'answers-before-the-write': around(ReplicaSet, 'beforeWrite', (set, real, nowMs) => {
    real(nowMs)
    for (const message of set['round']?.takeAnswers() ?? []) set['node'].send(message)
  }),
  'joined-entries-answered-before-the-sync': around(ReplicaSet, 'beforeWrite', (set, real, nowMs) => {
    const isJoined = set['inbox'].some(({ content }) => content.kind === 'raft' && content.bodies.length > 1)
    real(nowMs)
    if (isJoined) for (const message of set['round']?.takeAnswers() ?? []) set['node'].send(message)
  }),
  'body-of-an-old-term': around(SetNode, 'bodyOf', (node, real, entry: SetEntry) => {
    return node['log']['tail'].find(({ index }) => index === entry.index)?.body ?? real(entry)
  }),
  'applies-before-agreed': () =>
    patchGetter(RaftRound.prototype, 'agreedIndex', function (this: RaftRound) {
      return this['log'].lastIndex
    }),
  'leader-answers-alone': around(Leadership, 'written', (leadership) =>
    leadership['proposals'].at(-1)?.completions.complete(),
  ),
  'waiter-answered-by-another-term': around(Leadership, 'end', (leadership, real, code) => {
    for (const { completions } of leadership['proposals']) completions.complete()
    real(code)
  }),
  'head-passes-unagreed': pointsWith({ entries: [] }),
  'votes-only-in-the-journal': pointsWith({ vote: 0 }),
  'applies-behind-the-settler': around(SetLog, 'isInPlace', (log, _real, { position }: PlacedEntry) => {
    return position >= log['journal'].floorPosition && position <= log['journal'].committedPosition
  }),
  'leads-before-its-own-entry': around(ReplicaSet, 'afterWrite', (set, real, nowMs) => {
    real(nowMs)
    if (set.leadingTerm > 0 && set['leadership'] === undefined) set['lead']()
  }),
  'applies-twice': around(Replica, 'agree', (replica, real, batch) => real(batch, replica.highWatermark)),
  'old-image-skips-records': around(SetPartitions, 'canApply', () => true),
  'bodies-are-believed': around(SetNode, 'unpack', (node, _real, { bytes, bodies }: RaftEnvelope) => {
    const facts = readRaftMessage(bytes)!
    for (const [at, { index, term }] of facts.entries.entries()) node['bodies'].add(index, term, bodies[at]!)
    return facts
  }),
  'snapshot-before-all-is-pulled': () => patchGetter(FollowerCatchUp.prototype, 'isComplete', () => true),
  'read-ahead-answers-another-request': around(ColdPulls, 'deliverRead', (pulls, real, nowMs) => {
    const [pull] = pulls['waiting'].values()
    if (pull && pulls['read']) Object.assign(pulls['read'], { bounds: pull.bounds })
    real(nowMs)
  }),
  'snapshot-lacks-a-partition': around(
    SetPartitions,
    'answerPull',
    (_partitions, real, request: PullRequest, index) => {
      return real({ ...request, bounds: request.bounds.slice(1) }, index)
    },
  ),
  'closed-partition-takes-writes': around(Partition, 'restrict', (_partition, real, access: string) => {
    real(access === 'closed' ? 'open' : access)
  }),
  'move-ends-before-it-is-settled': around(PartitionMoves, 'afterWrite', (moves, real, nowMs) => {
    for (const one of moves['moving'].values()) if (moves['hasAll'](one)) one.settledAt = 0
    real(nowMs)
  }),
  'snapshot-lacks-the-new-member': around(SetNode, 'endRound', (node, real) => {
    node['hasNewMembers'] = false
    real()
  }),
  'proposes-after-a-lost-election': around(ReplicaSet, 'propose', (set, real, isTickDue, nowMs) => {
    for (const message of set['inbox'].splice(0)) set['take'](message, nowMs)
    real(isTickDue, nowMs)
  }),
  'lost-snapshot-is-not-reported': around(SetNode, 'tick', (node, real) => {
    node['snapshotTicks'].clear()
    real()
  }),
}

/** Histories seldom meet these. Each has a test in test/unit/replica-set that brings about what it needs. */
const rareMistakes = {
  'carried-entry-replaces': around(SetReplay, 'replay', (_replay, real, record: SetRecord) => {
    real(record.kind === 'carried' ? { ...record, kind: 'entry' } : record)
  }),
  'second-recovery-replays-again': around(SetReplay, 'finish', (replay, real) => {
    const point = real() as SetPoint
    return { ...point, base: { ...point.base, serial: replay['start'].base.serial } }
  }),
  'leader-keeps-its-log-end': around(Replica, 'takeBack', (replica) => void (replica['ahead'] = undefined)),
  'leader-keeps-its-sequences': around(Replica, 'takeBack', (replica, real) => {
    for (const producerId of replica['ahead']!.ids) replica.producers.copyProducer(producerId, replica['ahead']!)
    real()
  }),
  'gaps-forget-producers': () => patchGetter(ProducerState.prototype, 'ids', () => []),
  'snapshot-ignores-old-image': around(SetPartitions, 'answerPull', (_self, real, request: PullRequest, index) => {
    return real({ ...request, imageVersion: Number.POSITIVE_INFINITY }, index)
  }),
  'replaced-leader-answers-alone': around(
    Partition,
    'awaitAgreement',
    (partition, real, completion: Completion, requestId, offset) => {
      if (partition.isAgreed(partition.logEndOffset)) completion.agreed(requestId, partition.replica, offset)
      else real(completion, requestId, offset)
    },
  ),
  'raft-id-is-used-again': around(SetOperator, 'replaceDisk', (_operator, _real, broker: SetBroker) => {
    const { holder } = broker
    broker.replaceDisk()
    broker.holder = holder
  }),
  'agreed-changes-are-forgotten': around(RaftInstance, 'createNode', (_raft, real, config: RaftConfig) => {
    return real({ ...config, hardState: { ...config.hardState, commit: config.applied } })
  }),
  'ends-of-a-lagging-member': around(SetPartitions, 'answerPull', (_partitions, real, request) =>
    real(request, 2 ** 40),
  ),
  'deleted-copy-keeps-its-point': around(Settler, 'giveUp', () => undefined),
  'placement-is-not-awaited': around(SetPartitions, 'canApply', (_partitions, real, body) => {
    return partitionsOf(body).length === 0 || real(body)
  }),
  'replaced-leader-refuses': around(Partition, 'refuseSequence', (_partition, _real, code) => code),
}
export type RareMistake = keyof typeof rareMistakes

export function withRareMistake<Result>(name: RareMistake, body: () => Result): Result {
  const takeOut = rareMistakes[name]()
  try {
    return body()
  } finally {
    takeOut()
  }
}

export const setCanaries: readonly SetCanary[] = Object.entries(mistakes).map(([name, apply]) => ({ name, apply }))

/** What the first failing history says; undefined: none fails. */
export function findSetCanary(
  canary: SetCanary,
  firstSeed: number,
  seedCount: number,
  runHistory: (seed: number) => unknown = runSetHistory,
): string | undefined {
  const takeOut = canary.apply()
  try {
    for (const seed of seedsToTry(canary.name, firstSeed, seedCount)) runHistory(seed)
    return undefined
  } catch (error) {
    return (error as Error).message.split('\n')[0]
  } finally {
    takeOut()
  }
}
