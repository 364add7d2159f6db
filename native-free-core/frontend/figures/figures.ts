/**
 * What a front end knows about its broker for people to look at: the console asks for it.
 * Runs on: front-end threads. Touches: types only.
 */
import type { ClusterEvents } from '#core/cluster/status/cluster-events.js'
import type { Attachments } from './attachments.js'
import type { ConnectionList } from './connection-list.js'
import type { History } from './history.js'
import type { OtherBrokers } from './other-brokers.js'
import type { Searches } from './searches.js'
import type { TopicFigures } from './topic-figures.js'
import type { TopicList } from './topic-list.js'
import type { Totals } from './totals.js'

export interface Figures {
  readonly searches: Searches
  /** Of the copies on this broker. */
  readonly topics: TopicFigures
  /** Of the whole cluster. */
  readonly totals: Totals
  readonly topicList: TopicList
  readonly connections: ConnectionList
  readonly attachments: Attachments
  readonly history: History
  readonly others: OtherBrokers
  /** Resolves when the history has what was before the start of the broker. */
  recall(): Promise<void>
  /** Undefined: the broker is on its own. */
  readonly clusterEvents: ClusterEvents | undefined
  /** From now on the history is that of the cluster. */
  joinCluster(events: ClusterEvents): void
  /** Milliseconds since 1970. */
  readonly startedMs: number
}
