/**
 * Loads the code for consumer groups and `run`, so that only pages that use it download it.
 * Runs on: main thread of clients, browsers. Touches: the files beside the client.
 */
import { loadPart } from './load-part.js'
import type * as Processing from './processing/index.js'

export function loadProcessing(): Promise<typeof Processing> {
  return loadPart(import('./processing/index.js'))
}
