/**
 * Samples a group repeatedly, for a trend and for `group describe --watch`.
 * Runs on: main. Touches: the client, the terminal.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { LagTrack, readingOf } from '#core/client/lag-track.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client, GroupDescription } from '#src/client/index.js'
import { coloursFor } from '#src/terminal/colours.js'
import { type LiveView, runLiveView } from '#src/terminal/live-view.js'
import { cut, printable } from '#src/terminal/text-width.js'
import type { TerminalSize } from '#src/terminal/terminal.js'
import { groupLines } from './group-lines.js'

const intervalMs = 1000
const framesPerSecond = 4
/** Long enough to show a trend, and short enough to wait for in a command. */
const shortLookMs = 2000
const keepsUpMs = 1000

export interface GroupView {
  readonly group: GroupDescription
  readonly track: LagTrack
}

async function look(client: Client, name: string, track: LagTrack, signal?: AbortSignal): Promise<GroupDescription> {
  const group = await client.admin().describeGroup(name, { signal, partial: true })
  // An incomplete reading would distort the trend.
  if (group.missingPartitions.length === 0) track.add(readingOf(group.partitions, Date.now()))
  return group
}

/** Takes a second sample if the group is behind, because one doesn't show a trend. */
export async function sampleGroup(client: Client, name: string): Promise<GroupView> {
  const track = new LagTrack()
  const group = await look(client, name, track)
  if (group.members.length === 0 || group.lagMs < keepsUpMs) return { group, track }
  await delay(shortLookMs)
  return { group: await look(client, name, track), track }
}

/** Yields a view for each sample until the signal aborts. Throws errors that aren't retriable. */
export async function* groupSamples(client: Client, name: string, signal: AbortSignal): AsyncGenerator<GroupView> {
  const track = new LagTrack()
  while (!signal.aborted) {
    const dueMs = performance.now() + intervalMs
    try {
      yield { group: await look(client, name, track, signal), track }
    } catch (error) {
      if (signal.aborted) return
      if (!StreamBusError.from(error).retriable) throw error
    }
    await delay(Math.max(0, dueMs - performance.now()), undefined, { signal }).catch(() => {})
  }
}

class GroupScreen implements LiveView {
  view: GroupView | undefined
  private readonly typed: string

  constructor(typed: string) {
    this.typed = typed
  }

  key(name: string): 'end' | undefined {
    return name === 'q' || name === 'Q' ? 'end' : undefined
  }

  draw({ rows, columns }: TerminalSize): readonly string[] {
    const { view, typed } = this
    const colours = coloursFor(process.stdout)
    const last = colours.dim('q quit')
    if (view === undefined) return ['', last]
    const wanted = { colours, columns, typed }
    // The lines above and below the table are always shown, and the table gets the remaining rows.
    const around = groupLines(view.group, view.track, { ...wanted, maxRows: 1 }).length + 1
    const maxRows = Math.max(1, rows - around - 1)
    const lines = groupLines(view.group, view.track, { ...wanted, maxRows }).slice(0, rows - 2)
    return [...lines.map((line) => fitted(line, columns)), '', last]
  }
}

/** Coloured lines are left alone, because they are short or already truncated. */
function fitted(line: string, columns: number): string {
  return printable(line) === line ? cut(line, columns) : line
}

/** Resolves with how the view ended, as `runLiveView` does. */
export async function showGroup(client: Client, name: string, typed: string): ReturnType<typeof runLiveView> {
  const screen = new GroupScreen(typed)
  const ending = new AbortController()
  const looking = (async () => {
    try {
      for await (const view of groupSamples(client, name, ending.signal)) screen.view = view
    } finally {
      ending.abort()
    }
  })()
  // It is awaited below, once the screen is restored.
  looking.catch(() => {})
  const end = await runLiveView(screen, { framesPerSecond, signal: ending.signal })
  ending.abort()
  await looking
  return end
}
