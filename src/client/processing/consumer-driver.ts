/**
 * A driver decides which partitions a consumer reads. There is one for a group or name, and one for a bare pattern.
 * Runs on: main thread of clients, browsers. Touches: the console, for warnings that the program does not take.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Connection } from '../connection.js'
import type { ConsumerFeed, FeedDriver } from '../consumer-feed.js'
import type { ConsumedPlace, ConsumerOptions } from '../consumer-options.js'
import type { Topics } from '../topics.js'

export interface ConsumerDriver extends FeedDriver {
  /** Resolves when the first partitions are known, or rejects with the error that prevented it. */
  start(): Promise<void>
  /** Stores the positions, and lets others take over. Never rejects; may be called again. */
  leave(): Promise<void>
  /** Commits the offset after the given record or batch, or else all finished offsets. */
  commit(item?: ConsumedPlace): Promise<void>
}

/** What a driver works with. */
export interface DrivenConsumer {
  readonly feed: ConsumerFeed
  readonly connection: Connection
  readonly topics: Topics
  /** The topics to read. If empty, the consumer reads those that match `options.topics`. */
  readonly names: readonly string[]
  readonly options: ConsumerOptions
}

/** Reports a problem that doesn't end the consumer to `onWarning`, or else to the console. */
export function warn({ onWarning }: ConsumerOptions, warning: StreamBusError): void {
  if (onWarning === undefined) console.warn(`streambus: ${warning.message}. ${warning.remedy}`)
  else onWarning(warning)
}
