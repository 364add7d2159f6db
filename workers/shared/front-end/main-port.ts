/**
 * The port from a front-end worker to main.
 * Runs on: front-end workers. Touches: its port.
 */
import { parentPort, receiveMessageOnPort } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FromFrontEnd, ToFrontEnd } from '#core/frontend/workers/front-end-messages.js'

export interface MainPort {
  send(message: FromFrontEnd): void
  onMessage(listener: (message: ToFrontEnd) => void): void
  /** Returns a message that has arrived, but has not reached the listener yet. */
  poll(): ToFrontEnd | undefined
}

export function openMainPort(): MainPort {
  const port = parentPort
  if (port === null) throw new StreamBusError('USAGE', 'this listener runs in a worker thread only')
  return {
    send: (message) => port.postMessage(message),
    onMessage: (listener) => void port.on('message', listener),
    // Only FrontEndProxy posts to this port.
    poll: () => receiveMessageOnPort(port)?.message as ToFrontEnd | undefined,
  }
}
