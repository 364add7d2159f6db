/**
 * The sync worker's entry point: steps its thread, and sleeps on the doorbell between steps.
 * Runs on: sync worker. Touches: its port (read without an event loop).
 */
import { parentPort, workerData } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FromSync, SyncSettings, ToSync } from '#core/threads/mailbox/control.js'
import { loadDisk } from '../shared/disk.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { ended, threadPortOf } from '../shared/thread-port.js'
import { SyncThread } from './sync-thread.js'

const settings = workerData as SyncSettings
if (parentPort === null) throw new StreamBusError('USAGE', 'the sync worker runs as a worker thread only')

installNativeCrc32c()
const thread = new SyncThread(settings, await loadDisk(settings), threadPortOf<ToSync, FromSync>(parentPort))
for (let sleepMs = thread.step(); sleepMs !== ended; sleepMs = thread.step()) {
  if (sleepMs > 0) thread.doorbell.sleep(sleepMs)
}
