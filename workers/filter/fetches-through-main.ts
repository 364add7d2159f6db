/**
 * Serves filters' fetches in a cluster. They read what this broker's replica has, and ask the main thread for the rest.
 * Only that thread knows where a partition is, and whether the local replica still follows its leader.
 * Runs on: filter worker. Touches: its router's fetches, main's port.
 */
import type { RemoteFetch, Fetch } from '#core/frontend/reads/fetch.js'
import type { FetchedForFilter, FetchForFilter } from '#core/frontend/workers/filter-messages.js'

export class FetchesThroughMain {
  private readonly send: (message: FetchForFilter) => void
  private readonly asked = new Map<number, Fetch>()
  private nextId = 0

  constructor(send: (message: FetchForFilter) => void) {
    this.send = send
  }

  remoteFetchOf(fetch: Fetch): RemoteFetch {
    const { service, sink, options } = fetch
    const id = this.nextId++
    let local: Fetch | undefined
    const askMain = (): void => {
      this.asked.set(id, fetch)
      this.send({ kind: 'fetch', id, options })
    }
    const start = (): void => {
      local = service.startHere(
        { ...options, maxWaitMs: 0 },
        {
          canTake: (lengthBytes) => sink.canTake(lengthBytes),
          keepBack: () => sink.keepBack(fetch),
          onBatches: (block, ...offsets) => (block === undefined ? askMain() : sink.onBatches(block, ...offsets)),
          onFetchError: askMain,
        },
      )
    }
    const cancel = (): void => {
      if (local !== undefined) service.cancel(local)
      if (this.asked.delete(id)) this.send({ kind: 'cancelFetch', id })
    }
    return { start, cancel }
  }

  receive({ id, result }: FetchedForFilter): void {
    const fetch = this.asked.get(id)
    this.asked.delete(id)
    fetch?.service.finish(fetch, result)
  }
}
