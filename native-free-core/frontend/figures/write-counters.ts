/**
 * Counts who sends records to which topic, and whose writes are refused. Workers pass their counts on to main.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'

export interface Writer {
  readonly principal: { readonly name: string }
  readonly clientName: string
}

export interface WriteCount {
  readonly topic: string
  readonly user: string
  readonly client: string
  records: number
  /** Refused batches, and the error of the newest that was explained. */
  refused: number
  error: ErrorName | ''
  message: string
}

const maxNameLength = 100
const maxMessageLength = 500

export class WriteCounters {
  private counts: WriteCount[] = []
  /** By topic, client and user, so that a batch builds no key. */
  private index = new Map<string, Map<string, Map<string, WriteCount>>>()

  add({ principal, clientName }: Writer, topic: string, records: number): void {
    const count = this.of(topic, principal.name, clientName)
    if (count !== undefined) count.records += records
  }

  /** A message is slow to build, so `explain` is called only for the first of a run of equal errors. */
  refuse({ principal, clientName }: Writer, topic: string, error: ErrorName, explain: () => string): void {
    const count = this.of(topic, principal.name, clientName)
    if (count === undefined) return
    count.refused++
    if (count.error === error) return
    count.error = error
    count.message = explain().slice(0, maxMessageLength)
  }

  merge(counts: readonly WriteCount[]): void {
    for (const { topic, user, client, records, refused, error, message } of counts) {
      const count = this.of(topic, user, client)
      if (count === undefined) continue
      count.records += records
      count.refused += refused
      if (refused > 0) Object.assign(count, { error, message })
    }
  }

  /** Returns what was counted since the last call. */
  take(): readonly WriteCount[] {
    const { counts } = this
    this.counts = []
    this.index = new Map()
    return counts
  }

  private of(topic: string, user: string, clientName: string): WriteCount | undefined {
    const client = clientName.length > maxNameLength ? clientName.slice(0, maxNameLength) : clientName
    const known = this.index.get(topic)?.get(client)?.get(user)
    if (known !== undefined || this.counts.length >= fixedLimits.pipelineWriters) return known
    const count: WriteCount = { topic, user, client, records: 0, refused: 0, error: '', message: '' }
    const clients = this.index.get(topic) ?? new Map<string, Map<string, WriteCount>>()
    this.index.set(topic, clients.set(client, (clients.get(client) ?? new Map<string, WriteCount>()).set(user, count)))
    this.counts.push(count)
    return count
  }
}
