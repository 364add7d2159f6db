/**
 * What the parts of a running flow share, and how they outlast a broker's failure.
 * Runs on: main thread of clients. Touches: timers.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { backoffMs } from '#core/client/backoff.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '../../client.js'
import { mayPass } from '../../transactions/offsets-in-transaction.js'
import type { Transactions } from '../../transactions/transactions.js'
import { delay } from '../../waiter.js'
import type { FlowRunOptions } from '../flow-types.js'
import type { Graph, Stage } from '../graph.js'
import type { TimeLimits } from '../task.js'
import type { Reporter } from './reporter.js'

export interface FlowContext {
  readonly client: Client
  readonly graph: Graph
  readonly stages: readonly Stage[]
  readonly options: FlowRunOptions
  readonly reporter: Reporter
  /** Fires when the work is no longer wanted. */
  readonly signal: AbortSignal
}

export interface RunContext extends FlowContext {
  /** The sources, as they were when the run began. */
  readonly topics: ReadonlyMap<string, TopicInfo>
  readonly timeLimits: TimeLimits
  readonly transactions: Transactions
}

export const backoff = { firstMs: 50, maxMs: 2000 }
const attemptsPerWarning = 8

export function isPassing(error: unknown): error is StreamBusError {
  return mayPass(error) && error.name !== 'UNKNOWN_TOPIC_OR_PARTITION' && error.name !== 'UNKNOWN_TOPIC_ID'
}

/** Repeats `act` for as long as its errors may pass. */
export async function persistently<Result>(context: FlowContext, act: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await act()
    } catch (error) {
      if (!isPassing(error) || context.client.connection.state === 'closed') throw error
      if (attempt % attemptsPerWarning === 0) context.reporter.continues(`is waiting: ${error.message}`, error)
    }
    await delay(backoffMs(attempt, backoff, Math.random()), context.signal)
  }
}
