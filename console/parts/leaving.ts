/**
 * Keeps a change from waiting for the broker, and from being sent after the user has left.
 * Runs on: browsers. Touches: nothing.
 */
import { useLayoutEffect, useMemo } from 'preact/hooks'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { offlineSinceMs } from '../frame/session.js'

/** Returns a signal that aborts when the component leaves the screen. */
export function useLeaving(): AbortSignal {
  const leaving = useMemo(() => new AbortController(), [])
  useLayoutEffect(() => () => leaving.abort(), [])
  return leaving.signal
}

/** Throws while the broker is away. */
export function checkOnline(): void {
  if (offlineSinceMs.peek() === 0) return
  const remedy = 'Try again when it is back.'
  throw new StreamBusError('NETWORK_EXCEPTION', 'the broker doesn’t answer, so nothing was sent', { remedy })
}
