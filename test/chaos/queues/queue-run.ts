/**
 * A queue under faults: adds jobs, kills workers and brokers, cuts the power, and then waits until the queue is empty.
 * Runs on: the process of the chaos run. Touches: broker and worker processes, a folder.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pass } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { type Client, connect, type Queue } from '#src/client/index.js'
import { pendingDeadLetters } from '#src/client/processing/dead-letter-reader.js'
import { renewJobs } from '#src/client/queues/queue-calls.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { Random } from '../../../bench/support/random.js'
import { createBrokers, cutPower, kill, onCrash } from '../../support/broker-processes.js'
import type { LongRun } from '../in-folder.js'
import { type AttemptEvent, type JobValue, maxAttempts, queueName } from './attempts.js'
import { judgeQueue, type SeenLetter } from './queue-verdict.js'
import { RawWorker } from './raw-worker.js'

export interface QueueRunOptions {
  readonly seed: number
  readonly seconds: number
  readonly brokerCount: number
  readonly isOrdered: boolean
  readonly hastens: boolean
  readonly withoutSync: boolean
}

const fileAt = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const workerCount = 2
const addEveryMs = 10
const poisonEveryMs = 15_000
const patienceMs = 180_000

export class QueueRun implements LongRun<string> {
  private readonly options: QueueRunOptions
  private readonly folder: string
  private readonly random: Random
  private readonly added = new Map<string, JobValue>()
  private readonly workers = new Map<string, ChildProcess>()
  private readonly killed = new Set<string>()
  private readonly counts = { workers: 0, brokerKills: 0, powerCuts: 0, undoneBlocks: 0, failedAdds: 0 }
  private cluster: LocalCluster | undefined
  private client: Client | undefined
  private raw: RawWorker | undefined
  private isAdding = true
  private isOver = false
  private fail: (error: unknown) => void = () => undefined

  constructor(options: QueueRunOptions, folder: string) {
    this.options = options
    this.folder = folder
    this.random = new Random(options.seed)
  }

  run(): Promise<string> {
    return new Promise((resolve, reject) => {
      this.fail = reject
      this.play().then(resolve, reject)
    })
  }

  async end(): Promise<void> {
    this.isOver = true
    this.isAdding = false
    if (this.raw !== undefined) this.raw.isStopped = true
    for (const child of this.workers.values()) child.kill('SIGKILL')
    await this.client?.close({ timeoutMs: 1 }).catch(() => undefined)
    await kill(...(this.cluster?.brokers ?? []))
  }

  private async play(): Promise<string> {
    const { seconds, isOrdered, hastens } = this.options
    const queue = await this.open()
    const raw = (this.raw = new RawWorker(this.client!.connection))
    raw.run().catch(this.fail)
    for (let count = 0; count < workerCount; count++) this.startWorker()
    if (hastens) void this.hasten(queue)
    const adding = this.add(queue)
    const endMs = performance.now() + 1000 * seconds
    for (let round = 0; performance.now() < endMs; round++) {
      await pass(this.random.between(500, Math.min(4000, 300 * seconds)))
      await this.harm(round)
    }
    this.isAdding = false
    await adding
    await this.untilEmpty(queue)
    const { added, killed, counts } = this
    const seen = { events: [...raw.events, ...this.events()], confirmed: raw.confirmed, letters: await this.letters() }
    const figures = judgeQueue({ added, killed, isOrdered, ...seen })
    return `${figures}; ${JSON.stringify({ ...counts, workerKills: killed.size })}`
  }

  private async open(): Promise<Queue<JobValue>> {
    const { brokerCount: size, withoutSync, isOrdered } = this.options
    mkdirSync(join(this.folder, 'attempts'), { recursive: true })
    const config = { shards: 2, journalMemoryBytes: 32 << 20 }
    const onEvent = onCrash((reason) => this.fail(new Error(reason)))
    const powerCuts = withoutSync ? 'canary' : 'synced'
    this.cluster = await createBrokers({ folder: this.folder, size, config, onEvent }, { powerCuts })
    await this.cluster.startAll()
    this.client = await connect({ servers: this.cluster.servers })
    const queue = this.client.queue<JobValue>(queueName, { partitions: 3 })
    const first: JobValue = { number: 0, kind: 'good' }
    this.added.set((await queue.add(first)).id, first)
    await queue.configure({
      'queue.order': isOrdered ? 'key' : 'none',
      'queue.backoff': '100ms..1s',
      'share.delivery.count.limit': maxAttempts,
      // Otherwise a new coordinator gives every lock half a minute.
      'share.record.lock.duration.ms': 1000,
    })
    return queue
  }

  private async add(queue: Queue<JobValue>): Promise<void> {
    const random = new Random(this.options.seed + 1)
    const adds: Promise<unknown>[] = []
    for (let [number, poisonMs] = [1, 0]; this.isAdding; number++) {
      const isPoison = performance.now() >= poisonMs
      if (isPoison) poisonMs = performance.now() + poisonEveryMs
      const usual = random.chance(0.9) ? 'good' : random.pick(['flaky', 'flaky', 'failing', 'invalid'] as const)
      const key = random.chance(0.7) ? `k${random.below(40)}` : undefined
      const dueMs = !isPoison && random.chance(0.25) ? Date.now() + random.between(200, 3000) : undefined
      const value: JobValue = { number, kind: isPoison ? 'poison' : usual, key, dueMs }
      const added = queue.add(value, { key, at: dueMs })
      adds.push(
        added.then(
          ({ id }) => this.acknowledged(id, value),
          () => this.counts.failedAdds++,
        ),
      )
      await pass(addEveryMs)
    }
    await Promise.all(adds)
  }

  private acknowledged(id: string, value: JobValue): void {
    if (this.added.has(id)) this.fail(new Error(`two acknowledged jobs have the id ${id}`))
    this.added.set(id, value)
  }

  private startWorker(): void {
    const name = `w${++this.counts.workers}`
    const args = [fileAt('./worker-main.js'), this.cluster!.servers.join(), join(this.folder, 'attempts', name), name]
    const child = spawn(process.execPath, args, { stdio: ['pipe', 'ignore', 'pipe'] })
    let complaint = ''
    child.stderr.on('data', (bytes: Buffer) => (complaint += bytes.toString()))
    this.workers.set(name, child)
    child.once('close', (code, signal) => {
      this.workers.delete(name)
      if (signal !== 'SIGKILL') this.fail(new Error(`worker ${name} ended with ${code}: ${complaint.slice(-2000)}`))
      else if (!this.isOver) this.startWorker()
    })
  }

  /** A short run begins with the worst. */
  private async harm(round: number): Promise<void> {
    const { random, counts } = this
    const { brokers } = this.cluster!
    const kinds = ['power', 'worker', 'broker', 'worker'] as const
    const kind = kinds[round] ?? random.pick(kinds)
    if (kind === 'worker') {
      const [name, child] = random.pick([...this.workers])
      this.killed.add(name)
      return void child.kill('SIGKILL')
    }
    const victims = kind === 'power' ? brokers : [random.pick(brokers)]
    if (kind === 'power') counts.undoneBlocks += (await cutPower(victims, new Random(random.word()))).undoneBlocks
    else await kill(...victims)
    counts[kind === 'power' ? 'powerCuts' : 'brokerKills']++
    // The others take over meanwhile.
    if (victims.length < brokers.length) await pass(random.between(500, 2500))
    await this.cluster!.startAll()
  }

  /** Renews the locks of each dead worker for one second, once for each coordinator that may have them. */
  private async hasten(queue: Queue<JobValue>): Promise<void> {
    const renewedMs = new Map<string, number>()
    const shorten = async (): Promise<void> => {
      const running = (await queue.describe()).jobs.filter(({ state }) => state === 'running')
      for (const { worker = 'raw' } of await Promise.all(running.map(({ id }) => queue.why(id)))) {
        const isDead = worker !== 'raw' && !this.workers.has(worker.split('-')[0]!)
        if (!isDead || performance.now() < (renewedMs.get(worker) ?? 0) + 1500) continue
        const renewal = { group: queueName, worker, lockMs: 1000, timeoutMs: 0, idleMs: 0 }
        await this.client!.connection.request(renewJobs(renewal))
        renewedMs.set(worker, performance.now())
      }
    }
    for (; !this.isOver; await pass(200)) await shorten().catch(() => undefined)
  }

  private async untilEmpty(queue: Queue<JobValue>): Promise<void> {
    for (const endMs = performance.now() + patienceMs; ; await pass(200)) {
      const found = await queue.describe()
      const { waiting, delayed, running, retrying, dying, expired, dropped } = found
      if (expired + dropped > 0) throw new Error(`the queue has given up jobs: ${JSON.stringify(found)}`)
      if (waiting + delayed + running + retrying + dying === 0) return
      if (performance.now() > endMs) throw new Error(`the queue is not empty in the end: ${JSON.stringify(found)}`)
    }
  }

  private events(): AttemptEvent[] {
    const folder = join(this.folder, 'attempts')
    const lines = readdirSync(folder).flatMap((name) =>
      readFileSync(join(folder, name), 'utf8').split('\n').slice(0, -1),
    )
    return lines.map((line) => JSON.parse(line) as AttemptEvent)
  }

  private async letters(): Promise<SeenLetter[]> {
    const letters: SeenLetter[] = []
    for await (const letter of pendingDeadLetters(this.client!, `${queueName}.dead`)) {
      const { partition, offset, record, reason, attempts } = letter
      letters.push({ id: `${partition}:${offset}`, text: record.text(), reason, attempts })
    }
    return letters
  }
}
