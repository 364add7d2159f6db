/**
 * What the handlers of a coordinator's queues share.
 * Runs on: shard workers. Touches: types only.
 */
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { TopicView } from '../common/machine.js'
import type { SharedBudget } from '../common/shared-budget.js'
import type { Answered, ShareMessageName } from './messages.js'
import type { ShareGroup } from './share-group.js'

export interface ShareParts {
  readonly topics: TopicView
  readonly clock: { readonly nowMs: number; readonly steadyMs: number }
  /** Bytes of heap, which the queues of a shard share. */
  readonly budget: SharedBudget
  /** Returns the queue or its settings, and notes that this step concerns it. */
  find(id: string): ShareGroup | undefined
  /** The same for a queue that must exist. Throws GROUP_ID_NOT_FOUND. */
  named(id: string): ShareGroup
  /** Returns the queue, which `setFacts({ exists: true })` creates if it is new. Throws if it can't be created. */
  prepare(id: string, principal: string): ShareGroup
  /** Throws GROUP_MAX_SIZE_REACHED unless the queue may have these topics too. */
  checkSpace(group: ShareGroup, topics: readonly TopicImage[]): void
  /** Answers a request that has waited. */
  reply<Name extends ShareMessageName>(callId: number, name: Name, answer: Answered<Name>): void
  /** Adds a line to the broker's log. */
  note(line: string): void
}
