/**
 * The records of `typical`, and the check that a group read them. KafkaDriver.java has the same check.
 * Runs on: main, client processes, and tests. Touches: files of orders.
 */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'

export type Order = readonly [key: string, json: string]

/** Primes, so that each producer sends every order in turn. */
const orderCounts = [10_007, 1009, 101]
const maxTotalBytes = 16e6
const cities = ['Amsterdam', 'Lisbon', 'Nairobi', 'Osaka', 'Toronto', 'Santiago', 'Wellington']
const states = ['created', 'paid', 'packed', 'shipped', 'delivered']
/** An order has about this much JSON beside its items, and for each item. */
const [headBytes, itemBytes] = [205, 42]

/** The same size and seed give the same orders. The smallest have about 100 bytes of JSON. */
export function createOrders(sizeBytes = 300, seed = 0): Order[] {
  const length = orderCounts.find((count) => count * sizeBytes <= maxTotalBytes) ?? orderCounts.at(-1)!
  const itemCount = Math.max(0, Math.round((sizeBytes - headBytes) / itemBytes))
  return Array.from({ length }, (_, index) => {
    const random = createHash('shake256', { outputLength: 24 + 4 * itemCount })
      .update(`${seed} ${index}`)
      .digest()
    const below = (limit: number, position: number): number => random.readUInt16BE(position) % limit
    const customer = `customer-${index}`
    const head = { id: random.toString('hex', 0, 16), customer, state: states[below(states.length, 16)] }
    const details = sizeBytes >= headBytes && {
      createdAt: new Date(1.7e12 + random.readUInt32BE(16)).toISOString(),
      currency: 'EUR',
      address: { city: cities[below(cities.length, 20)], postcode: String(below(65_536, 22)) },
      items: Array.from({ length: itemCount }, (_, item) => 24 + 4 * item).map((at) => ({
        sku: `sku-${below(9999, at)}`,
        count: 1 + below(5, at),
        cents: below(9999, at + 2),
      })),
    }
    return [customer, JSON.stringify({ ...head, ...details })]
  })
}

/** Writes a line for each order, with a tab after the key. */
export function writeOrders(file: string, orders: readonly Order[]): void {
  writeFileSync(file, orders.map((order) => `${order.join('\t')}\n`).join(''))
}

export function readOrders(file: string): Order[] {
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n')
  return lines.map((line) => [line.slice(0, line.indexOf('\t')), line.slice(line.indexOf('\t') + 1)])
}

/** Record N comes from producer N modulo the producers, and holds order N modulo the orders. */
export class OrderCheck {
  readCount = 0
  private numberSum = 0
  private readonly orders: readonly Order[]
  private readonly producers: number
  /** By partition and producer. */
  private readonly lastNumbers: Float64Array

  constructor(orders: readonly Order[], producers: number, partitions: number) {
    this.orders = orders
    this.producers = producers
    this.lastNumbers = new Float64Array(producers * partitions).fill(-1)
  }

  read(partition: number, number: number, key: string | null, json: string | null): void {
    const order = this.orders[number % this.orders.length]
    if (order?.[0] !== key || order[1] !== json) throw new Error(`record ${number} differs from what was written`)
    const index = partition * this.producers + (number % this.producers)
    if (number <= this.lastNumbers[index]!) throw new Error(`record ${number} came twice or out of order`)
    this.lastNumbers[index] = number
    this.numberSum += number
    this.readCount++
  }

  /** Throws unless the records from 0 to `count` - 1 were read. */
  expect(count: number): void {
    if (this.readCount !== count) throw new Error(`the group read ${this.readCount} of ${count} records`)
    if (this.numberSum !== (count * (count - 1)) / 2) throw new Error('the group read other records than were written')
  }
}
