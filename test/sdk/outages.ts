/**
 * Scenarios in which connections are cut and brokers die.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import { until } from '../support/until.js'
import type { ConnectionPlan } from '../support/tcp-proxy.js'
import { expectCopiedOnce, expectProcessed, expectReadOnce, expectStoredOnce, untilCommitted } from './guarantees.js'
import type { Driver, Sdk } from './sdk.js'
import { numbers, Stage } from './stage.js'

const cuts = 9

/** Varies where a cut falls, from `lowest` to twice that. The first health check always passes. */
const spread = (cut: number, lowest: number): number => lowest + ((cut * 7919) % lowest)

/** Of three cuts, two lose an answer and one a request. */
function bothWays(bytesUp: number, bytesDown: number): (cut: number) => ConnectionPlan {
  return (cut) =>
    cut % 3 === 2 ? { cutAfterBytesUp: spread(cut, bytesUp) } : { cutAfterBytesDown: spread(cut, bytesDown) }
}

export async function produceThroughCuts(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(3)
  const proxy = await stage.proxy(cuts, bothWays(600_000, 2000))
  const producer = sdk.drive(`produce ${proxy.address} tasks`)
  while (proxy.faultCount < cuts) {
    // A megabyte at a time keeps several appends open.
    producer.send(numbers(producer.sent.length, 500).map((number) => number.padEnd(2000, '.')))
    await producer.untilAnswered(producer.sent.length - 250)
  }
  await expectStoredOnce(stage, producer)
}

export async function subscribeThroughCuts(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(3)
  const proxy = await stage.proxy(cuts, (cut) => ({ cutAfterBytesDown: spread(cut, 8000) }))
  const subscriber = sdk.drive(`subscribe ${proxy.address} tasks`)
  while (proxy.faultCount < cuts) {
    await stage.writeNumbers(60)
    await subscriber.untilValues('record', stage.written - 60)
  }
  await expectReadOnce(stage, subscriber)
}

export async function consumeThroughCuts(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(3)
  const proxy = await stage.proxy(cuts, bothWays(1500, 3000))
  const consumer = sdk.drive(`consume ${proxy.address} workers tasks dead 1`)
  while (proxy.faultCount < cuts) {
    await stage.writeNumbers(21)
    await consumer.untilValues('end', stage.written - 21)
  }
  await expectProcessed(stage, consumer, 'workers')
}

export async function transformThroughCuts(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(3)
  // A transaction has many steps for a cut to fall on.
  const proxy = await stage.proxy(3 * cuts, bothWays(2500, 2000))
  const transformer = sdk.drive(`transform ${proxy.address} copiers tasks dead results copier`)
  while (proxy.faultCount < 3 * cuts) {
    await stage.writeNumbers(6)
    await untilCommitted(stage, transformer, 'copiers', stage.written - 6)
  }
  await expectCopiedOnce(stage, transformer, 'copiers')
}

export async function killedBroker(sdk: Sdk): Promise<void> {
  await throughLostBroker(sdk, (broker) => broker.kill())
}

/** The library's own pings would end the calls too, but only after 15 s, and without this warning. */
export async function frozenBroker(sdk: Sdk): Promise<void> {
  for (const driver of await throughLostBroker(sdk, (broker) => broker.freeze())) {
    expect(driver.stderr).to.include('silent while another one answers')
    expect(driver.stderr, 'a member waited for its heartbeats').not.to.match(/stopped answering|was silent for/)
  }
}

async function throughLostBroker(sdk: Sdk, lose: (broker: LocalBroker) => unknown): Promise<Driver[]> {
  const { stage, cluster } = await Stage.cluster(6)
  const producer = sdk.drive(`produce ${stage.grpc} tasks`)
  const subscriber = sdk.drive(`subscribe ${stage.grpc} tasks`)
  producer.send(numbers(0, 100))
  await subscriber.untilValues('record', 100)
  const consumer = sdk.drive(`consume ${stage.grpc} workers tasks dead 0`)
  const transformer = sdk.drive(`transform ${stage.grpc} copiers tasks dead results copier`)
  await consumer.untilValues('end', 100)
  await untilCommitted(stage, transformer, 'copiers', 100)
  for (let round = 0; round < 20; round++) {
    producer.send(numbers(producer.sent.length, 100))
    // All drivers use the first address.
    if (round === 10) await lose(cluster.brokers[0]!)
    await producer.untilAnswered(producer.sent.length - 100)
  }
  await expectStoredOnce(stage, producer)
  await expectReadOnce(stage, subscriber)
  await expectProcessed(stage, consumer, 'workers')
  await expectCopiedOnce(stage, transformer, 'copiers')
  return [producer, subscriber, consumer, transformer]
}

/** What the program sent on its old call arrives late. That must not end the member, which has moved on. */
export async function frozenConnection(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const proxy = await stage.proxy(0, () => ({}))
  const consumer = sdk.drive(`consume ${proxy.address},${stage.grpc} workers tasks dead 0`)
  const memberIds = async () => (await stage.client.admin().describeGroup('workers')).members.map((one) => one.memberId)
  const metrics = async () => (await fetch(`${stage.server.replace(/^ws/, 'http')}/metrics`)).text()
  await stage.writeNumbers(1)
  await untilCommitted(stage, consumer, 'workers', 1)
  const before = await memberIds()
  proxy.freeze()
  await stage.writeNumbers(1)
  await consumer.untilValues('end', 2)
  proxy.thaw()
  await until('the old call has ended', async () => (await metrics()).includes('grpc_open_calls 1\n'))
  expect(await memberIds(), 'the member keeps its place').to.deep.equal(before)
  await expectProcessed(stage, consumer, 'workers')
}

/** With a transaction for each delivery, a transform would fall behind records that arrive one by one. */
export async function transformBacklog(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const proxy = await stage.proxy(0, () => ({}))
  const transformer = sdk.drive(`transform ${proxy.address} copiers tasks dead results copier`)
  await stage.writeNumbers(1)
  await untilCommitted(stage, transformer, 'copiers', 1)
  proxy.freeze()
  while (stage.written < 200) await stage.writeNumbers(1)
  proxy.thaw()
  await expectCopiedOnce(stage, transformer, 'copiers')
  // Each transaction takes one more offset, for its marker.
  expect((await stage.read('results')).at(-1)!.offset - stage.written, 'transactions').to.be.below(50)
}
