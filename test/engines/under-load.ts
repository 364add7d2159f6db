/**
 * Keeps an engine busy while things are killed, and collects what it commits.
 * Runs on: the test process. Touches: brokers.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Client, ConsumedRecord } from '#src/index.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import type { Program } from '../kafka/program.js'

/** The list grows until the client is closed. */
export function follow(client: Client, topic: string): ConsumedRecord[] {
  const records: ConsumedRecord[] = []
  void client.consumer({ topic }).run({ eachRecord: (record) => records.push(record) })
  return records
}

/** Calls `write` up to 20 times a second for as long as `act` takes. */
export async function underLoad(write: () => Promise<unknown>, act: () => Promise<unknown>): Promise<void> {
  let isOver = false
  const load = async () => {
    while (!isOver) await Promise.all([write(), delay(50)])
  }
  await Promise.all([load(), act().finally(() => (isOver = true))])
}

/** Kills each broker in turn, and with it every leader and coordinator. `catchUp` must succeed while it is down. */
export async function killEachBroker(cluster: LocalCluster, catchUp: () => Promise<void>): Promise<void> {
  for (const broker of cluster.brokers) {
    await broker.kill()
    await catchUp()
    await broker.start()
    await catchUp()
  }
}

export function untilCount(program: Program, records: readonly unknown[], count: number): Promise<void> {
  return program.until(`${count} records arrive, after ${records.length}`, () => records.length >= count)
}
