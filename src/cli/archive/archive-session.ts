/**
 * Sends ManageArchive to one broker, and watches long steps in that broker's status.
 * Runs on: main. Touches: the client, stderr.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { AnswerOf, ArchiveAction, ArchiveStatus, RequestOf } from '#core/archive/archive-api.js'
import { archiveProblemsOf, isSwitchStuck } from '#core/archive/archive-summary.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client } from '#src/client/index.js'
import { manageArchive, repeatableArchiveActions } from '#src/client/manage-requests.js'
import { ProgressLine, showsProgress } from '#src/terminal/progress-line.js'
import { printable } from '#src/terminal/text-width.js'
import { withTyped } from '../command-line-remedies.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { notice, onInterrupt } from '../output.js'
import { withBroker } from '../with-client.js'

/** All waiting goes through this object, so that tests can own the time. */
export const clock = { nowMs: (): number => performance.now(), sleep: (ms: number): Promise<void> => delay(ms) }

const pollMs = 200
const noticeEveryMs = 3000
/** The archivist moves with the metadata leader, and refuses requests meanwhile. */
const electionMs = 6000

export interface ArchiveReading {
  readonly archive: ArchiveStatus
  readonly uptimeMs: number
}

/** Returns the part of ClusterStatus that is about the archive, or undefined if backups are off. */
export function archiveIn(status: Readonly<Record<string, unknown>>): ArchiveReading | undefined {
  const archive = status['archive'] as ArchiveStatus | undefined
  return archive && { archive, uptimeMs: Number(status['uptimeMs']) }
}

export function withArchive<Result>(
  invocation: Invocation,
  body: (session: ArchiveSession) => Promise<Result>,
): Promise<Result> {
  return withBroker(invocation, (client) => body(new ArchiveSession(invocation, client)))
}

export class ArchiveSession {
  readonly invocation: Invocation
  readonly client: Client
  private readonly reported = new Set<string>()

  constructor(invocation: Invocation, client: Client) {
    this.invocation = invocation
    this.client = client
  }

  async ask<Action extends ArchiveAction>(action: Action, request: RequestOf<Action>): Promise<AnswerOf<Action>> {
    const isRepeatable = repeatableArchiveActions.includes(action)
    const { connection } = this.client
    for (const startMs = clock.nowMs(); ; await clock.sleep(pollMs)) {
      try {
        return await manageArchive(this.client, action, request)
      } catch (thrown) {
        const error = StreamBusError.from(thrown)
        const mayBeElection = connection.isInCluster && clock.nowMs() - startMs < electionMs
        if (isRepeatable && mayBeElection && error.name === 'ARCHIVE_UNAVAILABLE') continue
        if (isRepeatable || error.name !== 'NETWORK_EXCEPTION') throw withOwnRemedy(error)
        const remedy = 'The broker may have begun. Before you run it again, check `streambus backup status`.'
        throw new StreamBusError(error.name, error.message, { cause: error, remedy })
      }
    }
  }

  /** Throws ARCHIVE_REFUSED if backups are off. */
  async read(): Promise<ArchiveReading> {
    const status = await this.client.admin().clusterStatus()
    const reading = archiveIn(status)
    if (reading !== undefined) return reading
    if ((status['problem'] as { name?: string } | null | undefined)?.name === 'STARTING') {
      throw new StreamBusError('STARTING', `the broker at ${this.client.server} is still starting`)
    }
    throw new StreamBusError('ARCHIVE_REFUSED', 'backups are off', {
      remedy: 'Set archiveUrl to a folder or a bucket, and restart the broker; see docs/operating/backups.md.',
    })
  }

  async status(): Promise<ArchiveStatus> {
    return (await this.read()).archive
  }

  /**
   * Polls the status for as long as `progressOf` returns a text, and shows that text. It outlasts a restart of the
   * broker, and prints each problem once.
   */
  async watch(progressOf: (archive: ArchiveStatus) => string | undefined): Promise<ArchiveStatus> {
    let archive: ArchiveStatus | undefined
    await this.repeat(async () => {
      archive = await this.status().catch((error: unknown) => {
        if (StreamBusError.is(error) && error.retriable) return undefined
        throw error
      })
      if (archive === undefined) return `waiting for ${this.client.server}`
      const text = progressOf(archive)
      if (text !== undefined) this.reportProblems(archive)
      return text
    })
    return archive!
  }

  /** Calls `step` for as long as it returns a text, and shows that text as the progress. */
  async repeat(step: () => Promise<string | undefined>, pauseMs = pollMs): Promise<void> {
    let text = ''
    const line = showsProgress() && !this.invocation.isJson ? new ProgressLine(() => printable(text)) : undefined
    try {
      for (let noticedMs = clock.nowMs(); ; await clock.sleep(pauseMs)) {
        const next = await step()
        if (next === undefined) return
        text = next
        if (line !== undefined || clock.nowMs() - noticedMs < noticeEveryMs) continue
        noticedMs = clock.nowMs()
        notice(this.invocation, text)
      }
    } finally {
      line?.end()
    }
  }

  private reportProblems(archive: ArchiveStatus): void {
    const problems = isSwitchStuck(archive) ? archiveProblemsOf(archive, 0) : archive.problems
    for (const { severity, what, remedy } of problems) {
      if (!this.reported.has(kindOf(what)))
        notice(this.invocation, withTyped(`${severity}: ${what} ${remedy}`, this.invocation.typed))
      this.reported.add(kindOf(what))
    }
  }
}

/** A problem stays the same while its counts and ages change. */
function kindOf(what: string): string {
  return what.replace(/\d[\d.,]*( (ms|[smhd]|min|\w*B)\b)? ?/g, '')
}

/** The broker's own remedy follows the first sentence of its message. */
function withOwnRemedy(error: StreamBusError): StreamBusError {
  const [what = '', ...advice] = error.message.split('. ')
  if (advice.length === 0 || error.remedy !== errorTable[error.name].remedy) return error
  return withReason(new StreamBusError(error.name, what, { cause: error, remedy: advice.join('. ') }), error)
}

/** Ctrl-C during `work` prints `message` and exits. The exit code keeps a script from taking the work for done. */
export async function unlessInterrupted<Result>(
  invocation: Invocation,
  message: string,
  work: Promise<Result>,
): Promise<Result> {
  const stopListening = onInterrupt(() => {
    notice(invocation, message)
    process.exit(ExitCode.interrupted)
  })
  return work.finally(stopListening)
}
