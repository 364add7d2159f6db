/**
 * The client of one checkout, in a process that stays through all rounds and so stays warm, as Kafka's JVM does.
 * Runs on: main. Touches: that process.
 */
import type { ChildProcess } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { end, isRunning, Said, start } from '../support/processes.js'
import type { Loads } from './main.js'

const program = fileURLToPath(new URL('main.js', import.meta.url))
/** What a load may take besides its seconds: connecting, and reading back. */
const besidesSeconds = 90

export class ClientProcess {
  private readonly checkout: string
  private running: { readonly child: ChildProcess; readonly said: Said } | undefined

  constructor(checkout: string) {
    this.checkout = checkout
  }

  /** Runs one load at a time. A load that fails ends the process, and the next one starts another. */
  run<Name extends keyof Loads>(name: Name, load: Parameters<Loads[Name]>[1]): ReturnType<Loads[Name]> {
    if (this.running === undefined || !isRunning(this.running.child)) {
      const child = start(process.execPath, [program, this.checkout], { stdio: ['ignore', 'pipe', 'pipe', 'ipc'] })
      this.running = { child, said: new Said(child) }
    }
    const { child, said } = this.running
    const limitSeconds = (load.seconds + load.warmUpSeconds) * 3 + besidesSeconds
    const timer = setTimeout(() => void end(child), limitSeconds * 1000)
    const answer = new Promise((resolve, reject) => {
      const fail = (): void => reject(new Error(said.text || `the client gave no answer within ${limitSeconds} s`))
      child.once('close', fail).once('message', (result) => {
        child.off('close', fail)
        resolve(result)
      })
      child.send({ name, load })
    })
    // The process answers with the result of the named function.
    return answer.finally(() => clearTimeout(timer)) as ReturnType<Loads[Name]>
  }
}
