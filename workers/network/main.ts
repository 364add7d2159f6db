/**
 * Entry of the network worker.
 * Runs on: network worker. Touches: its port.
 */
import { workerData } from 'node:worker_threads'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import type { FrontEndSettings } from '#core/frontend/workers/front-end-messages.js'
import { openMainPort } from '../shared/front-end/main-port.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { NetworkThread } from './network-thread.js'

const main = openMainPort()
guardZlib()
installNativeCrc32c()
setNativeCopy(Buffer.prototype)
threadBlocks.startTimer = setTimeout
// NetworkProxy passed these settings.
void new NetworkThread(workerData as FrontEndSettings, main).start()
