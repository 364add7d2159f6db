/**
 * An AbortController that also follows other signals and can time out. Older browsers lack AbortSignal.any.
 * Runs on: main thread of clients, browsers. Touches: a timer, listeners of the signals.
 */

/** Each signal gets one listener, however many scopes follow it, because Node.js warns above ten. */
const followers = new WeakMap<AbortSignal, Set<Scope>>()
/** A shared error avoids capturing a stack trace per request. */
const over = new Error('the request is over')

function followersOf(signal: AbortSignal): Set<Scope> {
  const known = followers.get(signal)
  if (known !== undefined) return known
  const scopes = new Set<Scope>()
  followers.set(signal, scopes)
  signal.addEventListener('abort', () => {
    for (const scope of scopes) scope.end(signal.reason)
  })
  return scopes
}

export class Scope {
  private readonly controller = new AbortController()
  readonly signal: AbortSignal = this.controller.signal
  private readonly parents: readonly AbortSignal[]

  constructor(...parents: (AbortSignal | undefined)[]) {
    this.parents = parents.filter((parent) => parent !== undefined)
    for (const parent of this.parents) followersOf(parent).add(this)
    const aborted = this.parents.find((parent) => parent.aborted)
    if (aborted !== undefined) this.end(aborted.reason)
  }

  /** Waits for `work` until the scope ends. The scope ends if the work takes longer than `timeoutMs`. */
  async wait<Result>(work: Promise<Result>, timeoutMs?: number): Promise<Result> {
    const { signal } = this
    const timeOut = () => this.end(new Error(`no answer within ${Math.round(timeoutMs!)} ms`))
    const timer = timeoutMs === undefined ? undefined : setTimeout(timeOut, timeoutMs)
    let stop!: () => void
    try {
      return await new Promise((resolve, reject) => {
        stop = () => reject(signal.reason as Error)
        work.then(resolve, reject)
        if (signal.aborted) stop()
        signal.addEventListener('abort', stop)
      })
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', stop)
    }
  }

  end(reason: unknown = over): void {
    for (const parent of this.parents) followersOf(parent).delete(this)
    this.controller.abort(reason)
  }
}
