/**
 * Loads the code of work queues, so that only pages that use it download it.
 * Runs on: main thread of clients, browsers. Touches: the files beside the client.
 */
import { loadPart } from './load-part.js'
import type * as Queues from './queues/queues.js'

let loaded: Promise<typeof Queues> | undefined

/** An import costs more than adding a job, and programs make a queue object for each. */
export function loadQueues(): Promise<typeof Queues> {
  if (loaded === undefined) (loaded = loadPart(import('./queues/queues.js'))).catch(() => (loaded = undefined))
  return loaded
}
