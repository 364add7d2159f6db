/**
 * Repeats a put that a quota has refused. Browsers leave it out.
 * Runs on: main thread of clients. Touches: a timer.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

const pauseMs = 250
/** The newest unfinished put of each key. */
const putsByConnection = new WeakMap<object, Map<string, unknown>>()

/** Gives up if the program has put the key again, because a repeat would overwrite the newer value. */
export async function repeatAboveQuota<Result>(
  connection: object,
  key: string,
  first: Promise<Result>,
  send: () => Promise<Result>,
): Promise<Result> {
  const puts = putsByConnection.get(connection) ?? new Map<string, unknown>()
  putsByConnection.set(connection, puts.set(key, first))
  try {
    for (let attempt = first; ; attempt = send()) {
      try {
        return await attempt
      } catch (error) {
        if (!isAboveQuota(error)) throw error
        await new Promise((resolve) => setTimeout(resolve, pauseMs))
        if (puts.get(key) !== first) throw error
      }
    }
  } finally {
    if (puts.get(key) === first) puts.delete(key)
  }
}

/** Other limits use the same code, and not all of them promise that nothing was stored. */
function isAboveQuota(error: unknown): boolean {
  return StreamBusError.is(error) && error.name === 'THROTTLING_QUOTA_EXCEEDED' && error.reason === 'ABOVE_QUOTA'
}
