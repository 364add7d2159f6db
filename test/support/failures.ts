/**
 * Returns what should have been thrown, and fails the test if nothing was.
 * Runs on: the test process.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

type Work = Promise<unknown> | (() => unknown)

export async function errorOf(work: Work): Promise<any> {
  try {
    await (typeof work === 'function' ? work() : work)
  } catch (error) {
    return error
  }
  throw new Error('nothing failed')
}

/** Like `errorOf`, but any error other than a StreamBusError fails the test. */
export async function failureOf(work: Work): Promise<StreamBusError> {
  const error = await errorOf(work)
  if (StreamBusError.is(error)) return error
  throw error
}
