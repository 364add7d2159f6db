/**
 * The records of `typical`, and the check that a group read them. KafkaDriver.java has the same check.
 * Runs on: main, client processes, and tests. Touches: nothing.
 */
import { createHash } from 'node:crypto'

export type Order = readonly [key: string, json: string]

/** A prime, so that each producer sends every order in turn. */
const orderCount = 10_007
const cities = ['Amsterdam', 'Lisbon', 'Nairobi', 'Osaka', 'Toronto', 'Santiago', 'Wellington']
const states = ['created', 'paid', 'packed', 'shipped', 'delivered']

/** Returns the same orders each time, with about 300 bytes of JSON each. */
export function createOrders(): Order[] {
  return Array.from({ length: orderCount }, (_, index) => {
    const random = createHash('sha256').update(String(index)).digest()
    const below = (limit: number, position: number): number => random.readUInt16BE(position) % limit
    const order = {
      id: random.toString('hex', 0, 16),
      customer: `customer-${index}`,
      state: states[below(states.length, 16)],
      createdAt: new Date(1.7e12 + random.readUInt32BE(16)).toISOString(),
      currency: 'EUR',
      address: { city: cities[below(cities.length, 20)], postcode: String(below(65_536, 22)) },
      items: [24, 28].map((at) => ({
        sku: `sku-${below(9999, at)}`,
        count: 1 + below(5, at),
        cents: below(9999, at + 2),
      })),
    }
    return [order.customer, JSON.stringify(order)]
  })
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
