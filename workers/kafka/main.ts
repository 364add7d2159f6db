/**
 * Entry of the Kafka worker.
 * Runs on: Kafka worker. Touches: its port.
 */
import { workerData } from 'node:worker_threads'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import type { KafkaSettings } from '#core/frontend/workers/kafka-messages.js'
import { openMainPort } from '../shared/front-end/main-port.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { KafkaThread } from './kafka-thread.js'

const main = openMainPort()
guardZlib()
installNativeCrc32c()
setNativeCopy(Buffer.prototype)
threadBlocks.startTimer = setTimeout
// KafkaProxy passed these settings.
void new KafkaThread(workerData as KafkaSettings, main).start()
