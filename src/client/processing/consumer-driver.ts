/**
 * What decides for a consumer which partitions it reads: a group, a name, or a pattern alone.
 * Runs on: main thread of clients, browsers. Touches: the console, for warnings that the program does not take.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Connection } from '../connection.js'
import type { ConsumerFeed, FeedDriver } from '../consumer-feed.js'
import type { ConsumedPlace, ConsumerOptions } from '../consumer-options.js'
import type { Topics } from '../topics.js'

export interface ConsumerDriver extends FeedDriver {
  /** Resolves when the first partitions are known. Rejects with what makes that impossible. */
  start(): Promise<void>
  /** Stores the positions, and lets others take over. Never rejects; may be called again. */
  leave(): Promise<void>
  /** Stores the position behind the record or batch, or all that are finished. */
  commit(item?: ConsumedPlace): Promise<void>
}

/** What a driver works with. */
export interface DrivenConsumer {
  readonly feed: ConsumerFeed
  readonly connection: Connection
  readonly topics: Topics
  /** Empty: those that match `options.topics`. */
  readonly names: readonly string[]
  readonly options: ConsumerOptions
}

/** Problems that don't end the consumer go to the program, or to its log. */
export function warn({ onWarning }: ConsumerOptions, warning: StreamBusError): void {
  if (onWarning === undefined) console.warn(`streambus: ${warning.message}. ${warning.remedy}`)
  else onWarning(warning)
}
