/**
 * The entry point of the peer worker. Only a broker in a cluster starts it.
 * Runs on: peer worker. Touches: its port.
 */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PeerSettings, ToPeerWorker } from '#core/threads/mailbox/peer-messages.js'
import { PeerThread } from './peer-thread.js'

const port = parentPort
if (port === null) throw new StreamBusError('USAGE', 'links between brokers run in a worker thread only')

const { settings, metadataPort } = workerData as { settings: PeerSettings; metadataPort: MessagePort }
const { faults } = workerData as { faults?: SharedArrayBuffer }
if (faults !== undefined)
  void import('../shared/injected-faults.js').then(({ applyInjectedFreezes }) => applyInjectedFreezes(faults))
setNativeCopy(Buffer.prototype)
const thread = new PeerThread(settings, metadataPort, (message, transfer) => port.postMessage(message, transfer ?? []))
port.on('message', (message: ToPeerWorker) => {
  thread.receive(message)
  if (message.kind === 'stop') port.close()
})
void thread.start()
