/**
 * Bridges the election of a queue's coordinator, for requests that Kafka's clients don't repeat.
 * Runs on: Kafka worker. Touches: a timer.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

const patienceMs = 5000
export const retryPauseMs = 100

/** Rejects with the last error if that isn't retriable, if the time is up, or if the broker stops. */
export async function patiently<Result>(
  broker: { readonly isStopping: boolean },
  ask: (isRepeat: boolean) => Promise<Result>,
): Promise<Result> {
  let untilMs: number | undefined
  for (;;) {
    try {
      return await ask(untilMs !== undefined)
    } catch (error) {
      untilMs ??= performance.now() + patienceMs
      if (!StreamBusError.from(error).retriable || broker.isStopping || performance.now() >= untilMs) throw error
    }
    await delay(retryPauseMs)
  }
}
