/**
 * Chooses the events that the Overview lists, so that routine changes don't push out crashes and failovers.
 * Runs on: browsers. Touches: nothing.
 */
import type { HistoryEvent } from '#core/wire/protocol/codecs.generated.js'

export interface EventRow extends HistoryEvent {
  /** How many earlier events it stands for. */
  readonly earlier: number
}

/** `events` are newest first, and so are the rows. */
export function eventRowsOf(events: readonly HistoryEvent[], maxRows: number): EventRow[] {
  const rows = new Map<unknown, EventRow>()
  for (const event of events) {
    // Changes and warnings that differ only in their numbers are one row.
    const isRoutine =
      event.kind === 'change' ? event.topic !== '' : /^(Synced writes|[\d,\s]+ writes? w)/.test(event.text)
    const key = isRoutine ? `${event.topic} ${event.text.replace(/\d[\d,.\s]*/g, '')}` : event
    const known = rows.get(key)
    rows.set(key, known === undefined ? { ...event, earlier: 0 } : { ...known, earlier: known.earlier + 1 })
  }
  const all = [...rows.values()]
  // A flapping broker must leave some room for what people did.
  const changes = all.filter(({ kind }) => kind === 'change')
  const notable = all.filter(({ kind }) => kind !== 'change').slice(0, maxRows - Math.min(2, changes.length))
  const kept = new Set([...notable, ...changes.slice(0, maxRows - notable.length)])
  return all.filter((row) => kept.has(row))
}
