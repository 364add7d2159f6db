/**
 * Members of a group that are killed, frozen, restarted and told to end at random, with a broker that is killed, too,
 * while records are produced all the time.
 * Runs on: the process of a long run. Touches: processes, a temporary folder, connections.
 *
 * What must hold: every record is processed at least once, and none again after its position was stored. An observer
 * asks for the stored positions all the time; each line that a member writes is compared with what the observer knew.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pass } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { killWithParent } from '#src/tools/local-cluster/kill-with-parent.js'
import { type Client, connect } from '#src/client/index.js'
import type { Connection } from '#src/client/connection.js'
import { fetchOffsets } from '#src/client/processing/group-calls.js'
import { Random } from '../../bench/support/random.js'
import { type LocalBroker, startBrokerProcess } from '../support/broker-processes.js'
import { inFolder } from './in-folder.js'

export interface GroupsOptions {
  readonly seconds: number
  readonly members: number
  readonly partitions: number
  readonly seed: number
  readonly say?: (line: string) => void
}

const program = fileURLToPath(new URL('./group-member-main.js', import.meta.url))
const group = 'chaos'
const topic = 'work'
const sessionTimeoutMs = 3000
const concurrency = 3
/** Silent for longer, a member may have been frozen. */
const frozenMs = 1000
const catchUpLimitMs = 120_000
/** Two clocks of one machine, in whole milliseconds. */
const clockSlackMs = 2

/** Throws with what did not hold. Returns the figures as lines. */
export async function runGroups(options: GroupsOptions): Promise<string> {
  return inFolder('groups', (folder) => new GroupsRun(options, folder))
}

interface Member {
  readonly process: ChildProcess
  readonly exited: Promise<unknown>
  isFrozen: boolean
}

class GroupsRun {
  private readonly options: GroupsOptions
  private readonly random: Random
  private readonly folder: string
  private readonly files: string[] = []
  private members: Member[] = []
  private broker!: LocalBroker
  private client: Client | undefined
  private isProduced = false
  private isOver = false
  private failure: unknown
  private produced: Promise<void> | undefined
  /** By partition: when the observer learned of which position. */
  private readonly stored: { atMs: number; offset: number }[][]
  private readonly figures = { produced: 0, killed: 0, ended: 0, frozen: 0, brokerKills: 0, processed: 0, again: 0 }

  constructor(options: GroupsOptions, folder: string) {
    this.options = options
    this.random = new Random(options.seed)
    this.folder = folder
    mkdirSync(folder)
    this.stored = Array.from({ length: options.partitions }, () => [])
  }

  async run(): Promise<string> {
    const { seconds, members, partitions } = this.options
    this.broker = await startBrokerProcess({ dataFolder: join(this.folder, 'broker'), shards: 2 })
    this.client = await connect(this.broker.server)
    await this.client.admin().createTopic({ name: topic, partitions })
    this.produced = this.produce()
    const beside = Promise.all([this.produced, this.observe()])
    beside.catch((error: unknown) => {
      this.failure ??= error
    })
    for (let count = 0; count < members; count++) this.addMember()
    const endMs = performance.now() + seconds * 1000
    while (performance.now() < endMs && this.failure === undefined) {
      await pass(this.random.between(100, 1500))
      await this.disturb()
    }
    this.isProduced = true
    for (const member of this.members) this.thaw(member)
    while (this.members.length < members) this.addMember()
    await this.catchUp()
    await Promise.all(this.members.map((member) => this.endMember(member)))
    this.isOver = true
    await beside
    this.judge()
    return JSON.stringify(this.figures)
  }

  private addMember(): void {
    const file = join(this.folder, `member-${this.files.length}`)
    const orderBy = this.random.chance(0.3) ? 'key' : 'partition'
    const run = { orderBy, concurrency, retry: { attempts: 100, backoff: '1ms..20ms' } }
    const options = JSON.stringify({ topic, group, sessionTimeoutMs, run })
    const child = spawn(process.execPath, [program, this.broker.server, file, options], {
      stdio: ['ignore', 'inherit', 'inherit'],
    })
    killWithParent(child)
    const exited = new Promise((resolve) => child.once('exit', resolve))
    this.files.push(file)
    this.members.push({ process: child, exited, isFrozen: false })
  }

  private thaw(member: Member): void {
    if (!member.isFrozen) return
    member.isFrozen = false
    member.process.kill('SIGCONT')
  }

  private async disturb(): Promise<void> {
    const { random, figures } = this
    const member = this.members[random.below(this.members.length)]!
    const what = random.below(8)
    if (member.isFrozen) return this.thaw(member)
    if (what === 0) return this.restartBroker()
    if (what <= 2) {
      figures.killed++
      member.process.kill('SIGKILL')
      await member.exited
      this.members = this.members.filter((one) => one !== member)
    } else if (what <= 4) {
      figures.ended++
      await this.endMember(member)
    } else if (what <= 6) {
      figures.frozen++
      member.isFrozen = true
      member.process.kill('SIGSTOP')
    }
    while (this.members.length < this.options.members) this.addMember()
  }

  private async restartBroker(): Promise<void> {
    this.figures.brokerKills++
    await this.broker.kill()
    await this.broker.start()
  }

  /** As a deploy does: the member finishes what it works on, and leaves. */
  private async endMember(member: Member): Promise<void> {
    member.process.kill('SIGTERM')
    await Promise.race([member.exited, pass(30_000)])
    if (member.process.exitCode === null && member.process.signalCode === null) {
      throw new Error('a member did not end within 30 s of SIGTERM')
    }
    this.members = this.members.filter((one) => one !== member)
  }

  private async produce(): Promise<void> {
    const producer = this.client!.producer()
    while (!this.isProduced) {
      const records = Array.from({ length: 50 }, () => {
        return {
          topic,
          key: `k${this.random.below(40)}`,
          value: 'x',
          partition: this.figures.produced++ % this.options.partitions,
        }
      })
      await producer.sendBatch(records)
      await pass(20)
    }
    await producer.close()
  }

  private async observe(): Promise<void> {
    const { connection } = this.client as unknown as { connection: Connection }
    while (!this.isOver) {
      const { offsets } = await connection.request(fetchOffsets({ group, topicIds: [] }))
      for (const { partition, offset } of offsets) {
        const known = this.stored[partition]!
        const last = known[known.length - 1]?.offset ?? -1
        if (offset < last)
          throw new Error(`the stored position of partition ${partition} went from ${last} to ${offset}`)
        if (offset > last) known.push({ atMs: Date.now(), offset })
      }
      await pass(20)
    }
  }

  private async catchUp(): Promise<void> {
    await this.produced
    const ends = (await this.client!.admin().listOffsets(topic, 'latest')).map(({ offset }) => offset)
    const limitMs = performance.now() + catchUpLimitMs
    const isDone = () => ends.every((end, partition) => (this.stored[partition]!.at(-1)?.offset ?? 0) >= end)
    while (!isDone()) {
      if (this.failure !== undefined) throw this.failure as Error
      if (performance.now() > limitMs)
        throw new Error(`not all was processed: ends ${ends}, stored ${this.lastStored()}`)
      await pass(50)
    }
  }

  private lastStored(): string {
    return this.stored.map((known) => known.at(-1)?.offset ?? -1).join()
  }

  private judge(): void {
    const counts = this.stored.map(() => new Map<number, number>())
    for (const file of this.files) {
      if (!existsSync(file)) continue
      const lines = readFileSync(file, 'utf8').split('\n')
      let lastMs = 0
      let sinceSilence = 0
      for (const [index, line] of lines.entries()) {
        const [atMs, partition, offset] = line.split(' ').map(Number)
        if (!Number.isInteger(partition) || !Number.isInteger(offset)) continue
        const seen = counts[partition!]!
        seen.set(offset!, (seen.get(offset!) ?? 0) + 1)
        this.figures.processed++
        sinceSilence = atMs! - lastMs > frozenMs ? 0 : sinceSilence + 1
        lastMs = atMs!
        const problem = this.begunTooLate(atMs!, partition!, offset!)
        // What the program had in hand when it was frozen, it finishes.
        if (problem === undefined || sinceSilence < concurrency) continue
        const around = lines.slice(Math.max(0, index - 5), index + 5).join('\n    ')
        throw new Error(`a member ${problem}; its lines around that:\n    ${around}`)
      }
    }
    for (const [partition, seen] of counts.entries()) {
      const end = this.stored[partition]!.at(-1)!.offset
      for (let offset = 0; offset < end; offset++) {
        if (!seen.has(offset)) throw new Error(`record ${offset} of partition ${partition} was never processed`)
        if (seen.get(offset)! > 1) this.figures.again++
      }
    }
  }

  /** Undefined: its position was not stored, as far as the observer knew. */
  private begunTooLate(atMs: number, partition: number, offset: number): string | undefined {
    const known = this.stored[partition]!.find((one) => one.offset > offset)
    if (known === undefined || known.atMs + clockSlackMs >= atMs) return undefined
    const when = `${atMs - known.atMs} ms after position ${known.offset} was stored`
    return `began record ${offset} of partition ${partition} ${when}`
  }

  async end(): Promise<void> {
    this.isProduced = true
    this.isOver = true
    for (const member of this.members) member.process.kill('SIGKILL')
    await this.client?.close().catch(() => {})
    await this.broker?.kill()
  }
}
