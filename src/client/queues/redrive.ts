/**
 * The part that a page loads when it sends a queue's dead letters back, which few pages do.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
export { sendBack } from '../processing/dead-letter-reader.js'
