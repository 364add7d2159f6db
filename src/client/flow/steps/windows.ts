/**
 * Windows of a fixed size, and sessions. Each passes on one result, when it closes.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { stateKey } from '../checks.js'
import type { Windowed } from '../flow-types.js'
import { RangeStore, TimedStore } from '../state/timed-store.js'
import type { Step } from '../step.js'
import { type Fold, returned } from './keyed.js'
import type { Lateness } from './output.js'

/** A record is added to each window that it falls into. */
export const maxWindowsPerRecord = 1000

interface WindowPlan {
  readonly sizeMs: number
  readonly everyMs: number
  readonly lateness: Lateness
}

/** A window's entry has the time of its start. */
export function windowStep(name: string, topic: string, { sizeMs, everyMs, lateness }: WindowPlan, fold: Fold): Step {
  const afterMs = sizeMs + lateness.graceMs
  return {
    stores: [{ topic, hasIndex: true }],
    time: 'records',
    shape: [name, `${sizeMs}ms every ${everyMs}ms`],
    holdsMs: lateness.graceMs,
    start(host, emit) {
      const store = host.store(topic, TimedStore)
      const late = lateness.start(host)
      host.expire({
        store,
        afterMs,
        fire: ({ key, timeMs }, value) =>
          emit({ startMs: timeMs, endMs: timeMs + sizeMs, value }, key, timeMs + sizeMs - 1),
      })
      return [
        (value, given, timestampMs) => {
          const key = stateKey(name, given)
          const tooEarlyMs = Math.max(-1, timestampMs - sizeMs)
          for (let startMs = timestampMs - (timestampMs % everyMs); startMs > tooEarlyMs; startMs -= everyMs) {
            if (startMs + afterMs <= host.timeMs) return late(value, key, timestampMs)
            const id = `${key}/${startMs}`
            store.set(id, fold(store.get(id), value, key))
          }
        },
      ]
    },
  }
}

interface SessionPlan {
  readonly gapMs: number
  readonly lateness: Lateness
  merge(earlier: unknown, later: unknown): unknown
}

/** A session's entry has the time of its last record. */
export function sessionStep(name: string, topic: string, plan: SessionPlan, fold: Fold): Step {
  const { gapMs, lateness } = plan
  const holdsMs = gapMs + lateness.graceMs
  return {
    stores: [{ topic, hasIndex: true }],
    time: 'records',
    shape: [name, `a gap of ${gapMs}ms`],
    holdsMs,
    start(host, emit) {
      const store = host.store(topic, RangeStore)
      const late = lateness.start(host)
      host.expire({ store, afterMs: holdsMs + 1, fire: ({ key, timeMs }, session) => emit(session, key, timeMs) })
      return [
        (value, given, timestampMs) => {
          const key = stateKey(name, given)
          let startMs = timestampMs
          let endMs = timestampMs
          let state: unknown
          // Sessions are more than a gap apart, so a record reaches at most two.
          for (const cell of store.between(key, timestampMs - gapMs, Number.POSITIVE_INFINITY, 2)) {
            const session = cell.value as Windowed<unknown>
            if (session.startMs > timestampMs + gapMs) break
            startMs = Math.min(startMs, session.startMs)
            endMs = Math.max(endMs, session.endMs)
            state = state === undefined ? session.value : returned(plan.merge(state, session.value))
            store.set(cell.id, undefined)
          }
          if (endMs + holdsMs < host.timeMs) late(value, key, timestampMs)
          else store.set(`${key}/${endMs}`, { startMs, endMs, value: fold(state, value, key) })
        },
      ]
    },
  }
}
