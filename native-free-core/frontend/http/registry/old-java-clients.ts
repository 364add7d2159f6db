/**
 * Confluent's Java clients before 6.0.3 and 6.1.2 throw at any field that they don't know, so they get fewer.
 * Runs on: main. Touches: nothing.
 *
 * Confluent Cloud sends newer fields only on request. Here every other caller gets them, because programs read them.
 */
import type { Call } from '../call.js'

/** Newer ones have the same agent, but send the header, or at least `normalize` when they register or look up. */
export function mayBeOldJava(call: Pick<Call, 'header' | 'query'>): boolean {
  return (
    /(^| )Java\/[\w.+-]+$/.test(call.header('user-agent') ?? '') &&
    call.header('confluent-accept-unknown-properties') === undefined &&
    call.query['normalize'] === undefined
  )
}
