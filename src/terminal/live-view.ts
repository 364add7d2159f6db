/**
 * Redraws a view repeatedly until a key or a signal ends it.
 * Runs on: main. Touches: the terminal, a timer.
 */
import { FrameDifference } from './frame-difference.js'
import { Terminal, type TerminalSize } from './terminal.js'

export interface LiveView {
  /** The lines of the screen, each cut to the columns. Called for every frame, and after every key. */
  draw(size: TerminalSize): readonly string[]
  /** Handles the keys that `runLiveView` doesn't handle itself. Returning 'end' ends the view. */
  key(name: string): 'end' | undefined
}

export interface LiveViewOptions {
  readonly framesPerSecond: number
  /** Ends the view from outside, as a key would. */
  readonly signal?: AbortSignal
}

/** How the view ended: by a key, or by a signal with which the caller should also exit. */
export type LiveEnd = 'key' | NodeJS.Signals

export async function runLiveView(view: LiveView, options: LiveViewOptions): Promise<LiveEnd> {
  const frames = new FrameDifference()
  let finish: (end: LiveEnd) => void = () => {}
  const ended = new Promise<LiveEnd>((resolve) => {
    finish = resolve
  })
  const terminal = new Terminal({
    key: (name) => {
      if (name === 'ctrl-z') return terminal.suspend()
      if (name === 'ctrl-l') frames.forget()
      if (name === 'ctrl-c' || view.key(name) === 'end') return finish('key')
      draw()
    },
    redraw: () => {
      frames.forget()
      draw()
    },
    // Before the terminal is in raw mode, Ctrl-C arrives as SIGINT, but still counts as a key.
    end: (signal) => finish(signal === 'SIGINT' ? 'key' : signal),
  })
  const draw = () => {
    const { size } = terminal
    const text = frames.next(view.draw(size), size.rows, size.columns)
    if (text !== '') terminal.write(text)
  }
  const onAbort = () => finish('key')
  options.signal?.addEventListener('abort', onAbort, { once: true })
  terminal.open()
  const timer = setInterval(draw, 1000 / options.framesPerSecond)
  try {
    draw()
    return await ended
  } finally {
    clearInterval(timer)
    terminal.close()
    options.signal?.removeEventListener('abort', onAbort)
  }
}

/** Ends the process as an unhandled signal would. */
export function endBySignal(signal: NodeJS.Signals): void {
  process.removeAllListeners(signal)
  process.kill(process.pid, signal)
}
