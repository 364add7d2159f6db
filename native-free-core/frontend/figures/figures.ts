/**
 * The figures that a front end keeps about its broker, which the console shows.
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
  /** Figures for the copies on this broker. */
  readonly topics: TopicFigures
  /** Figures for the whole cluster. */
  readonly totals: Totals
  readonly topicList: TopicList
  readonly connections: ConnectionList
  readonly attachments: Attachments
  readonly history: History
  readonly others: OtherBrokers
  /** Resolves once the history from before the broker started has been loaded. */
  recall(): Promise<void>
  /** Undefined on a standalone broker. */
  readonly clusterEvents: ClusterEvents | undefined
  /** From now on the history is that of the cluster. */
  joinCluster(events: ClusterEvents): void
  /** Milliseconds since 1970. */
  readonly startedMs: number
}
