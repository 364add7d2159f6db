/**
 * The entry point of the filter worker. Like every front end, it has an event loop.
 * Runs on: filter worker. Touches: its port; the priority of its thread.
 */
import { parentPort, workerData } from 'node:worker_threads'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FilterSettings, ToFilter } from '#core/frontend/workers/filter-messages.js'
import { eventLoop } from '../shared/event-loop.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { lowerThreadPriority } from '../shared/lower-thread-priority.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { FilterThread } from './filter-thread.js'

/** Keep normal priority for this long, because the first search waits for this thread to load. */
const fullSpeedMs = 1000

const port = parentPort
if (port === null) throw new StreamBusError('USAGE', 'filters run in a worker thread only')

setTimeout(lowerThreadPriority, fullSpeedMs)
guardZlib()
installNativeCrc32c()
setNativeCopy(Buffer.prototype)
threadBlocks.startTimer = setTimeout
const thread = new FilterThread(workerData as FilterSettings, eventLoop, (message, transfer) =>
  port.postMessage(message, transfer === undefined ? [] : [transfer]),
)
port.on('message', (message: ToFilter) => thread.receive(message))
