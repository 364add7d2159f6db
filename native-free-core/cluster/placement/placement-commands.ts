/**
 * The metadata commands for placement: operators' requests, and the steps that carry them out.
 * Runs on: the metadata worker; main creates them. Touches: nothing.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { isCount, listOf, objectOf, oneOf, type Shape } from '#core/base/text/json-shape.js'
import type { Home } from './partition-load.js'

export type SetStep =
  /** `refound` gives up all copies and starts again with an empty one. */
  | { readonly do: 'join' | 'prefer' | 'refound'; readonly setId: number; readonly brokerId: number }
  /** `recover` gives up all copies except this one. */
  | { readonly do: 'promote' | 'leave' | 'forget' | 'recover'; readonly setId: number; readonly raftId: number }
  /** A set without partitions loses its members, and is never used again. */
  | { readonly do: 'retire'; readonly setId: number }

export type PartitionStep =
  /** `restart` gives up the only copy and starts again with an empty one. */
  | { readonly do: 'move' | 'restart'; readonly partitionId: number; readonly to: Home }
  | { readonly do: 'close' | 'reopen' | 'cancel' | 'endReassignment'; readonly partitionId: number }
  | { readonly do: 'finish'; readonly partitionId: number; readonly leaderEpoch: number }

export type Step =
  | SetStep
  | PartitionStep
  | {
      readonly do: 'addSets'
      readonly slot: number
      readonly replicationFactor: number
      readonly downBrokers: readonly number[]
    }
  /** Creates the set that the partition's reassignment needs, unless it exists. */
  | { readonly do: 'addPinnedSet'; readonly partitionId: number }
  | { readonly do: 'endRebalance' }

/** Applies all the steps or none. Refused if the placement has changed since they were planned. */
export interface ChangePlacement {
  readonly type: 'changePlacement'
  readonly version: 1
  readonly placementVersion: number
  readonly steps: readonly Step[]
}

export interface Assignment {
  readonly partitionId: number
  /** The preferred leader comes first. An empty list cancels the partition's reassignment. */
  readonly brokerIds: readonly number[]
}

export type PlacementCommand =
  | ChangePlacement
  | { readonly type: 'assignPartitions'; readonly version: 1; readonly assignments: readonly Assignment[] }
  /** `partitions` are numbers within the topic. Without them, the command applies to all. */
  | {
      readonly type: 'unassignPartitions'
      readonly version: 1
      readonly topicId: Uuid
      readonly partitions?: readonly number[]
    }
  | { readonly type: 'drainBroker' | 'endDrain'; readonly version: 1; readonly brokerId: number }
  | { readonly type: 'rebalance'; readonly version: 1 }
  | { readonly type: 'wantCopies'; readonly version: 1; readonly topicId: Uuid; readonly replicationFactor: number }

/** The number of steps that fit into one command. */
export const maxSteps = 256

const isHome: Shape = (value) =>
  (objectOf({ setId: isCount })(value) || objectOf({ brokerId: isCount })(value)) &&
  Object.keys(value as object).length === 1

const stepShapes = [
  objectOf({ do: oneOf('join', 'prefer', 'refound'), setId: isCount, brokerId: isCount }),
  objectOf({ do: oneOf('promote', 'leave', 'forget', 'recover'), setId: isCount, raftId: isCount }),
  objectOf({ do: oneOf('retire'), setId: isCount }),
  objectOf({ do: oneOf('move', 'restart'), partitionId: isCount, to: isHome }),
  objectOf({ do: oneOf('close', 'reopen', 'cancel', 'endReassignment', 'addPinnedSet'), partitionId: isCount }),
  objectOf({ do: oneOf('finish'), partitionId: isCount, leaderEpoch: isCount }),
  objectOf({ do: oneOf('addSets'), slot: isCount, replicationFactor: isCount, downBrokers: listOf(isCount) }),
  objectOf({ do: oneOf('endRebalance') }),
]

export const areAssignments = listOf(objectOf({ partitionId: isCount, brokerIds: listOf(isCount) }))

export const areSteps = listOf((step) => stepShapes.some((shape) => shape(step)))
