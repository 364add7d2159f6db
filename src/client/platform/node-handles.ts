/**
 * The sockets and timers of one client. They keep the process alive, until a signal has stopped the client's runs.
 * Runs on: main thread of clients. Touches: those sockets and timers.
 */
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Connection } from '../connection.js'
import { onStopSignal } from './node-signals.js'
import { NodeSocket } from './node-socket.js'
import type { Platform } from './platform.js'

const lookAgainMs = 50

export function handlesOfClient(): Pick<Platform, 'openSocket' | 'ticksBy' | 'onStopSignal' | 'closeWhenRead'> {
  let sockets: NodeSocket[] = []
  const timers = new Map<Connection, NodeJS.Timeout>()
  let isEnding = false
  const unrefAll = (): void => {
    for (const handle of [...sockets, ...timers.values()]) handle.unref()
  }
  /** The program's own cleanup may still be using the client. */
  const stayWhileBusy = (): void => {
    const isBusy = ({ state, isWaiting, isSubscribed }: Connection): boolean =>
      state === 'lost' || (state === 'connected' && (isWaiting || isSubscribed))
    if (timers.keys().some(isBusy)) setTimeout(unrefAll, lookAgainMs)
  }
  const letProcessEnd = (): void => {
    if (!isEnding) process.on('beforeExit', stayWhileBusy)
    isEnding = true
    unrefAll()
  }
  return {
    openSocket(request, listener) {
      const socket = new NodeSocket(request, listener)
      sockets = [...sockets.filter(({ isClosed }) => !isClosed), socket]
      if (isEnding) socket.unref()
      return socket
    },
    ticksBy(connection, timer) {
      for (const known of timers.keys()) if (known.state === 'closed') timers.delete(known)
      timers.set(connection, timer as NodeJS.Timeout)
      if (isEnding) unrefAll()
    },
    onStopSignal: (stop) => onStopSignal({ stop, letProcessEnd }),
    // A broker may have stopped reading a socket. Closing it then would lose the batches in its buffers.
    async closeWhenRead(connection, timeoutMs) {
      const closing = Promise.all(sockets.map((socket) => socket.closeWhenRead(timeoutMs)))
      connection.close()
      if (!(await closing).includes(false)) return
      const error = new StreamBusError('REQUEST_TIMED_OUT', "the broker didn't read all records with acks 0 in time", {
        remedy: 'Some may be lost. Give close() a larger timeoutMs, or use acknowledgements.',
      })
      throw mayBeStored(error)
    },
  }
}
