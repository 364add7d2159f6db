/**
 * Tables, and the joins of a stream with a table or with another stream.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { stateKey, synchronous } from '../checks.js'
import { copyOf, withSpellingsOf } from '../copy-value.js'
import { Store } from '../state/store.js'
import { RangeStore } from '../state/timed-store.js'
import type { Emit, Step } from '../step.js'
import type { Lateness } from './output.js'

export interface Join {
  /** A `left` join also passes on the records of its first stream that have no partner. */
  readonly kind: 'inner' | 'left'
  combine(left: unknown, right: unknown): unknown
}

function combined(join: Join, left: unknown, right: unknown): unknown {
  return withSpellingsOf(left, withSpellingsOf(right, synchronous(join.combine(left, right))))
}

export function tableStep(name: string, topic: string): Step {
  return {
    stores: [{ topic, hasIndex: true }],
    deletions: 'apply',
    start(host) {
      const store = host.store(topic, Store)
      return [(value, key) => store.set(stateKey(name, key), value ?? undefined)]
    },
  }
}

export function tableJoinStep(tableTopic: string, join: Join): Step {
  return {
    deletions: 'pass',
    start(host, emit) {
      const table = host.store(tableTopic, Store)
      return [
        (value, key, timestampMs) => {
          const row = table.get(stateKey('join', key))
          if (row !== undefined || join.kind === 'left') emit(combined(join, value, row), key, timestampMs)
        },
      ]
    },
  }
}

interface Waiting {
  readonly value: unknown
  /** Set on a left join's record until it finds a partner. */
  readonly isAlone?: true
}

export function streamJoinStep(name: string, topic: string, withinMs: number, lateness: Lateness, join: Join): Step {
  const holdsMs = withinMs + lateness.graceMs
  const topics = [`${topic}.left`, `${topic}.right`] as const
  return {
    stores: topics.map((one) => ({ topic: one, hasIndex: false })),
    time: 'records',
    holdsMs,
    start(host, emit) {
      const lefts = host.store(topics[0], RangeStore)
      const rights = host.store(topics[1], RangeStore)
      const late = lateness.start(host)
      // A record stays for as long as a partner would be accepted. A left join must decide sooner, and only once.
      const afterMs = holdsMs + withinMs + 1
      host.expire({ store: rights, afterMs, fire: () => {} })
      host.expire({
        store: lefts,
        afterMs: join.kind === 'left' ? holdsMs + 1 : afterMs,
        fire({ key, timeMs }, { value, isAlone }: Waiting) {
          if (isAlone) emit(combined(join, value, undefined), key, timeMs)
        },
      })
      const receiver = (own: RangeStore, others: RangeStore): Emit => {
        const sureForMs = join.kind === 'left' && own === rights ? lateness.graceMs : holdsMs
        return (value, given, timestampMs) => {
          const key = stateKey(name, given)
          if (timestampMs + holdsMs < host.timeMs) return late(value, key, timestampMs)
          const partners = others.between(key, timestampMs - withinMs, timestampMs + withinMs)
          // Its partner may have been passed on as alone.
          if (partners.length === 0 && timestampMs + sureForMs < host.timeMs) late(value, key, timestampMs)
          const isAlone = join.kind === 'left' && own === lefts && partners.length === 0
          own.add(key, timestampMs, isAlone ? { value, isAlone } : { value })
          for (const cell of partners) {
            const other = cell.value as Waiting
            if (other.isAlone) others.set(cell.id, { value: other.value })
            const mine = cell === partners.at(-1) ? value : copyOf(value)
            const joined = own === lefts ? combined(join, mine, other.value) : combined(join, other.value, mine)
            emit(joined, key, Math.max(timestampMs, cell.timeMs))
          }
        }
      }
      return [receiver(lefts, rights), receiver(rights, lefts)]
    },
  }
}
