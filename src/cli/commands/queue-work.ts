/**
 * `queue work`.
 * Runs on: main. Touches: the client, stderr, the process's signal handlers.
 */
import { accessSync, constants, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { JobHandler } from '#src/client/index.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, onInterrupt } from '../output.js'
import { withClient } from '../with-client.js'
import { JobCommands } from './job-command.js'
import { queueOf, type QueuePlace, type Value } from './queue-jobs.js'

const maxTimeoutMs = 2 ** 31 - 1

export interface WorkOnJobsOptions extends QueuePlace {
  readonly concurrency: number
  readonly orderBy?: 'key' | 'none'
  readonly attempts?: number
  readonly backoff?: string
  readonly timeLimit?: number
  readonly maxJobs?: number
}

export async function workOnJobs(
  invocation: Invocation,
  name: string,
  command: readonly string[],
  options: WorkOnJobsOptions,
): Promise<void> {
  const { orderBy, attempts, backoff, timeLimit = 300_000, maxJobs = Number.POSITIVE_INFINITY } = options
  requireProgram(command[0]!)
  if (timeLimit < 1 || timeLimit > maxTimeoutMs) {
    throw new StreamBusError('USAGE', `--time-limit is ${timeLimit} ms`, { remedy: 'Use 1ms to 24d.' })
  }
  // The reader of the log may end first, and the jobs under way must still be finished.
  process.stderr.on('error', () => undefined)
  const commands = new JobCommands(command, timeLimit)
  const ending = new AbortController()
  let [startedCount, runningCount] = [0, 0]
  let cancel = (): void => process.exit(130)
  const finish = (): void => {
    if (runningCount > 0) notice(invocation, `finishing ${countOf(runningCount, 'job')}; Ctrl-C again cancels ...`)
    commands.isStopping = true
    ending.abort()
  }
  const stopListening = onInterrupt(finish, () => cancel())
  const handler: JobHandler<Value, Value> = (job, { attempt, signal }) => {
    if (++startedCount >= maxJobs) ending.abort()
    const key = (job.record.keyText() ?? '').replaceAll('\0', '\ufffd').slice(0, 10_000)
    const env = { ...process.env, JOB_ID: job.id, JOB_KEY: key, JOB_ATTEMPT: String(attempt) }
    runningCount++
    return commands.run({ input: job.value ?? '', env, signal }).finally(() => {
      runningCount--
      if (commands.failure !== undefined) ending.abort()
    })
  }
  const onError = (error: unknown, job: { readonly id: string; readonly attempt: number }): void =>
    notice(invocation, visibleInLine(`attempt ${job.attempt} of job ${job.id} failed: ${(error as Error).message}`))
  const work = {
    concurrency: Math.min(options.concurrency, maxJobs),
    orderBy,
    retry: { attempts, backoff },
    // This limit is a last resort, because an attempt must last until its command is gone.
    timeoutMs: Math.min(maxTimeoutMs, 2 * timeLimit + 60_000),
    onError,
    signal: ending.signal,
    endOnSignal: false,
  }
  await withClient(invocation, (client) => {
    if (process.stderr.isTTY) notice(invocation, `waiting for jobs of ${name}; Ctrl-C stops`)
    cancel = () => void client.close({ timeoutMs: 0 }).finally(() => process.exit(130))
    return queueOf(client, name, options).work(work, handler)
  }).finally(() => {
    stopListening()
    commands.close()
  })
  if (commands.failure !== undefined) throw commands.failure
}

/** A mistyped command would use up the attempts of every job. */
function requireProgram(program: string): void {
  if (process.platform === 'win32') return
  const folders = program.includes('/') ? [''] : (process.env['PATH'] ?? '').split(delimiter)
  const isRunnable = (path: string): boolean => {
    try {
      accessSync(path, constants.X_OK)
      return statSync(path).isFile()
    } catch {
      return false
    }
  }
  if (folders.some((folder) => isRunnable(folder === '' ? program : join(folder, program)))) return
  throw new StreamBusError('USAGE', `there is no program "${program}" that may be run`, {
    remedy: "Check its path and its permissions. For a line of shell code, use: -- sh -c 'CODE'",
  })
}
