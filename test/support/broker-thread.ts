/**
 * The broker in memory as a thread of its own, for tests that block their own thread. `workerData` holds `tls` and
 * `token` as the broker takes them; `beats` counts heartbeats, and wakes who waits for them.
 * Runs on: a worker thread.
 */
import { parentPort, workerData } from 'node:worker_threads'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { FakeBroker } from './fake-broker.js'

interface BrokerThreadData {
  readonly tls?: { readonly cert: string; readonly key: string }
  readonly token?: string
  readonly beats: Int32Array
}

const { tls, token, beats } = workerData as BrokerThreadData
const broker = await FakeBroker.start(0, tls)
broker.token = token
broker.addTopic('orders', 2)
broker.plan = (api) => {
  if (api === Api.GroupHeartbeat) {
    Atomics.add(beats, 0, 1)
    Atomics.notify(beats, 0)
  }
  return 'answer'
}
parentPort!.postMessage(broker.address)
// Any message ends it.
parentPort!.once('message', () => void broker.stop())
