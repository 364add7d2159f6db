/**
 * Starts the thread that sends heartbeats in Node.js, from text: a program may be bundled, and then has no files.
 * Runs on: main thread of clients. Touches: a worker thread.
 */
import { Worker } from 'node:worker_threads'
import { nodeHeartbeats } from './node-thread-source.generated.js'
import { tlsFields } from './node-socket.js'
import type { HeartbeatThread, StartHeartbeats } from './platform.js'

export const startHeartbeatThread: StartHeartbeats = (onReply): HeartbeatThread => {
  // Options of this process, such as modules to load first, are not for this thread.
  const worker = new Worker(nodeHeartbeats, { eval: true, execArgv: [], name: 'streambus-heartbeats', stdin: false })
  worker.on('message', onReply)
  // The program's thread sends the heartbeats then.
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
