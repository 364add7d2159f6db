/**
 * A server of the comparison: started and timed until its first answer, its CPU time and memory read, ended.
 * Runs on: main. Touches: a process, loopback.
 */
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { largestResidentMiBOf, residentMiBOf } from '#src/tools/bench/process-cpu.js'
import { cpuSecondsOf, end, isRunning, pause, Said, start } from './processes.js'

/** On two busy cores, Kafka can take over a minute to recover from a kill. */
const startLimitMs = 180_000
const askAgainMs = 2
const answerLimitMs = 5_000

/** How to ask a server whether it is ready: what is sent, and what the answer must hold. */
export interface Probe {
  /** The authority of a server with TLS. */
  readonly ca?: Buffer
  readonly question: Uint8Array | string
  isReady(answer: Buffer): boolean
}

export class ServerProcess {
  /** Resolves when it has answered a question as one that is ready. */
  static async start(
    command: string,
    args: readonly string[],
    port: number,
    probe: Probe,
    options: SpawnOptions = {},
  ): Promise<ServerProcess> {
    const startedMs = performance.now()
    const child = start(command, args, options)
    const server = new ServerProcess(child, port, () => ServerProcess.start(command, args, port, probe, options))
    while (!(await answers(port, probe))) {
      if (!isRunning(child)) throw new Error(`${command} ended before it was ready: ${server.said.text}`)
      if (performance.now() - startedMs > startLimitMs) {
        await end(child)
        throw new Error(`${command} was not ready within ${startLimitMs / 1000} s: ${server.said.text}`)
      }
      await pause(askAgainMs)
    }
    server.readyMs = performance.now() - startedMs
    return server
  }

  readyMs = 0
  readonly said: Said
  private readonly child: ChildProcess
  readonly address: string
  /** Starts the same command again, once this process has ended. */
  readonly startAgain: () => Promise<ServerProcess>

  private constructor(child: ChildProcess, port: number, startAgain: () => Promise<ServerProcess>) {
    this.startAgain = startAgain
    this.child = child
    this.said = new Said(child)
    this.address = `127.0.0.1:${port}`
  }

  get pid(): number {
    return this.child.pid!
  }

  get isRunning(): boolean {
    return isRunning(this.child)
  }

  cpuSeconds(): number {
    return cpuSecondsOf(this.pid)
  }

  /** A broker settles records after it has acknowledged them. That work belongs to the run that wrote them. */
  async cpuSecondsOnceQuiet(): Promise<number> {
    for (let tries = 0; tries < 25; tries++) {
      const before = this.cpuSeconds()
      await pause(200)
      if (this.cpuSeconds() - before < 0.015) break
    }
    return this.cpuSeconds()
  }

  residentMiB(): number {
    return residentMiBOf(this.pid) ?? Number.NaN
  }

  largestResidentMiB(): number {
    return largestResidentMiBOf(this.pid) ?? Number.NaN
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    return end(this.child, signal)
  }
}

/** Whether the server gives the wanted answer now. */
export function answers(port: number, probe: Probe, host = '127.0.0.1'): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = probe.ca === undefined ? connect({ host, port }) : connectTls({ host, port, ca: probe.ca })
    let answer = Buffer.alloc(0)
    const finish = (isReady: boolean) => {
      socket.destroy()
      resolve(isReady)
    }
    socket.setTimeout(answerLimitMs, () => finish(false))
    socket.once('connect', () => socket.write(probe.question))
    socket.once('error', () => finish(false))
    socket.once('close', () => finish(false))
    socket.on('data', (bytes: Buffer) => {
      answer = Buffer.concat([answer, bytes])
      if (probe.isReady(answer)) finish(true)
    })
  })
}
