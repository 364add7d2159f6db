/**
 * Starts the heartbeat thread in Node.js from a source string, because a bundled program has no separate files.
 * Runs on: main thread of clients. Touches: a worker thread.
 */
import { Worker } from 'node:worker_threads'
import { nodeHeartbeats } from './node-thread-source.generated.js'
import { tlsFields } from './node-socket.js'
import type { HeartbeatThread, StartHeartbeats } from './platform.js'

export const startHeartbeatThread: StartHeartbeats = (onReply): HeartbeatThread => {
  // Don't pass on this process's options, such as modules to preload.
  const worker = new Worker(nodeHeartbeats, { eval: true, execArgv: [], name: 'streambus-heartbeats', stdin: false })
  worker.on('message', onReply)
  // If the worker fails, the program's own thread sends the heartbeats.
  worker.on('error', () => {})
  worker.unref()
  return {
    post: (command) => {
      if (command.kind !== 'open') return worker.postMessage(command)
      worker.postMessage({ ...command, address: { ...command.address, tls: tlsFields(command.address.tls) } })
    },
    end: () => void worker.terminate(),
  }
}
