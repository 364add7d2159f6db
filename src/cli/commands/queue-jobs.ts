/**
 * `queue add` and `queue work`.
 * Runs on: main. Touches: the client, stdin, stdout; `work` starts a process for each job.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { accessSync, constants, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { jsonText, visibleInLine } from '#core/base/text/safe-text.js'
import { bytes, type Client, type Codec, type Job, type JobAttempt, nullable, type Queue } from '#src/client/index.js'
import type { HeaderArgument } from '../arguments.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, onInterrupt, printLine } from '../output.js'
import { readRecords } from '../records/record-source.js'
import { withClient } from '../with-client.js'

interface QueuePlace {
  readonly topic?: string
  readonly partitions?: number
}

type Value = Uint8Array | string | null
/** Values and keys pass through as they are. */
const asItIs = nullable(bytes) as Codec<Value>
/** EX_DATAERR of sysexits.h. */
const rejectingExitCode = 65
const killAfterMs = 1000

function queueOf(client: Client, name: string, { topic, partitions }: QueuePlace): Queue<Value, Value> {
  return client.queue(name, { topic, partitions, value: asItIs, key: asItIs })
}

export interface AddJobsOptions extends QueuePlace {
  readonly key?: string
  readonly header?: readonly HeaderArgument[]
  readonly delay?: number
  readonly at?: Date
  readonly encoding?: string
}

/** Notices values that aren't JSON among those that look like it: a typing mistake, or one document on many lines. */
class JsonWatch {
  private looksLikeJson = false
  private count = 0
  private badCount = 0
  private firstBad = 0

  see(value: Value): void {
    const text = typeof value === 'string' ? value : new TextDecoder().decode(value ?? undefined)
    this.count++
    this.looksLikeJson ||= /^\s*[[{]/.test(text)
    try {
      JSON.parse(text)
    } catch {
      if (this.badCount++ === 0) this.firstBad = this.count
    }
  }

  report(invocation: Invocation): void {
    if (!this.looksLikeJson || this.badCount === 0) return
    const which = this.count === 1 ? '' : `, beginning with job ${this.firstBad}; each line is one job`
    notice(invocation, `added ${countOf(this.badCount, 'job')} without valid JSON${which}`)
    notice(invocation, 'workers that expect JSON make dead letters of such jobs')
  }
}

export function addJobs(
  invocation: Invocation,
  name: string,
  value: string | undefined,
  options: AddJobsOptions,
): Promise<void> {
  const { key, header: headers = [], delay, at, encoding } = options
  return withClient(invocation, async (client) => {
    const queue = queueOf(client, name, options)
    let adding: ReturnType<typeof queue.add>[] = []
    let [count, blankCount] = [0, 0]
    const watch = new JsonWatch()
    const add = (one: Value): undefined => {
      watch.see(one)
      adding.push(queue.add(one, { key, headers, delay, at }))
      adding.at(-1)!.catch(() => undefined)
    }
    // Jobs after a failed one may be stored, so their ids are printed too.
    const chunk = async (): Promise<void> => {
      const results = await Promise.allSettled(adding)
      adding = []
      for (const one of results)
        if (one.status === 'fulfilled') printLine(invocation.isJson ? jsonText(one.value) : one.value.id)
      const failed = results.flatMap((one, index) => (one.status === 'rejected' ? count + index + 1 : []))
      count += results.length
      if (failed.length === 0) return
      if (count > 1)
        notice(
          invocation,
          `${countOf(failed.length, 'job')} of the first ${count} failed, beginning with job ${failed[0]}`,
        )
      throw results.find((one) => one.status === 'rejected')!.reason as Error
    }
    if (value !== undefined) return add(value) ?? chunk().then(() => watch.report(invocation))
    if (process.stdin.isTTY) notice(invocation, 'type one job a line, and end with Ctrl-D')
    const source = {
      topic: name,
      format: 'lines',
      encoding,
      headers: [],
      nullIfEmpty: false,
      ignorePartition: false,
    } as const
    const record = ({ value: line }: { readonly value: Value }): undefined =>
      line?.length === 0 ? void blankCount++ : add(line)
    await readRecords(process.stdin, source, { record, chunk }).catch(async (error: unknown) => {
      // The lines before an unreadable one were added.
      await chunk()
      throw error
    })
    watch.report(invocation)
    if (blankCount > 0) notice(invocation, `left out ${countOf(blankCount, 'empty line')}`)
    if (count === 0) notice(invocation, 'added nothing, because the input has no jobs')
  })
}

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
  const { orderBy, attempts, backoff, timeLimit: timeoutMs, maxJobs = Number.POSITIVE_INFINITY } = options
  requireProgram(command[0]!)
  const ending = new AbortController()
  let [startedCount, endedCount] = [0, 0]
  const stopListening = onInterrupt(() => {
    if (startedCount > endedCount) notice(invocation, `finishing ${countOf(startedCount - endedCount, 'job')} ...`)
    ending.abort()
  })
  const handler = (job: Job<Value, Value>, attempt: JobAttempt): Promise<void> => {
    if (++startedCount >= maxJobs) ending.abort()
    return runCommand(command, job, attempt).finally(() => endedCount++)
  }
  const onError = (error: unknown, job: { readonly id: string; readonly attempt: number }): void =>
    notice(invocation, visibleInLine(`attempt ${job.attempt} of job ${job.id} failed: ${(error as Error).message}`))
  const concurrency = Math.min(options.concurrency, maxJobs)
  const work = {
    concurrency,
    orderBy,
    retry: { attempts, backoff },
    timeoutMs,
    onError,
    signal: ending.signal,
    endOnSignal: false,
  }
  await withClient(invocation, (client) => {
    if (process.stderr.isTTY) notice(invocation, `waiting for jobs of ${name}; Ctrl-C stops`)
    return queueOf(client, name, options).work(work, handler)
  }).finally(stopListening)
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

/** The last line on the command's stderr becomes the job's reason. */
function runCommand(
  [program, ...words]: readonly string[],
  job: Job<Value, Value>,
  { attempt, signal }: JobAttempt,
): Promise<void> {
  const key = (job.record.keyText() ?? '').replaceAll('\0', '\ufffd').slice(0, 10_000)
  const env = { ...process.env, JOB_ID: job.id, JOB_KEY: key, JOB_ATTEMPT: String(attempt) }
  // In a process group of its own, Ctrl-C doesn't reach it, and the time limit reaches all its children.
  const child = spawn(program!, words, {
    env,
    stdio: ['pipe', 'inherit', 'pipe'],
    detached: process.platform !== 'win32',
  })
  let tail = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    process.stderr.write(text)
    tail = (tail + text).slice(-2000)
  })
  // A command need not read its input.
  child.stdin.on('error', () => undefined).end(job.value ?? '')
  signal.addEventListener('abort', () => {
    kill(child, 'SIGTERM')
    setTimeout(() => kill(child, 'SIGKILL'), killAfterMs)
  })
  return new Promise((resolve, reject) => {
    child.on('error', reject).on('close', (code, killedBy) => {
      if (code === 0) return resolve()
      const lastLine = tail.trim().split('\n').at(-1)!
      const end = killedBy === null ? `exit code ${code}` : `killed by ${killedBy}`
      const message = lastLine === '' ? end : `${end}: ${lastLine}`
      reject(Object.assign(new Error(message), { retriable: code !== rejectingExitCode }))
    })
  })
}

function kill(child: ChildProcess, signal: NodeJS.Signals): void {
  try {
    process.kill(-child.pid!, signal)
  } catch {
    child.kill(signal)
  }
}
