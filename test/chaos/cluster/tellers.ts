/**
 * Starts and kills the bank's tellers, and counts what they report.
 * Runs on: the process of a chaos run. Touches: teller processes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

const tellerFile = fileURLToPath(new URL('./teller-main.js', import.meta.url))

export class Tellers {
  /** How often a teller has found its sum right. */
  sums = 0
  /** By teller: its newest transfer that was acknowledged. */
  readonly versions = new Map<string, number>()
  private readonly running = new Map<string, ChildProcess>()
  private readonly servers: readonly string[]
  private readonly onEnd: (name: string, said: string) => void

  /** `onEnd` is called for a teller that ends by itself. */
  constructor(servers: readonly string[], onEnd: (name: string, said: string) => void) {
    this.servers = servers
    this.onEnd = onEnd
  }

  /** The teller rests for up to `maxPauseMs` between its transfers. */
  hire(name: string, maxPauseMs = 20): void {
    const teller = spawn(process.execPath, [tellerFile, name, this.servers.join(), `${maxPauseMs}`])
    let said = ''
    createInterface({ input: teller.stdout }).on('line', (line) => {
      if (line === 'sum') this.sums++
      else this.versions.set(name, Number(line))
    })
    teller.stderr.setEncoding('utf8').on('data', (text: string) => (said += text))
    teller.on('close', (_code, signal) => {
      this.running.delete(name)
      if (signal !== 'SIGKILL') this.onEnd(name, said)
    })
    this.running.set(name, teller)
  }

  async kill(name: string): Promise<void> {
    const teller = this.running.get(name)
    if (teller === undefined) return
    teller.kill('SIGKILL')
    await once(teller, 'close')
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.running.keys()].map((name) => this.kill(name)))
  }
}
