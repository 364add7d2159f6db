/**
 * Drives the links of one thread from its event loop.
 * Runs on: main and socket threads. Touches: the thread's doorbell for links.
 */
import { ReplyPump, type ReplySource } from '#core/frontend/shards/reply-pump.js'
import { eventLoop } from '../event-loop.js'

/** `links` may change between turns. */
export function linkPump(doorbell: SharedArrayBuffer, links: readonly ReplySource[]): ReplyPump {
  return new ReplyPump(eventLoop, doorbell, links, { onTurn: () => {}, afterDrain: () => {}, fanOut: () => false })
}
