/**
 * Entry of a socket thread. It is in src/, because it runs the same server as main does without socket threads.
 * Runs on: socket threads. Touches: its worker data.
 */
import { workerData } from 'node:worker_threads'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import type { SocketThreadSettings } from './socket-messages.js'
import { SocketThread } from './socket-thread.js'

setNativeCopy(Buffer.prototype)
// SocketThreadProxy passed these settings.
new SocketThread(workerData as SocketThreadSettings).start()
