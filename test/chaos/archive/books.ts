/**
 * Reads the bank's topics while no teller works, and checks that they agree with each other and with what clients saw.
 * Runs on: the process of a chaos run. Touches: a client (reads).
 */
import type { Client } from '#src/client/index.js'
import { Audit } from '../cluster/audit.js'
import {
  accountsPerTeller,
  type Balance,
  type Entry,
  openingBalance,
  type Order,
  tellerNames,
} from '../cluster/bank-rules.js'

/** What a cluster holds, or what it has acknowledged or shown to clients. */
export interface Books {
  readonly orders: ReadonlySet<number>
  /** By order: the attempt that booked it. */
  readonly booked: ReadonlyMap<number, string>
  /** By teller: its newest transfer. */
  readonly versions: ReadonlyMap<string, number>
}

const wholeOf = (client: Client, topic: string) => client.consumer({ topic, from: 'earliest', untilEnd: true })

/** Throws unless each transfer is there wholly and once. */
export async function readLedger(client: Client, topic: string): Promise<Books['booked']> {
  const audit = new Audit()
  await wholeOf(client, topic).run({ eachRecord: (record) => audit.add(record.json() as Entry) })
  if (audit.halves.size > 0) throw new Error(`${topic} has half of the orders ${[...audit.halves.keys()].join()}`)
  return audit.booked
}

/** Throws unless the accounts of each teller have their opening sum. */
async function readBalances(client: Client): Promise<Books['versions']> {
  const accounts = new Map<string, Balance>()
  await wholeOf(client, 'balances').run({
    eachRecord: (record) => void accounts.set(Buffer.from(record.key!).toString(), record.json() as Balance),
  })
  const versionOf = (name: string): number => {
    const own = Array.from({ length: accountsPerTeller }, (_, account) => accounts.get(`${name}/${account}`))
    const sum = own.reduce((total, one) => total + (one?.balance ?? openingBalance), 0)
    if (sum !== accountsPerTeller * openingBalance) throw new Error(`${name} has ${sum}: ${JSON.stringify(own)}`)
    return Math.max(...own.map((one) => one?.version ?? 0))
  }
  return new Map(tellerNames.map((name) => [name, versionOf(name)]))
}

/** Throws unless the sums are right, and exactly the orders below the tellers' offsets are booked. */
export async function readBooks(client: Client): Promise<Books> {
  const [booked, versions] = await Promise.all([readLedger(client, 'ledger'), readBalances(client)])
  const { partitions } = await client.admin().describeGroup('tellers')
  const offsets = new Map(partitions.map(({ partition, committedOffset }) => [partition, committedOffset]))
  const orders = new Set<number>()
  await wholeOf(client, 'orders').run({
    eachRecord(record) {
      const { number } = record.json() as Order
      const committed = offsets.get(record.partition) ?? -1
      if (orders.has(number)) throw new Error(`order ${number} is there twice`)
      orders.add(number)
      if (booked.has(number) === record.offset < committed) return
      const place = `orders-${record.partition} at ${record.offset}`
      throw new Error(`${place} is ${booked.has(number) ? '' : 'not '}booked, but the tellers are at ${committed}`)
    },
  })
  const stray = [...booked.keys()].find((number) => !orders.has(number))
  if (stray !== undefined) throw new Error(`order ${stray} is booked, but missing from orders`)
  return { orders, booked, versions }
}

/** Throws unless `books` has everything of `earlier`. */
export function requireAllOf(earlier: Books, books: Books): void {
  const order = [...earlier.orders].find((number) => !books.orders.has(number))
  if (order !== undefined) throw new Error(`order ${order} is lost`)
  for (const [number, attempt] of earlier.booked) {
    if (books.booked.get(number) !== attempt) throw new Error(`the booking of order ${number} is lost`)
  }
  for (const [name, version] of earlier.versions) {
    const kept = books.versions.get(name)!
    if (kept < version) throw new Error(`${name} has committed transfer ${version}, but ${kept} is the last one`)
  }
}
