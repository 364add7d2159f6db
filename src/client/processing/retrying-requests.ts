/**
 * Retries requests until they get a response, because a coordinator may be loading or its broker may be starting.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { backoffMs } from '#core/client/backoff.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Call, Connection } from '../connection.js'
import { delay } from '../waiter.js'

const backoff = { firstMs: 50, maxMs: 2000 }
/** The program gets a warning after this many failed attempts. */
const warnAfterAttempts = 8

export class RetryingRequests {
  private readonly connection: Connection
  private readonly warn: (error: StreamBusError) => void

  constructor(connection: Connection, warn: (error: StreamBusError) => void) {
    this.connection = connection
    this.warn = warn
  }

  /**
   * `callOf` builds the request for each attempt. Rejects on an error that is not retriable, when `signal` aborts, or
   * when the client is closed. The caller can mend the errors in `own`, so they reject too.
   */
  async ask<Response>(callOf: () => Call<Response>, signal: AbortSignal, own?: readonly string[]): Promise<Response> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.connection.request(callOf(), { signal })
      } catch (error) {
        const hasEnded = signal.aborted || this.connection.state === 'closed'
        if (hasEnded || !StreamBusError.is(error) || !error.retriable || own?.includes(error.name)) throw error
        if (attempt % warnAfterAttempts === 0) this.warn(error)
      }
      await delay(backoffMs(attempt, backoff, Math.random()), signal)
    }
  }
}
