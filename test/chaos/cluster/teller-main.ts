/**
 * A teller of `chaos -- transactions`. It books the orders of its share into the ledger, and moves money between
 * accounts of its own in a compacted topic. It ends by a signal, or with code 1 if money has appeared or vanished.
 * It prints `sum` for each sum that was right, and the version of each transfer that it has committed.
 * Runs on: a process of its own.
 *
 *   node teller-main.js NAME SERVERS MAX_PAUSE_MS
 */
import { randomInt, randomUUID } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { connect, type Producer, StreamBusError } from '#src/client/index.js'
import { accountsPerTeller, type Balance, type Entry, openingBalance, type Order } from './bank-rules.js'

const [name, servers, maxPauseMs] = process.argv.slice(2) as [string, string, string]
process.stdin.on('close', () => process.exit(0)).resume()
const client = await connect({ servers: servers.split(','), waitForBroker: true })
const keys = Array.from({ length: accountsPerTeller }, (_, account) => `${name}/${account}`)
const changeOfMind = new Error('the teller changes its mind')
/** The newest transfer that is known to be committed. */
let minVersion = 0

async function bookOrders(producer: Producer): Promise<void> {
  const consumer = client.consumer({ topic: 'orders', group: 'tellers', from: 'earliest' })
  const booking = producer.transform(consumer, (record, tx) => {
    const { number: order, from, to, amount } = record.json() as Order
    const attempt = randomUUID()
    tx.write({
      topic: 'ledger',
      key: `${from}`,
      value: JSON.stringify({ attempt, order, amount: -amount } satisfies Entry),
    })
    if (randomInt(2000) === 0) throw changeOfMind
    tx.write({ topic: 'ledger', key: `${to}`, value: JSON.stringify({ attempt, order, amount } satisfies Entry) })
  })
  await Promise.allSettled([booking])
  await consumer.close()
  await booking
}

async function readBalances(): Promise<number[]> {
  const stored = await Promise.all(keys.map((key) => client.topic<Balance>('balances').get(key)))
  const balances = stored.map((one) => one?.balance ?? openingBalance)
  const version = Math.max(...stored.map((one) => one?.version ?? 0))
  const sum = balances.reduce((total, balance) => total + balance)
  if (sum !== accountsPerTeller * openingBalance) throw new Error(`${name} has ${sum}: ${JSON.stringify(stored)}`)
  if (version < minVersion) throw new Error(`${name} has lost transfer ${minVersion}: ${JSON.stringify(stored)}`)
  minVersion = version
  console.log('sum')
  return balances
}

async function moveMoney(producer: Producer): Promise<void> {
  // This ends what the teller before has left open.
  await producer.transaction(() => undefined)
  for (let balances = await readBalances(); ; await delay(randomInt(Number(maxPauseMs)))) {
    const from = randomInt(keys.length)
    const changes = [
      [from, -7],
      [(from + randomInt(1, keys.length)) % keys.length, 7],
    ] as const
    await producer.transaction(async (tx) => {
      for (const [account, amount] of changes) {
        const value = JSON.stringify({
          balance: balances[account]! + amount,
          version: minVersion + 1,
        } satisfies Balance)
        await tx.send({ topic: 'balances', key: keys[account]!, value })
        if (randomInt(20) > 0) continue
        await tx.send({
          topic: 'ledger',
          value: JSON.stringify({ attempt: 'aborted', order: -1, amount } satisfies Entry),
        })
        throw changeOfMind
      }
    })
    minVersion++
    console.log(minVersion)
    for (const [account, amount] of changes) balances[account]! += amount
    if (randomInt(10) === 0) balances = await readBalances()
  }
}

/** What a program may be told while brokers fail. */
const startsAgain = ['TRANSACTION_ABORTABLE', 'TRANSACTION_OUTCOME_UNKNOWN', 'STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID']

async function keepAt(work: (producer: Producer) => Promise<void>): Promise<never> {
  for (; ; await delay(20)) {
    const producer = client.producer({ transactionalId: `${name}-${work.name}`, transactionTimeoutMs: 5000 })
    await work(producer).catch((error: unknown) => {
      const mayPass = StreamBusError.is(error) && (error.retriable || startsAgain.includes(error.name))
      if (!mayPass && error !== changeOfMind && (error as Error).cause !== changeOfMind) throw error
    })
    await producer.close()
  }
}

await Promise.all([keepAt(bookOrders), keepAt(moveMoney)])
