/**
 * A process that times the cases of one version. Each version gets its own, so they share no heap and no compiled code.
 * Runs on: the gate's process.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'

export interface Timer {
  readonly names: readonly string[]
  /** Runs the case once; returns the processor time of one operation. */
  seconds(name: string): Promise<number>
  close(): void
}

/** `folder` holds the built `*-cases.js`. */
export async function startTimer(folder: string): Promise<Timer> {
  const child = fork(new URL('./timer-main.js', import.meta.url), [folder])
  const ended = once(child, 'exit').then(() => undefined)
  async function answer<Answer>(): Promise<Answer> {
    const message = await Promise.race([once(child, 'message'), ended])
    if (message === undefined) throw new Error(`the cases in ${folder} failed; see the output above`)
    return message[0] as Answer
  }
  return {
    names: await answer<string[]>(),
    seconds(name) {
      child.send(name)
      return answer<number>()
    },
    close: () => void child.kill(),
  }
}
