/**
 * Starts the shared worker, or joins the one that another tab has started.
 * Runs on: browsers; it throws anywhere else. Touches: the worker, the page's `pagehide` event.
 */
import type { WorkerListener, WorkerPort } from './shared-carrier.js'
import type { TabMessage, WorkerReply } from './tab-adapter.js'

// This file is also compiled with the types of Node.js, which lack these.
declare class SharedWorker {
  constructor(url: string | URL, options: { name: string })
  onerror: () => void
  readonly port: {
    onmessage: (event: { readonly data: WorkerReply }) => void
    postMessage(message: TabMessage): void
    close(): void
  }
}
declare function addEventListener(type: 'pagehide', listener: () => void, options: { signal: AbortSignal }): void

export function connectToWorker(url: string | undefined, listener: WorkerListener): WorkerPort {
  // Bundlers copy the worker file only if they see exactly this form, with literal options. Change the name when the
  // messages change, because a tab of an older release may keep its worker alive.
  const worker =
    url === undefined
      ? new SharedWorker(new URL('./streams-worker.js', import.meta.url), { name: 'streambus-1' })
      : new SharedWorker(url, { name: 'streambus-1' })
  const closing = new AbortController()
  worker.onerror = () => listener.failed()
  worker.port.onmessage = ({ data }) => listener.replied(data)
  addEventListener('pagehide', () => listener.hidden(), { signal: closing.signal })
  return {
    post: (message) => worker.port.postMessage(message),
    close: () => {
      closing.abort()
      worker.port.close()
    },
  }
}
