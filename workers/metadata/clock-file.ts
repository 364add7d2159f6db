/**
 * Stores the time that the broker trusts in the data folder, and drives the expiry hold that depends on it.
 * Runs on: metadata worker. Touches: broker.clock, the broker's clock, the times of the journals (reads).
 */
import type { BrokerClock } from '#core/base/clock/broker-clock.js'
import { holdProblem, leapBackText } from '#core/cluster/status/clock-problems.js'
import { type ClockMark, ExpiryHold, isClockMark } from '#core/base/clock/expiry-hold.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Disk } from '../shared/disk.js'
import { publishFile } from '../shared/publish-file.js'
import { readIfThere, writeText } from '../shared/small-files.js'

/** After a crash, the downtime appears up to this much longer than it was. */
const saveIntervalMs = 300_000

export interface ClockFileOptions {
  readonly disk: Disk
  readonly dataFolder: string
  readonly brokerId: number
  readonly clock: BrokerClock
  log(level: 'info' | 'warn', message: string): void
}

export class ClockFile {
  private readonly options: ClockFileOptions
  private readonly path: string
  private readonly hold: ExpiryHold
  private nextSaveMs = Number.NEGATIVE_INFINITY

  /** Call it before the shards start, because they write to the journals. */
  constructor(options: ClockFileOptions) {
    this.options = options
    this.path = `${options.dataFolder}/broker.clock`
    const stored = parseMark(readIfThere(options.disk, this.path))
    const mark = stored ?? lastWriteOf(options)
    this.hold = new ExpiryHold(options.clock, mark)
    this.stepHold()
    // Save a mark derived from the journals now, because the next journal write destroys the only evidence. A stored
    // mark can wait until the broker has started.
    if (mark !== stored) this.save()
  }

  /** Call it about once a second. */
  step(): void {
    this.stepHold()
    if (this.options.clock.machine.steadyMs() >= this.nextSaveMs) this.save()
  }

  /** A failure is not fatal, because an older mark only makes the next start more cautious. */
  save(): void {
    const { disk, clock, log } = this.options
    const { mark } = this.hold
    if (mark === undefined) return
    this.nextSaveMs = clock.machine.steadyMs() + saveIntervalMs
    try {
      if (disk.exists(`${this.path}.new`)) disk.remove(`${this.path}.new`)
      writeText(disk, `${this.path}.new`, `${JSON.stringify(mark)}\n`, false)
      publishFile(disk, this.path)
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      log('warn', `${this.path} can't be written, and the broker will try again: ${error.message}`)
    }
  }

  private stepHold(): void {
    const { brokerId, clock, log } = this.options
    const event = this.hold.step()
    if (event === undefined) return
    this.nextSaveMs = Number.NEGATIVE_INFINITY
    const problem = holdProblem(brokerId, clock)
    if (event === 'leapt back') log('warn', leapBackText(clock.timeMs()))
    else if (problem === undefined) log('info', 'the broker trusts its clock again, and expiry resumes')
    else log('warn', `${problem.what} ${problem.remedy}`)
  }
}

function parseMark(text: string | undefined): ClockMark | undefined {
  try {
    const mark: unknown = JSON.parse(text ?? 'null')
    return isClockMark(mark) ? mark : undefined
  } catch {
    // A damaged file counts as a missing one.
    return undefined
  }
}

/**
 * Derives a mark for a folder without one, such as a folder from a release before 0.11. Returns undefined if the folder
 * is new.
 */
function lastWriteOf({ disk, dataFolder }: ClockFileOptions): ClockMark | undefined {
  const journals = `${dataFolder}/journals`
  const times = disk.list(journals).map((name) => disk.timesOf(`${journals}/${name}`).modifiedMs)
  return times.length === 0 ? undefined : { trustedMs: Math.max(...times), leapMs: 0, largestLeapMs: 0, heldMs: 0 }
}
