/**
 * The time between two questions to the broker. It ends early when somebody needs an answer, comes back to the tab, or
 * leaves the page.
 * Runs on: browsers. Touches: a timer.
 */
export class PollDelay {
  private end = () => {}

  /** Without a time: until `wake`. */
  take(ms: number | undefined, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const timer = ms === undefined ? undefined : setTimeout(() => this.end(), ms)
      const end = () => {
        clearTimeout(timer)
        signal.removeEventListener('abort', end)
        document.removeEventListener('visibilitychange', end)
        resolve()
      }
      this.end = end
      if (signal.aborted) return end()
      signal.addEventListener('abort', end)
      document.addEventListener('visibilitychange', end)
    })
  }

  wake(): void {
    this.end()
  }
}
