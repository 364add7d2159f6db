/**
 * The entry point of the keys worker. Like every front end, it has an event loop.
 * Runs on: keys worker. Touches: its port.
 */
import { parentPort, workerData } from 'node:worker_threads'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import type { FromKeys, KeysSettings, ToKeys } from '#core/frontend/workers/key-messages.js'
import { createDisk } from '../shared/disk.js'
import { eventLoop } from '../shared/event-loop.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { KeysThread } from './keys-thread.js'
import { ShardLogs } from './logs.js'
import { defaultBudget } from './index-maintenance.js'

const port = parentPort
if (port === null) throw new StreamBusError('USAGE', 'the key index runs in a worker thread only')

const settings = workerData as KeysSettings
const metrics = new FrontEndMetrics(settings.metrics, 'frontEnd')
guardZlib()
installNativeCrc32c()
setNativeCopy(Buffer.prototype)
threadBlocks.startTimer = setTimeout
const thread = new KeysThread({
  logs: new ShardLogs(settings, eventLoop, metrics),
  disk: createDisk(),
  loop: eventLoop,
  metrics: metrics.writer,
  // The disk must always have space to settle the journals into segments. Producers are stopped well before that limit.
  budget: { ...defaultBudget, reserveBytes: settings.journalMemoryBytes },
  send: (message: FromKeys) => port.postMessage(message, transferOf(message)),
})
port.on('message', (message: ToKeys) => thread.receive(message))

/** An answer has a buffer of its own. Moving a large one saves a copy on each thread. */
function transferOf(message: FromKeys): ArrayBuffer[] {
  return message.kind === 'answer' && message.bytes.length > 64 * 1024 ? [message.bytes.buffer as ArrayBuffer] : []
}
