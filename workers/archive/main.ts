/**
 * The entry point of the archive worker. Like every front end, it has an event loop.
 * Runs on: the archive worker. Touches: its port.
 */
import { parentPort, workerData } from 'node:worker_threads'
import type { ArchiveSettings, FromArchiveWorker } from '#core/archive/worker-messages.js'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { ArchiveThread } from './archive-thread.js'
import type { Rings } from './shard-logs.js'

if (parentPort === null) throw new StreamBusError('USAGE', 'the archive runs in a worker thread only')

guardZlib()
installNativeCrc32c()
setNativeCopy(Buffer.prototype)
threadBlocks.startTimer = setTimeout
try {
  new ArchiveThread(workerData as ArchiveSettings & Rings, parentPort).start()
} catch (error) {
  const { code, message, remedy } = StreamBusError.from(error)
  parentPort.postMessage({ kind: 'failed', code, message, remedy } satisfies FromArchiveWorker)
}
