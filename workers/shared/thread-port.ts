/**
 * The part of its thread's port that a worker needs, so that a test can drive the worker without a thread.
 * Runs on: every worker without an event loop. Touches: its port.
 */
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads'

export interface ThreadPort<In, Out> {
  /**
   * Returns the next message, if there is one. Call it after parking the doorbell, because a sender rings it after
   * posting.
   */
  receive(): In | undefined
  say(message: Out): void
}

/** Reads the port without an event loop. */
export function threadPortOf<In, Out>(port: MessagePort): ThreadPort<In, Out> {
  return {
    receive: () => (receiveMessageOnPort(port) as { message: In } | undefined)?.message,
    say: (message) => port.postMessage(message),
  }
}

/** What a worker's step returns instead of a sleep time when the worker has finished for good. */
export const ended = -1
