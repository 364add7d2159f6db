/**
 * Money moves in transactions while brokers and tellers are killed. An auditor reads the ledger as it grows: each order
 * must be booked exactly once, with both halves from the same attempt, so that the sum never changes.
 * Runs on: the process of a chaos run. Touches: three topics, teller processes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { Consumer } from '#src/client/index.js'
import { Random } from '../../../bench/support/random.js'
import { type Arena, until } from './arena.js'
import type { Entry, Order } from './bank-rules.js'

const tellerFile = fileURLToPath(new URL('./teller-main.js', import.meta.url))
const names = ['ann', 'bob']
const small = { 'segment.ms': 2000 }

export class Bank {
  private readonly arena: Arena
  private readonly random: Random
  private readonly tellers = new Map<string, ChildProcess>()
  /** By order: the half that waits for the other. */
  private readonly halves = new Map<number, Entry>()
  private readonly booked = new Set<number>()
  private readonly counts = { orders: 0, kills: 0, sums: 0 }
  private isOpen = true
  private busy: Promise<unknown> = Promise.resolve()
  private auditor!: Consumer

  constructor(arena: Arena) {
    this.arena = arena
    this.random = new Random(arena.random.word())
  }

  async open(): Promise<void> {
    const { client } = this.arena.testbed
    const compacted = {
      ...small,
      'cleanup.policy': 'compact',
      'key.index': 'latest',
      'max.compaction.lag.ms': 2000,
      'delete.retention.ms': 2000,
    }
    for (const [name, configs] of Object.entries({ orders: {}, ledger: small, balances: compacted })) {
      await client.admin().createTopic({ name, partitions: 4, replicationFactor: 3, configs })
    }
    for (const name of names) this.hire(name)
    this.auditor = client.consumer({ topic: 'ledger', from: 'earliest' })
    const fail = (error: Error) => this.arena.fail(`the bank: ${error.message}`)
    this.auditor.run({ eachRecord: (record) => this.audit(record.json() as Entry) }).catch(fail)
    this.busy = this.placeOrders().catch(fail)
    await until('no transfer is booked', () => this.booked.size > 0 && this.counts.sums > 0)
    this.busy = Promise.all([this.busy, this.killTellers()])
  }

  /** Returns what it has seen. */
  async close(): Promise<string> {
    const { counts, booked } = this
    this.isOpen = false
    await this.busy
    await until('some orders are not booked, or only half', () => booked.size === counts.orders)
    await Promise.all(names.map((name) => this.kill(name)))
    await this.untilNothingIsOpen()
    await this.auditor.close()
    await this.auditAgain()
    return `${counts.orders} transfers booked exactly once, ${counts.sums} equal sums, ${counts.kills} tellers killed`
  }

  private audit(entry: Entry): void {
    const { order, attempt, amount } = entry
    if (attempt === 'aborted') throw new Error('an aborted record was read')
    if (this.booked.has(order)) throw new Error(`order ${order} is booked twice`)
    const other = this.halves.get(order)
    if (other === undefined) return void this.halves.set(order, entry)
    if (other.attempt !== attempt || other.amount + amount !== 0) throw new Error(`order ${order} has changed the sum`)
    this.halves.delete(order)
    this.booked.add(order)
  }

  /** From the files of each broker, where the first audit read from memory. */
  private async auditAgain(): Promise<void> {
    for (const { client } of this.arena.testbed.brokerConnections) {
      this.booked.clear()
      const reader = client.consumer({ topic: 'ledger', from: 'earliest', untilEnd: true })
      await reader.run({ eachRecord: (record) => this.audit(record.json() as Entry) })
      if (this.booked.size !== this.counts.orders || this.halves.size > 0) throw new Error('the ledger has changed')
    }
  }

  private async untilNothingIsOpen(): Promise<void> {
    const admin = this.arena.testbed.client.admin()
    for (let left = 120; ; left--, await delay(250)) {
      const { transactions } = await admin.listTransactions()
      if (transactions.length === 0) return
      if (left === 0) throw new Error(`transactions hang: ${JSON.stringify(transactions)}`)
    }
  }

  private async placeOrders(): Promise<void> {
    const { random, counts } = this
    const producer = this.arena.testbed.client.producer()
    for (; this.isOpen; await delay(50)) {
      const order = (): Order => ({
        number: counts.orders++,
        from: random.below(100),
        to: random.below(100),
        amount: random.between(1, 500),
      })
      await producer.sendBatch(
        Array.from({ length: 10 }, () => ({
          topic: 'orders',
          key: `${counts.orders}`,
          value: JSON.stringify(order()),
        })),
      )
    }
    await producer.close()
  }

  private async killTellers(): Promise<void> {
    for (await delay(2000); this.isOpen; await delay(this.random.between(1000, 6000))) {
      const name = this.random.pick(names)
      await this.kill(name)
      this.counts.kills++
      this.hire(name)
    }
  }

  private hire(name: string): void {
    const teller = spawn(process.execPath, [tellerFile, name, this.arena.cluster.servers.join()])
    let said = ''
    teller.stdout.setEncoding('utf8').on('data', (text: string) => (this.counts.sums += text.split('\n').length - 1))
    teller.stderr.setEncoding('utf8').on('data', (text: string) => (said += text))
    teller.on('close', (_code, signal) => signal === 'SIGKILL' || this.arena.fail(`teller ${name} has ended:\n${said}`))
    this.tellers.set(name, teller)
  }

  private async kill(name: string): Promise<void> {
    const teller = this.tellers.get(name)!
    teller.kill('SIGKILL')
    await once(teller, 'close')
  }
}
