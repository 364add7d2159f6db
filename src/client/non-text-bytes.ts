/**
 * Checks a key or value that isn't text. It is apart from text-bytes.ts, so that pages don't load the encoder twice.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Throws USAGE unless the value is bytes or null. */
export function nonTextBytes(value: Uint8Array | null | undefined, what: string): Uint8Array | null {
  if (value === null || value instanceof Uint8Array) return value
  const kind = value === undefined ? 'missing' : `${typeof value === 'object' ? 'an object' : `a ${typeof value}`}`
  throw new StreamBusError('USAGE', `the ${what} of a record is ${kind}; expected text, a Uint8Array or null`, {
    remedy: 'Make it text or bytes, for example by JSON.stringify, or produce to a typed topic: client.topic(NAME).',
  })
}
