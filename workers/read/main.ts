/**
 * The read worker's entry point: steps its thread, and sleeps on the doorbell between steps.
 * Runs on: read worker. Touches: its port (read without an event loop).
 */
import { parentPort, workerData } from 'node:worker_threads'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FromRead, ReadSettings, ToRead } from '#core/threads/mailbox/control.js'
import { loadDisk } from '../shared/disk.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { ended, threadPortOf } from '../shared/thread-port.js'
import { ReadThread } from './read-thread.js'

const settings = workerData as ReadSettings
if (parentPort === null) throw new StreamBusError('USAGE', 'the read worker runs as a worker thread only')

// Only a cluster's read thread checks and copies batches.
if (settings.storageId !== undefined) installNativeCrc32c()
setNativeCopy(Buffer.prototype)
const thread = new ReadThread(settings, await loadDisk(settings), threadPortOf<ToRead, FromRead>(parentPort))
for (let sleepMs = thread.step(); sleepMs !== ended; sleepMs = thread.step()) {
  if (sleepMs > 0) thread.doorbell.sleep(sleepMs)
}
