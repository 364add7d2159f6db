/**
 * The bank at work in one region, from its opening until it closes or its cluster is taken away.
 * Runs on: the process of a chaos run. Touches: teller processes, a client.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '#src/client/index.js'
import type { Random } from '../../../bench/support/random.js'
import { until } from '../../support/until.js'
import { Audit } from '../cluster/audit.js'
import { type Entry, newOrder, tellerNames } from '../cluster/bank-rules.js'
import { Tellers } from '../cluster/tellers.js'
import type { Books } from './books.js'
import { patienceMs, type Region } from './region.js'

/** Leaves processor time for six brokers and a store. */
const pauseMs = 100
/** No number is used twice, even if its order was lost. */
let nextOrder = 0

export class Shift {
  /** Set it before a switch. From then on, clients may end with NOT_PRIMARY. */
  mayBeRefused = false
  private readonly client: Client
  private readonly tellers: Tellers
  private readonly audit = new Audit()
  /** Those that were acknowledged. */
  private readonly orders = new Set<number>()
  private readonly placing: Promise<void>
  private isPlacing = true
  private isOver = false

  /** Resolves when each kind of transaction has committed. */
  static async open(region: Region, random: Random, fail: (reason: string) => void): Promise<Shift> {
    const shift = new Shift(region, await region.connect(), random, fail)
    await shift.untilProgress()
    return shift
  }

  private constructor(region: Region, client: Client, random: Random, fail: (reason: string) => void) {
    const onEnd = (who: string, said: string): void => {
      if (this.isOver || (this.mayBeRefused && said.includes('NOT_PRIMARY'))) return
      fail(`in ${region.name}, ${who} has ended:\n${said}`)
    }
    this.client = client
    this.tellers = new Tellers(region.cluster.servers, (name, said) => onEnd(`teller ${name}`, said))
    for (const name of tellerNames) this.tellers.hire(name, 2 * pauseMs)
    client
      .consumer({ topic: 'ledger', from: 'earliest' })
      .run({ eachRecord: (record) => this.audit.add(record.json() as Entry) })
      .catch((error) => onEnd('the auditor', String(error)))
    this.placing = this.placeOrders(random).catch((error) => onEnd('the producer of orders', String(error)))
  }

  /** Returns what the cluster has acknowledged or shown so far. */
  seen(): Books {
    const { orders, audit, tellers } = this
    return { orders: new Set(orders), booked: new Map(audit.booked), versions: new Map(tellers.versions) }
  }

  /** Waits until a new order is booked, and each teller has moved money. */
  async untilProgress(): Promise<void> {
    const [order, before, { versions }] = [nextOrder, new Map(this.tellers.versions), this.tellers]
    await until(`order ${order} is booked`, () => this.audit.booked.has(order), patienceMs)
    const haveMoved = () => tellerNames.every((name) => versions.get(name) !== before.get(name))
    await until('each teller moves money', haveMoved, patienceMs)
  }

  /** Books all orders, and leaves no transaction open. */
  async close(): Promise<Books> {
    this.isPlacing = false
    await this.placing
    await until('all orders are booked', () => [...this.orders].every((one) => this.audit.booked.has(one)), patienceMs)
    await this.tellers.killAll()
    const ids = tellerNames.flatMap((name) => [`${name}-bookOrders`, `${name}-moveMoney`])
    await Promise.all(ids.map((transactionalId) => this.client.producer({ transactionalId }).transaction(() => {})))
    return this.abandon()
  }

  /** Ends all clients in the middle of their work. */
  async abandon(): Promise<Books> {
    this.isPlacing = false
    this.isOver = true
    await this.tellers.killAll()
    // Orders that are still unacknowledged make it reject.
    await this.client.close({ timeoutMs: 100 }).catch(() => undefined)
    return this.seen()
  }

  private async placeOrders(random: Random): Promise<void> {
    const producer = this.client.producer()
    for (; this.isPlacing; await delay(pauseMs)) {
      const orders = Array.from({ length: 10 }, () => newOrder(nextOrder++, random))
      await Promise.all(
        orders.map(async (order) => {
          await producer.send({ topic: 'orders', key: `${order.number}`, value: JSON.stringify(order) })
          this.orders.add(order.number)
        }),
      )
    }
  }
}
