/**
 * The entry point of a benchmark's threads: the load threads and the pacer.
 * Runs on: load threads and the pacer thread. Touches: its port.
 */
import { readlinkSync } from 'node:fs'
import { createRequire } from 'node:module'
import { parentPort, workerData } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { LockData } from '#core/threads/mailbox/termination-lock.js'
import { guardZlibWith } from '#core/threads/mailbox/zlib-guard.js'
import { ThreadMemory } from '../thread-memory.js'
import { ConsumingDriver } from './consuming.js'
import { DeliveringDriver } from './delivering.js'
import type { Driver, DriverContext } from './driver.js'
import { ringUntilStopped } from './pacer.js'
import { ProducingDriver } from './producing.js'
import { ReplayingDriver } from './replaying.js'
import type { LoadThreadData, ThreadAnswer, ThreadData, ThreadRequest } from './thread-data.js'
import { setTimeout as delay } from 'node:timers/promises'
import { clockMs } from '../clock.js'

const drivers = {
  produce: ProducingDriver,
  replay: ReplayingDriver,
  consume: ConsumingDriver,
  e2e: DeliveringDriver,
  fanout: DeliveringDriver,
} as const satisfies Record<string, new (context: DriverContext) => Driver>

function answer(message: ThreadAnswer): void {
  parentPort!.postMessage(message)
}

function reportError(thrown: unknown): void {
  const { name, message, remedy } = StreamBusError.from(thrown)
  answer({ type: 'error', error: { name, message, remedy } })
}

function runLoad(data: LoadThreadData): void {
  guardZlibWith(createRequire(import.meta.url), workerData as LockData)
  const driver = new drivers[data.plan.kind]({ data, memory: new ThreadMemory(data.memory) })
  const act = async (request: ThreadRequest): Promise<void> => {
    if (request.type === 'stop') return driver.stop()
    if (request.type === 'run') {
      // The phase's time counts from its start, so a load without a rate must not begin earlier.
      while (data.plan.rate === undefined && clockMs() < request.phase.startMs) await delay(1)
      await driver.run(request.phase)
      return answer({ type: 'done', firstError: driver.firstError })
    }
    answer({ type: 'finished', finished: await driver.finish() })
    parentPort!.close()
  }
  parentPort!.on('message', (request: ThreadRequest) => void act(request).catch(reportError))
  driver.prepare().then(() => answer({ type: 'ready', threadId: systemThreadId() }), reportError)
}

/** Returns the Linux thread id, or undefined on other systems. */
function systemThreadId(): number | undefined {
  try {
    return Number(/task\/(\d+)/.exec(readlinkSync('/proc/thread-self'))?.[1])
  } catch {
    return undefined
  }
}

const data = workerData as ThreadData
if (data.role === 'pacer') {
  parentPort!.postMessage('ready')
  ringUntilStopped(data)
} else runLoad(data)
