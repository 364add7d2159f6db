/**
 * A broker with default settings whose time the test moves, together with its own `Date.now`.
 * Runs on: the test process, with the broker as a process of its own. Touches: a temporary folder, Date.now.
 */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Client, connect } from '#src/index.js'
import { kill, type LocalBroker, logOf, startBrokerProcess, stopCleanly } from '../../support/broker-processes.js'
import type { Leap } from '../../support/leaping-clock.js'
import { until } from '../../support/until.js'

export const hourMs = 3_600_000
export const dayMs = 24 * hourMs

const realNow = Date.now
const noticeMs = 100
/** Longer than the intervals of retention, compaction and the expiry of groups. */
const checkIntervalMs = 11 * 60_000
/** Its records expire at the first chance, which shows that a retention check has run. */
const probe = 'probe'

export class AgingBroker {
  /** Each passage of time replaces it. */
  client: Client
  private process: LocalBroker
  private readonly folder = mkdtempSync(join(tmpdir(), 'streambus-days-'))
  private readonly leapsFile = join(this.folder, 'leaps.json')
  private readonly leaps: Leap[] = []
  /** Gives a Node.js program the broker's time. */
  readonly environment = {
    NODE_OPTIONS: `--import ${new URL('../../support/leaping-clock.js', import.meta.url).href}`,
    STREAMBUS_TEST_LEAPS: this.leapsFile,
  }

  get server(): string {
    return this.process.server
  }

  get log(): string {
    return logOf(this.process)
  }

  async open(): Promise<void> {
    writeFileSync(this.leapsFile, '[]')
    this.process = await startBrokerProcess({ dataFolder: join(this.folder, 'data') }, { env: this.environment })
    this.client = await connect(this.server)
    await this.client.admin().createTopic({ name: probe, partitions: 4, configs: { 'retention.ms': 1 } })
  }

  async close(): Promise<void> {
    Date.now = realNow
    await this.process?.kill()
    await this.client?.close()
    rmSync(this.folder, { recursive: true })
  }

  /** The broker is down for `ms`. Then it runs for the day on which it distrusts its clock. */
  async stayDown(ms: number, end: 'kill' | 'stopCleanly'): Promise<void> {
    await this.client.close()
    await (end === 'kill' ? kill(this.process) : stopCleanly(this.process))
    await this.leap(ms)
    await this.process.start()
    this.client = await connect(this.server)
    await this.runFor(dayMs)
  }

  /** The broker runs for at least `ms`, and then until retention has run. */
  async runFor(ms: number): Promise<void> {
    const records = [0, 1, 2, 3].map((partition) => ({ topic: probe, partition, value: 'x' }))
    await this.client.producer().sendBatch(records)
    let leapMs = ms
    await until('retention runs', async () => {
      // The broker would close the connection as idle.
      await this.client.close()
      await this.leap(leapMs + checkIntervalMs)
      leapMs = 0
      this.client = await connect(this.server)
      const { partitions } = await this.client.admin().describeTopic(probe)
      return partitions.every(({ logStartOffset, highWatermark }) => logStartOffset === highWatermark)
    })
  }

  private async leap(ms: number): Promise<void> {
    const leap = { atMs: realNow() + noticeMs, aheadMs: (this.leaps.at(-1)?.aheadMs ?? 0) + Math.round(ms) }
    this.leaps.push(leap)
    writeFileSync(`${this.leapsFile}.new`, JSON.stringify(this.leaps))
    renameSync(`${this.leapsFile}.new`, this.leapsFile)
    await until(() => realNow() > leap.atMs)
    Date.now = () => realNow() + leap.aheadMs
  }
}
