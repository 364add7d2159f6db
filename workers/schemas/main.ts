/**
 * The entry point of the schemas worker, which starts when a schema is first parsed or used.
 * Runs on: the schemas worker. Touches: its port.
 */
import { parentPort } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ToSchemas } from '#core/frontend/workers/schema-messages.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { runTask } from './tasks.js'

const port = parentPort
if (port === null) throw new StreamBusError('USAGE', 'schemas are handled in a worker thread only')
guardZlib()
installNativeCrc32c()
port.on('message', (message: ToSchemas) => port.postMessage(runTask(message)))
