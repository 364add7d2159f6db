/**
 * Runs the fetches that the filter worker can't serve from this broker's own copy.
 * Runs on: main. Touches: the router's fetches and blocks.
 */
import type { FetchedForFilter, FetchForFilter } from '../workers/filter-messages.js'
import type { Fetch } from './fetch.js'
import type { Router } from '../router.js'

export class FetchesForFilters {
  private readonly router: Router
  private readonly send: (message: FetchedForFilter) => void
  private readonly running = new Map<number, Fetch>()
  private isClosed = false

  constructor(router: Router, send: (message: FetchedForFilter) => void) {
    this.router = router
    this.send = send
  }

  receive(message: FetchForFilter): void {
    const { id } = message
    if (message.kind === 'cancelFetch' || this.isClosed) return this.cancel(id)
    const answer = (code: number, highWatermark: number, logStartOffset: number, bytes = new Uint8Array(0)): void => {
      this.running.delete(id)
      this.send({ kind: 'fetched', id, result: { code, highWatermark, logStartOffset, bytes } })
    }
    const fetch = this.router.fetches.start(message.options, {
      canTake: () => true,
      keepBack: () => undefined,
      onBatches: (block, highWatermark, logStartOffset) => {
        answer(0, highWatermark, logStartOffset, block?.bytes.slice(block.start, block.end))
        if (block !== undefined) this.router.blocks.release(block)
      },
      onFetchError: answer,
    })
    this.running.set(id, fetch)
  }

  /** Call this when the worker has ended. */
  close(): void {
    this.isClosed = true
    for (const id of this.running.keys()) this.cancel(id)
  }

  private cancel(id: number): void {
    const fetch = this.running.get(id)
    if (fetch !== undefined) this.router.fetches.cancel(fetch)
    this.running.delete(id)
  }
}
