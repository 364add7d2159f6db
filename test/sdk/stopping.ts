/**
 * Scenarios in which a program closes its client while handlers run.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { add, hourMs } from './queues.js'
import type { Sdk } from './sdk.js'
import { Stage } from './stage.js'

/** The handler of `close` closes the client itself. Both handlers then send a record. */
const ways = ['forward', 'close']
const patient = { DRIVER_CLOSE_MS: `${hourMs}` }
const hasty = { DRIVER_CLOSE_MS: '100' }

export async function closedWorker(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const queue = stage.client.queue('jobs')
  for (const way of ways) {
    await add(stage, [`a ${way}`])
    const worker = sdk.drive(`work ${stage.grpc} jobs 1 ${hourMs}`, patient)
    await worker.untilValues('begin', 1)
    if (way === 'forward') worker.child.stdin.end()
    expect([await worker.ended, worker.values('begin'), worker.values('end')]).to.deep.equal([0, [way], [way]])
  }
  expect((await stage.read('results')).map(({ value }) => value)).to.deep.equal(ways)
  const [hanging] = await add(stage, ['a hang'])
  const worker = sdk.drive(`work ${stage.grpc} jobs 1 ${hourMs}`, hasty)
  await worker.untilValues('begin', 1)
  await worker.finish()
  expect(await queue.why(hanging!), 'the limit costs no attempt').to.include({ attempts: 0 })
  expect(await queue.describe()).to.include({ done: 2, waiting: 1, running: 0, workers: 0 })
}

export async function closedConsumer(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const consume = `consume ${stage.grpc} group tasks dead 0`
  for (const [index, way] of ways.entries()) {
    await stage.write([way])
    const consumer = sdk.drive(consume, patient)
    await consumer.untilValues('begin', 1)
    if (way === 'forward') consumer.child.stdin.end()
    expect([await consumer.ended, await stage.committed('group')]).to.deep.equal([0, index + 1])
  }
  expect((await stage.read('results')).map(({ value }) => value)).to.deep.equal(ways)
  await stage.write(['quick', 'hang'])
  const consumer = sdk.drive(consume, hasty)
  await consumer.untilValues('begin', 2)
  consumer.child.stdin.end()
  await consumer.until('it has left', async () => (await stage.owners('group')) === 0)
  const heir = sdk.drive(consume)
  await heir.untilValues('begin', 1)
  expect(heir.lines('begin'), 'the limit costs no attempt').to.deep.equal([['tasks', '0', '3', '1', 'hang']])
}
