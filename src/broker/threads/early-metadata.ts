/**
 * Starts the metadata worker's thread before it is even known whether a broker will run, because it takes as long to
 * load as the main thread.
 * Runs on: main. Touches: a worker thread.
 */
import { MetadataHandle } from './metadata-handle.js'
import { workersIn } from '../test-hooks.js'
import { findWorkers } from '../worker-files.js'

/**
 * The caller must pass the handle to a broker or terminate it, or the process won't exit. Throws UNSUITABLE_RUNTIME.
 */
export function startMetadataEarly(): MetadataHandle {
  return new MetadataHandle(workersIn(findWorkers()))
}
