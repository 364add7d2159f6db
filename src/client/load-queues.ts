/**
 * Loads the code of work queues, so that only pages that use it download it.
 * Runs on: main thread of clients, browsers. Touches: the files beside the client.
 */
import { loadPart } from './load-part.js'
import type * as Queues from './queues/queues.js'

export function loadQueues(): Promise<typeof Queues> {
  return loadPart(import('./queues/queues.js'))
}
