/**
 * The terminal that a live view draws on. It uses the alternate screen, and restores the previous one however the
 * process ends (except on SIGKILL).
 * Runs on: main. Touches: stdin, stdout, signals.
 */
import { keysOf } from './keys.js'

const enterScreen = '\x1b[?1049h\x1b[?25l\x1b[?7l'
const leaveScreen = '\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l'
/** For a pseudo-terminal that does not know its size. */
const usualSize = { rows: 24, columns: 80 } as const

export interface TerminalSize {
  readonly rows: number
  readonly columns: number
}

export interface TerminalEvents {
  key(name: string): void
  /** Called when everything must be redrawn, because the size changed or another program used the screen. */
  redraw(): void
  /** Called when the process gets a signal to end, or the terminal is gone. */
  end(signal: NodeJS.Signals): void
}

/** Longer than the process takes to stop. The timer doesn't fire while it is stopped. */
const stopMs = 50
const endSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export class Terminal {
  private readonly events: TerminalEvents
  private isOpen = false
  private isEntered = false
  private readonly onData = (chunk: Buffer | string) => {
    for (const key of keysOf(chunk.toString())) this.events.key(key)
  }
  private readonly onResize = () => this.events.redraw()
  private readonly onSignal = (signal: NodeJS.Signals) => this.events.end(signal)
  private readonly onContinue = () => {
    if (this.isEntered || !this.isOpen) return
    this.enter()
    this.events.redraw()
  }
  /** Runs before Node.js prints an uncaught error, so that the error stays on the screen. */
  private readonly onExit = () => this.leave()
  private readonly onLost = () => this.events.end('SIGHUP')

  constructor(events: TerminalEvents) {
    this.events = events
  }

  /** Whether there is a terminal to draw on and to read keys from. */
  static isThere(): boolean {
    return process.stdout.isTTY === true && process.stdin.isTTY === true && process.env['TERM'] !== 'dumb'
  }

  get size(): TerminalSize {
    const { rows, columns } = process.stdout
    return { rows: rows > 0 ? rows : usualSize.rows, columns: columns > 0 ? columns : usualSize.columns }
  }

  open(): void {
    this.isOpen = true
    process.on('exit', this.onExit)
    for (const signal of endSignals) process.on(signal, this.onSignal)
    process.on('SIGCONT', this.onContinue)
    process.stdout.on('resize', this.onResize)
    process.stdout.on('error', this.onLost)
    process.stdin.on('data', this.onData)
    process.stdin.on('end', this.onLost)
    process.stdin.on('error', this.onLost)
    this.enter()
  }

  close(): void {
    this.leave()
    this.isOpen = false
    process.off('exit', this.onExit)
    for (const signal of endSignals) process.off(signal, this.onSignal)
    process.off('SIGCONT', this.onContinue)
    process.stdout.off('resize', this.onResize)
    process.stdout.off('error', this.onLost)
    process.stdin.off('data', this.onData)
    process.stdin.off('end', this.onLost)
    process.stdin.off('error', this.onLost)
    process.stdin.pause()
  }

  write(text: string): void {
    process.stdout.write(text)
  }

  /**
   * Handles Ctrl-Z: returns the terminal to the shell until the shell resumes the process. Without such a shell, it
   * resumes at once.
   */
  suspend(): void {
    this.leave()
    process.kill(0, 'SIGTSTP')
    setTimeout(this.onContinue, stopMs)
  }

  private enter(): void {
    if (this.isEntered) return
    this.isEntered = true
    process.stdin.setRawMode(true)
    process.stdin.resume()
    this.write(enterScreen)
  }

  private leave(): void {
    if (!this.isEntered) return
    this.isEntered = false
    // Writes to a terminal are synchronous, so this one completes before the process ends.
    this.write(leaveScreen)
    process.stdin.setRawMode(false)
  }
}
