/**
 * Money moves in transactions while brokers and tellers are killed. An auditor reads the ledger as it grows: each order
 * must be booked exactly once, with both halves from the same attempt, so that the sum never changes.
 * Runs on: the process of a chaos run. Touches: three topics, teller processes.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Consumer } from '#src/client/index.js'
import { Random } from '../../../bench/support/random.js'
import { type Arena, until } from './arena.js'
import { Audit } from './audit.js'
import { bankTopics, type Entry, newOrder, tellerNames } from './bank-rules.js'
import { Tellers } from './tellers.js'

export class Bank {
  private readonly arena: Arena
  private readonly random: Random
  private readonly tellers: Tellers
  private readonly counts = { orders: 0, kills: 0 }
  private audit = new Audit()
  private isOpen = true
  private busy: Promise<unknown> = Promise.resolve()
  private auditor!: Consumer

  constructor(arena: Arena) {
    this.arena = arena
    this.random = new Random(arena.random.word())
    this.tellers = new Tellers(arena.cluster.servers, (name, said) => arena.fail(`teller ${name} has ended:\n${said}`))
  }

  async open(): Promise<void> {
    const { client } = this.arena.testbed
    for (const [name, configs] of Object.entries(bankTopics)) {
      await client.admin().createTopic({ name, partitions: 4, replicationFactor: 3, configs })
    }
    for (const name of tellerNames) this.tellers.hire(name)
    this.auditor = client.consumer({ topic: 'ledger', from: 'earliest' })
    const fail = (error: Error) => this.arena.fail(`the bank: ${error.message}`)
    this.auditor.run({ eachRecord: (record) => this.audit.add(record.json() as Entry) }).catch(fail)
    this.busy = this.placeOrders().catch(fail)
    await until('no transfer is booked', () => this.audit.booked.size > 0 && this.tellers.sums > 0)
    this.busy = Promise.all([this.busy, this.killTellers()])
  }

  /** Returns what it has seen. */
  async close(): Promise<string> {
    const { counts, tellers } = this
    this.isOpen = false
    await this.busy
    await until('some orders are not booked, or only half', () => this.audit.booked.size === counts.orders)
    await tellers.killAll()
    await this.untilNothingIsOpen()
    await this.auditor.close()
    await this.auditAgain()
    return `${counts.orders} transfers booked exactly once, ${tellers.sums} equal sums, ${counts.kills} tellers killed`
  }

  /** From the files of each broker, where the first audit read from memory. */
  private async auditAgain(): Promise<void> {
    for (const { client } of this.arena.testbed.brokerConnections) {
      this.audit = new Audit()
      const reader = client.consumer({ topic: 'ledger', from: 'earliest', untilEnd: true })
      await reader.run({ eachRecord: (record) => this.audit.add(record.json() as Entry) })
      const { booked, halves } = this.audit
      if (booked.size !== this.counts.orders || halves.size > 0) throw new Error('the ledger has changed')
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
      await producer.sendBatch(
        Array.from({ length: 10 }, () => ({
          topic: 'orders',
          key: `${counts.orders}`,
          value: JSON.stringify(newOrder(counts.orders++, random)),
        })),
      )
    }
    await producer.close()
  }

  private async killTellers(): Promise<void> {
    for (await delay(2000); this.isOpen; await delay(this.random.between(1000, 6000))) {
      const name = this.random.pick(tellerNames)
      await this.tellers.kill(name)
      this.counts.kills++
      this.tellers.hire(name)
    }
  }
}
