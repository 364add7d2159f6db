/**
 * Scenarios for the options of readers: start times, batches and rebalance hooks.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { expectHooksInOrder, untilCommitted } from './guarantees.js'
import type { Driver, Sdk } from './sdk.js'
import { numbers, Stage } from './stage.js'

export async function startTime(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const startMs = Math.floor(Date.now() / 1000) * 1000 - 59_877
  const producer = stage.client.producer()
  for (const step of [-1, 0, 1]) await producer.send({ topic: 'tasks', value: `${step}`, timestampMs: startMs + step })
  // A time that is read as local would be hours off.
  const env = { DRIVER_FROM_MS: `${startMs}`, TZ: 'Asia/Tokyo' }
  const readers = {
    record: sdk.drive(`subscribe ${stage.grpc} tasks`, env),
    end: sdk.drive(`consume ${stage.grpc} workers tasks dead 0`, env),
  }
  for (const [kind, reader] of Object.entries(readers)) {
    await reader.until('it reads the last record', () => reader.values(kind).includes('1'))
    await reader.finish()
    expect(reader.values(kind)).to.deep.equal(['0', '1'])
  }
}

export async function poisonInBatch(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  await stage.write([...numbers(0, 13), 'poison', ...numbers(14, 10)])
  const consumer = sdk.drive(`consume-batches ${stage.grpc} workers tasks dead 8`)
  await untilCommitted(stage, consumer, 'workers', stage.written)
  await consumer.finish()
  expect(Math.max(...consumer.values('batch').map(Number)), 'the largest batch').to.equal(8)
  expect(consumer.values('end')).to.deep.equal([...numbers(0, 13), ...numbers(14, 10)])
  const letters = (await stage.read('dead')).map(({ value, header }) => [value, header('dead-letter-attempts')])
  expect(letters).to.deep.equal([['poison', '3']])
}

export async function hooks(sdk: Sdk): Promise<void> {
  // The topic of the dead letters adds a fourth partition.
  const stage = await Stage.broker(3)
  const admin = stage.client.admin()
  const proxy = await stage.proxy(0, () => ({}))
  const calls = (member: Driver): number[] => ['assigned', 'revoked', 'lost'].map((hook) => member.lines(hook).length)
  const untilCalls = (member: Driver, ...counts: number[]): Promise<void> =>
    member.until(`it has called its hooks ${counts.join(', ')} times`, () => `${calls(member)}` === `${counts}`)

  const first = sdk.drive(`consume ${proxy.address} workers tasks dead 0`, {
    DRIVER_HOOKS: 'on',
    DRIVER_NAME: 'till 7',
    DRIVER_INSTANCE_ID: 'till',
  })
  await stage.write(['0', 'poison', '2', '3'])
  await untilCommitted(stage, first, 'workers', stage.written)
  await untilCalls(first, 4, 0, 0)
  proxy.cutAll()
  await stage.writeNumbers(3)
  await untilCommitted(stage, first, 'workers', stage.written)
  expect(calls(first), 'a failed record and a reconnect call no hook').to.deep.equal([4, 0, 0])
  expect((await admin.describeGroup('workers')).members.map(({ clientName }) => clientName)).to.deep.equal(['till 7'])

  const second = sdk.drive(`consume ${stage.grpc} workers tasks dead 0`, { DRIVER_HOOKS: 'on' })
  await untilCalls(second, 2, 0, 0)
  await untilCalls(first, 4, 2, 0)
  await second.finish()
  expect(calls(second), 'a clean stop revokes').to.deep.equal([2, 2, 0])
  await untilCalls(first, 6, 2, 0)
  sdk.drive(`consume ${stage.grpc} workers tasks dead 0`, { DRIVER_INSTANCE_ID: 'till' })
  await first.until('it is replaced', () => !first.isRunning)
  expect([calls(first), first.lines('error')], first.report).to.deep.equal([[6, 2, 4], [['FENCED_INSTANCE_ID']]])
  for (const member of [first, second]) expectHooksInOrder(member)
}
