/**
 * The delay between two polls of the broker. It ends early when an answer is needed, or the user returns to the tab or
 * leaves the page.
 * Runs on: browsers. Touches: a timer.
 */
export class PollDelay {
  private end = () => {}

  /** If `ms` is undefined, waits until `wake` is called. */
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
