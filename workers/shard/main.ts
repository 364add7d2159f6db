/**
 * A shard worker's entry point: steps its thread, and sleeps on the doorbell between steps.
 * Runs on: shard worker. Touches: its port (read without an event loop).
 *
 * Unless the shard has sockets, the event loop gets one turn a second, for the garbage collection observer.
 * All imports are static, because the bundler turns the constants of a lazy module and its imports into variables.
 */
import { parentPort, workerData } from 'node:worker_threads'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FromShard, ShardSettings, ToShard } from '#core/threads/mailbox/control.js'
import { hasShardSockets } from '#core/threads/mailbox/socket-loans.js'
import { loadDisk } from '../shared/disk.js'
import { adviseHugePages } from '../shared/huge-pages.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { pinThread } from '../shared/pin-thread.js'
import { ended, threadPortOf } from '../shared/thread-port.js'
import { trimMemory } from '../shared/trim-memory.js'
import { GcPauseMonitor } from './gc-pause-monitor.js'
import { replicationOver } from './sets/peer-port.js'
import { ShardThread } from './shard-thread.js'
import { SocketLoop } from './sockets/socket-loop.js'

const settings = workerData as ShardSettings
if (parentPort === null) throw new StreamBusError('USAGE', 'a shard runs as a worker thread only')
const port = threadPortOf<ToShard, FromShard>(parentPort)

async function run(thread: ShardThread): Promise<void> {
  const collections = new GcPauseMonitor((pauseMs) => thread.collected(pauseMs))
  const { config } = settings
  const mayHaveSockets = hasShardSockets(config) || thread.links !== undefined
  const sockets = mayHaveSockets ? new SocketLoop(thread, port.say, config.tlsCertificateFile !== '') : undefined
  for (;;) {
    if (thread.hasSockets && (await sockets!.run())) return
    const sleepMs = thread.step()
    if (sleepMs === ended) return
    const startedMs = performance.now()
    // The step may have opened a link.
    if (sleepMs > 0 && !thread.hasSockets) {
      thread.doorbell.sleep(sleepMs)
      thread.slept(performance.now() - startedMs)
    }
    // An idle shard needs the turn too, or V8's idle collections would wait until the load returns.
    if (collections.isDue(startedMs)) await collections.turn(startedMs)
  }
}

try {
  // Node.js puts these globals behind getters, and each turn uses them many times.
  Object.defineProperties(globalThis, { performance: { value: performance }, Buffer: { value: Buffer } })
  installNativeCrc32c()
  setNativeCopy(Buffer.prototype)
  threadBlocks.startTimer = setTimeout
  const { peerRings } = settings
  const logError = (message: string): void => port.say({ kind: 'log', level: 'error', message })
  const replication = peerRings && replicationOver(peerRings, settings, logError)
  const tuning = { pin: pinThread, adviseHugePages, trimMemory }
  await run(new ShardThread(settings, await loadDisk(settings), port, tuning, replication))
  port.say({ kind: 'stopped' })
} catch (error) {
  const { name, code, message, remedy } = StreamBusError.from(error)
  const stack = name === 'UNKNOWN_SERVER_ERROR' && error instanceof Error ? `\n${error.stack}` : ''
  port.say({ kind: 'fatal', code, remedy, message: `${message}${stack}` })
}
