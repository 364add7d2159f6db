/**
 * Delays a principal's new filters while it has used more than its share of the thread for compiling.
 * Runs on: filter worker. Touches: nothing. The gateway bounds how many a principal has, waiting or not.
 */
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { ToFilter } from '#core/frontend/workers/filter-messages.js'

/** Typical filters compile in a fraction of this time. */
const cheapMs = 2

export class CompileThrottle {
  private readonly loop: Pick<EventLoop, 'nowMs' | 'after'>
  private readonly handle: (message: ToFilter) => void
  /** For each throttled sender, the messages for its filters that are not open yet, by filter. */
  private readonly queues = new Map<number, Map<number, ToFilter[]>>()

  constructor(loop: Pick<EventLoop, 'nowMs' | 'after'>, handle: (message: ToFilter) => void) {
    this.loop = loop
    this.handle = handle
  }

  receive(message: ToFilter): void {
    if (message.kind === 'open') return this.open(message)
    const queue = Array.from(this.queues.values()).find((one) => one.has(message.id))
    if (queue === undefined) this.handle(message)
    else if (message.kind === 'close') queue.delete(message.id)
    else queue.get(message.id)!.push(message)
  }

  private open(message: Extract<ToFilter, { kind: 'open' }>): void {
    const { loop, queues } = this
    const { id, sender } = message
    if (queues.has(sender)) return void queues.get(sender)!.set(id, [message])
    const startMs = loop.nowMs()
    this.handle(message)
    const tookMs = loop.nowMs() - startMs
    if (tookMs <= cheapMs) return
    const queue = new Map<number, ToFilter[]>()
    queues.set(sender, queue)
    loop.after(tookMs, () => {
      queues.delete(sender)
      for (const waiting of Array.from(queue.values()).flat()) this.receive(waiting)
    })
  }
}
