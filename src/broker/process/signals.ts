/**
 * The signals of a broker's process: stop, stop at once, reload.
 * Runs on: main. Touches: the process's signal handlers, the controlling terminal's name.
 */
import { closeSync, openSync } from 'node:fs'

const stopSignals = ['SIGTERM', 'SIGINT'] as const
export type StopSignal = (typeof stopSignals)[number] | 'SIGHUP'

export interface SignalOptions {
  readonly onReload: () => void
  /** Whether the process has a terminal. Tests replace it. */
  readonly hasTerminal?: () => boolean
  readonly nowMs?: () => number
  readonly stopAtOnce?: () => void
}

/** Ctrl-C reaches a broker under `npm start` twice: from the terminal, and from npm, which passes it on. */
const sameStopMs = 500

/**
 * The first signal stops the broker cleanly. A later one stops it at once: the journals keep what was acknowledged.
 * SIGHUP reloads, unless the terminal that started the broker was closed: then it stops too.
 */
export function listenToSignals({
  onReload,
  hasTerminal = terminalIsThere,
  nowMs = () => performance.now(),
  stopAtOnce = () => process.exit(130),
}: SignalOptions): Promise<StopSignal> {
  const hadTerminal = hasTerminal()
  return new Promise((resolve) => {
    let firstMs: number | undefined
    const stop = (name: StopSignal): void => {
      if (firstMs === undefined) {
        firstMs = nowMs()
        resolve(name)
      } else if (nowMs() - firstMs >= sameStopMs) stopAtOnce()
    }
    for (const name of stopSignals) process.on(name, () => stop(name))
    let isHungUp = false
    process.on('SIGHUP', () => {
      if (!hadTerminal || hasTerminal()) return onReload()
      // A closed terminal causes two SIGHUPs: one to the session leader, and one to the foreground processes.
      if (!isHungUp) stop('SIGHUP')
      isHungUp = true
    })
  })
}

/** A process can't open /dev/tty once its terminal has been closed. */
function terminalIsThere(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'))
    return true
  } catch {
    return false
  }
}

/**
 * Ends the process by an unhandled SIGHUP. On a normal exit, Node.js aborts when it can't restore the closed terminal.
 */
export function endAsHungUp(): void {
  process.removeAllListeners('SIGHUP')
  process.kill(process.pid, 'SIGHUP')
}
