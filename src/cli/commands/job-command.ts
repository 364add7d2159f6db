/**
 * Runs the command of one attempt. Its processes end with that attempt, and with the worker, however that ends.
 * Runs on: main. Touches: stderr; a process group for each job, and one watching shell.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import type { Socket } from 'node:net'
import { devNull } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { durationText } from '#core/base/text/quantities.js'
import { interrupted } from '#src/client/queues/job-runner.js'

/** EX_DATAERR of sysexits.h. */
const rejectingExitCode = 65
const killAfterMs = 1000
/** A cancelled attempt must be over before its job goes back. */
const killCancelledAfterMs = 500
const lookMs = 20
/** What a command leaves behind gets this long to finish its output, as `tee` does. */
const lastOutputMs = 200
/** Pipes can outlast their commands, so a shortage may pass even if none runs. This is about five seconds. */
const maxLoneTries = 25
/** Windows has no process groups, and ends the children of a process by itself. */
const hasGroups = process.platform !== 'win32'
/** Each line names all groups that run. The input ends when the worker has ended, also by SIGKILL. */
const watchScript = 'while read -r line; do groups=$line; done; for id in $groups; do kill -9 "-$id"; done'

export interface CommandRun {
  readonly input: Uint8Array | string
  readonly env: NodeJS.ProcessEnv
  readonly signal: AbortSignal
}

export class JobCommands {
  /** Set when a signal has asked the worker to stop. */
  isStopping = false
  /** Set if the command can't be started, which would use up the attempts of every job. */
  failure: StreamBusError | undefined
  private readonly command: readonly string[]
  private readonly timeLimitMs: number
  private readonly groups = new Set<number>()
  private readonly watcher: Socket | undefined

  constructor(command: readonly string[], timeLimitMs: number) {
    this.command = command
    this.timeLimitMs = timeLimitMs
    if (!hasGroups) return
    const shell = spawn('/bin/sh', ['-c', watchScript], { stdio: ['pipe', 'ignore', 'ignore'], detached: true })
    shell.on('error', () => undefined).unref()
    this.watcher = (shell.stdin as Socket).on('error', () => undefined).unref()
  }

  /** The last line on the command's stderr becomes the job's reason. */
  async run({ input, env, signal }: CommandRun): Promise<void> {
    const child = await this.start(env, signal)
    const pid = child.pid!
    let tail = ''
    child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      process.stderr.write(text)
      tail = (tail + text).slice(-2000)
    })
    // A command need not read its input.
    child.stdin!.on('error', () => undefined).end(input)
    const closed = once(child, 'close').catch(() => undefined)
    const isInTime = await once(child, 'exit', { signal: AbortSignal.any([signal, this.timeLimit(child)]) }).then(
      () => true,
      () => false,
    )
    if (isInTime) await Promise.race([closed, sleep(lastOutputMs, undefined, { ref: false })])
    await endGroup(child, signal.aborted ? killCancelledAfterMs : killAfterMs)
    this.groups.delete(pid)
    this.tellWatcher()
    // A process that has left the group may still hold the pipes.
    for (const pipe of [child.stdin, child.stderr]) (pipe as Socket).unref()
    if (isInTime && child.exitCode === 0) return
    signal.throwIfAborted()
    const { exitCode, signalCode } = child
    // Ctrl-C reaches a command that is just being started, and systemd signals every process of a service.
    if (isInTime && this.isStopping && (signalCode === 'SIGINT' || signalCode === 'SIGTERM')) throw interrupted
    const usualEnd = signalCode === null ? `exit code ${exitCode}` : `killed by ${signalCode}`
    const end = isInTime ? usualEnd : `the command took longer than --time-limit (${durationText(this.timeLimitMs)})`
    const lastLine = tail.trim().split('\n').at(-1)!
    const retriable = !isInTime || exitCode !== rejectingExitCode
    throw Object.assign(new Error(lastLine === '' ? end : `${end}: ${lastLine}`), { retriable })
  }

  close(): void {
    this.watcher?.end()
  }

  /** A job is not to blame if its neighbours have used up the open files or processes, so it waits for one to end. */
  private async start(env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<ChildProcess> {
    const [program, ...words] = this.command
    for (let loneTries = 0; ; loneTries = this.groups.size === 0 ? loneTries + 1 : 0) {
      // In a process group of its own, Ctrl-C doesn't reach it, and the time limit reaches all its children.
      const child = hasSpareFiles()
        ? spawn(program!, words, { env, stdio: ['pipe', 'inherit', 'pipe'], detached: hasGroups })
        : undefined
      if (child?.pid !== undefined) {
        this.groups.add(child.pid)
        this.tellWatcher()
        return child
      }
      const code = child ? ((await once(child, 'error')) as [NodeJS.ErrnoException])[0].code! : 'EMFILE'
      const isShortage = ['EMFILE', 'ENFILE', 'EAGAIN'].includes(code)
      if (!isShortage || loneTries >= maxLoneTries) {
        const remedy = isShortage
          ? 'Raise the limits on open files and processes, with ulimit -n and ulimit -u.'
          : 'Check the path, the permissions, and the #! line of a script, which must not end with CRLF.'
        this.failure ??= new StreamBusError('USAGE', `"${program}" can't be started: ${code}`, { remedy })
        throw interrupted
      }
      await sleep(10 * lookMs, undefined, { signal })
    }
  }

  private timeLimit(child: ChildProcess): AbortSignal {
    const late = new AbortController()
    const timer = setTimeout(() => late.abort(), this.timeLimitMs)
    child.once('exit', () => clearTimeout(timer))
    return late.signal
  }

  private tellWatcher(): void {
    this.watcher?.write(`${[...this.groups].join(' ')}\n`)
  }
}

/** `spawn` needs six. If it finds only four or five, Node.js never closes two of them. */
function hasSpareFiles(): boolean {
  const files: number[] = []
  try {
    while (files.length < 6) files.push(openSync(devNull, 'r'))
    return true
  } catch {
    return false
  } finally {
    for (const file of files) closeSync(file)
  }
}

async function endGroup(child: ChildProcess, graceMs: number): Promise<void> {
  let isAlive = signalGroup(child, 'SIGTERM')
  for (let waitedMs = 0; isAlive && waitedMs < graceMs; waitedMs += lookMs) {
    await sleep(lookMs)
    isAlive = signalGroup(child, 0)
  }
  if (isAlive) signalGroup(child, 'SIGKILL')
  if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
}

/** Returns false if no process is left. */
function signalGroup(child: ChildProcess, signal: NodeJS.Signals | 0): boolean {
  try {
    return hasGroups ? process.kill(-child.pid!, signal) : child.kill(signal)
  } catch {
    return false
  }
}
