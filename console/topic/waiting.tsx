/**
 * What the Messages page shows while it is empty, until the first record arrives.
 * Runs on: browsers. Touches: a timer.
 */
import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'
import { isStill } from '../frame/clock.js'
import type { Reader } from './reader.js'

const lookMs = 250

export function Waiting({ reader, children }: { reader: Reader; children: ComponentChildren }) {
  useEffect(() => {
    const looking = setInterval(() => reader.tick(isStill.peek()), lookMs)
    return () => clearInterval(looking)
  }, [reader])
  return <>{children}</>
}
