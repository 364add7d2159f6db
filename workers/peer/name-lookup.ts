/**
 * Resolves one name, with at most one call in flight. A call can hang for many seconds and can't be cancelled, so
 * further calls would only queue in libuv's pool.
 * Runs on: peer worker. Touches: the system's resolver.
 */
import { lookup } from 'node:dns'

const shortestPauseMs = 400
/** A call that takes longer counts as failed until it returns. */
const patienceMs = 1000

export class NameLookup {
  private readonly name: string
  private readonly onResult: (addresses: readonly string[]) => void
  private startedMs = Number.NEGATIVE_INFINITY
  private isBusy = false

  /** `onResult` receives an empty list if the name doesn't resolve. */
  constructor(name: string, onResult: (addresses: readonly string[]) => void) {
    this.name = name
    this.onResult = onResult
  }

  refresh(): void {
    const elapsedMs = performance.now() - this.startedMs
    if (this.isBusy && elapsedMs > patienceMs) this.onResult([])
    if (this.isBusy || elapsedMs < shortestPauseMs) return
    this.isBusy = true
    this.startedMs = performance.now()
    lookup(this.name, { all: true }, (error, found) => {
      this.isBusy = false
      this.onResult(error === null ? found.map(({ address }) => address) : [])
    })
  }
}
