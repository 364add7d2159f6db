/**
 * What a front end knows about its broker for people to look at: the console asks for it.
 * Runs on: front-end threads. Touches: types only.
 */
import type { HistorySample } from '../../protocol/codecs.generated.js'
import type { Attachments } from './attachments.js'
import type { ConnectionList } from './connection-list.js'
import type { History } from './history.js'
import type { OtherBrokers } from './other-brokers.js'
import type { Searches } from './searches.js'
import type { TopicFigures } from './topic-figures.js'
import type { TopicList } from './topic-list.js'

export interface Figures {
  readonly searches: Searches
  readonly topics: TopicFigures
  readonly topicList: TopicList
  readonly connections: ConnectionList
  readonly attachments: Attachments
  readonly history: History
  readonly others: OtherBrokers
  /** Resolves when the history has what was before the start of the broker. */
  recall(): Promise<void>
  /** About the last second. */
  now(): HistorySample
  /** Milliseconds since 1970. */
  readonly startedMs: number
}
