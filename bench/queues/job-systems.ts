/**
 * StreamBus and BullMQ behind one interface, each with a server of its own.
 * Runs on: main. Touches: processes, loopback, a cache folder.
 */
import { existsSync, mkdirSync, mkdtempSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { Client } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import type { Places } from '../runner/benchmark.js'
import { connectOf } from '../runner/checkouts.js'
import { startBrokerOf } from '../single/streambus.js'
import { runTool } from '../support/processes.js'
import { ServerProcess } from '../support/server-process.js'

export const bullVersion = '6.9.14'
const bullPackages = [`bullmq@${bullVersion}`, 'ioredis@6.2.0']

export interface JobValue {
  readonly dueMs: number
  readonly text: string
}

export interface QueueUse {
  readonly concurrency: number
  readonly isOrdered?: boolean
  onJob(value: JobValue): void
}

export interface RunningQueue {
  add(value: JobValue, key?: string): Promise<unknown>
  /** Resolves when the server has stored the end of every job that began. */
  close(): Promise<void>
}

export interface JobSystem {
  readonly server: ServerProcess
  open(name: string, use: QueueUse): Promise<RunningQueue>
  stop(): Promise<void>
}

export interface OurSystem extends JobSystem {
  readonly client: Client
}

export async function startOurs({ root, folder }: Places): Promise<OurSystem> {
  const server = await startBrokerOf(root, mkdtempSync(join(folder, 'streambus-')))
  const client = await (await connectOf(root))(server.address)
  const open = (name: string, { concurrency, isOrdered, onJob }: QueueUse): Promise<RunningQueue> => {
    const queue = client.queue<JobValue>(name)
    const options = { concurrency, orderBy: isOrdered === true ? 'key' : 'none', endOnSignal: false } as const
    // BullMQ's handlers are asynchronous too.
    const working = queue.work(options, (job) => Promise.resolve(onJob(job.value)))
    const close = async (): Promise<void> => void (await Promise.all([queue.close(), working]))
    return Promise.resolve({ add: (value, key) => queue.add(value, { key }), close })
  }
  return { server, client, open, stop: () => client.close() }
}

interface Closing {
  waitUntilReady(): Promise<unknown>
  close(): Promise<void>
}

/** The part of BullMQ that is used here. It is no dependency, so its types aren't at hand. */
interface Bull {
  readonly Queue: new (
    name: string,
    options: object,
  ) => Closing & { add(name: string, data: JobValue): Promise<unknown> }
  readonly Worker: new (name: string, run: (job: { data: JobValue }) => Promise<void>, options: object) => Closing
}

async function loadBull(cache: string): Promise<Bull> {
  const folder = join(cache, `bullmq-${bullVersion}`)
  if (!existsSync(join(folder, 'node_modules/bullmq'))) {
    mkdirSync(folder, { recursive: true })
    await runTool('npm', [
      'install',
      '--prefix',
      folder,
      '--ignore-scripts',
      '--no-audit',
      '--no-fund',
      ...bullPackages,
    ])
  }
  return createRequire(join(folder, 'index.js'))('bullmq') as Bull
}

/** Redis keeps an append-only file and takes no snapshots. Finished jobs are removed, which is BullMQ's fastest way. */
export async function startBull({ folder, cache }: Places, appendfsync: 'always' | 'everysec'): Promise<JobSystem> {
  const { Queue, Worker } = await loadBull(cache)
  const port = await freePort()
  const settings = {
    port,
    bind: '127.0.0.1',
    dir: mkdtempSync(join(folder, 'redis-')),
    appendonly: 'yes',
    appendfsync,
    save: '',
  }
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)])
  const probe = { question: 'PING\r\n', isReady: (answer: Buffer) => answer.includes('PONG') }
  const server = await ServerProcess.start('redis-server', args, port, probe)
  const connection = { host: '127.0.0.1', port }
  const open = async (name: string, { concurrency, onJob }: QueueUse): Promise<RunningQueue> => {
    const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } })
    const worker = new Worker(name, (job) => Promise.resolve(onJob(job.data)), { connection, concurrency })
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()])
    return {
      add: (value) => queue.add('job', value),
      close: async () => void (await Promise.all([worker.close(), queue.close()])),
    }
  }
  return { server, open, stop: () => Promise.resolve() }
}
