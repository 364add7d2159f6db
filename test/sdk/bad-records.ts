/**
 * Scenarios with a record that the handler or the broker refuses.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { runCli } from '../support/run-cli.js'
import { BareRegistry } from '../support/schema-fixture.js'
import { expectCopiedOnce, expectSame, grouped, untilCommitted } from './guarantees.js'
import type { Driver, Sdk } from './sdk.js'
import { numbers, Stage } from './stage.js'

export async function poisonInConsume(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  await stage.write(['before', 'poison', 'after'])
  const consumer = sdk.drive(`consume ${stage.grpc} workers tasks dead 0`)
  const begun = (): string[] => consumer.lines('begin').map((words) => words.join(' '))
  const attempts = [1, 2, 3].map((attempt) => `tasks 0 1 ${attempt} poison`)
  await consumer.untilValues('end', 2)
  expect(begun(), 'a failed record is tried again').to.deep.equal([
    'tasks 0 0 1 before',
    ...attempts,
    'tasks 0 2 1 after',
  ])
  await expectLetterAndRedrive(stage, consumer, 'workers', 1)
  await consumer.finish()
  expect(begun().slice(5), 'a letter that is sent back shows its first place').to.deep.equal(attempts)
  expect(consumer.values('end')).to.deep.equal(['before', 'after'])
  expect(await stage.committed('workers')).to.equal(3)
}

export async function poisonInTransform(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  await stage.write([...numbers(0, 13), 'poison', ...numbers(14, 10)])
  const transformer = sdk.drive(`transform ${stage.grpc} copiers tasks dead results copier`)
  await untilCommitted(stage, transformer, 'copiers', stage.written)
  await expectLetterAndRedrive(stage, transformer, 'copiers', 13)
  await expectCopiedOnce(stage, transformer, 'copiers')
}

export async function crashingRecord(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(3)
  const values = [...numbers(0, 7), 'crash', ...numbers(8, 22)]
  await stage.write(values)
  const lives: Driver[] = []
  do {
    expect(lives.length, 'crashes').to.be.below(10)
    const life = sdk.drive(`consume ${stage.grpc} workers tasks dead 10`, { DRIVER_INSTANCE_ID: 'only' })
    lives.push(life)
    await life.until(
      'it crashes or is done',
      async () => (await stage.committed('workers')) === values.length || !life.isRunning,
    )
    life.child.stdin.end()
    expect(await life.ended, life.report).to.be.oneOf([0, 3])
  } while ((await lives.at(-1)!.ended) === 3)
  const attempts = lives
    .flatMap((life) => life.lines('begin'))
    .filter((words) => words[4] === 'crash')
    .map((words) => words[3])
  expect([...new Set(attempts)], 'attempts count across restarts').to.deep.equal(['1', '2', '3'])
  const letters = (await stage.read('dead')).map(({ value, header }) => [value, header('dead-letter-attempts')])
  expect(letters).to.deep.equal([['crash', '3']])
  const ended = new Set(lives.flatMap((life) => life.values('end')))
  expect([...ended]).to.have.members(values.filter((value) => value !== 'crash'))
}

async function expectLetterAndRedrive(stage: Stage, member: Driver, group: string, offset: number): Promise<void> {
  const names = ['topic', 'partition', 'offset', 'group', 'attempts']
  const letters = async (): Promise<string[][]> =>
    (await stage.read('dead'))
      .filter(({ header }) => header('dead-letter-reason') && !header('dead-letter-again'))
      .map(({ key, value, header }) => [key, value, ...names.map((name) => header(`dead-letter-${name}`))])
  const letter = ['key-0', 'poison', 'tasks', '0', `${offset}`, group, '3']
  expect(await letters()).to.deep.equal([letter])

  const redrive = await runCli(['dead-letters', 'redrive', 'dead', '--server', stage.server])
  expect(redrive.exitCode, redrive.stderr).to.equal(0)
  await member.until('the record fails again', async () => (await letters()).length > 1)
  expect(await letters()).to.deep.equal([letter, letter])
}

export async function tooLarge(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  const producer = sdk.drive(`produce ${stage.grpc} tasks`)
  // The topic refuses line 50, and the SDK line 150. Line 100 exceeds a full append, but fits.
  const sizes: Record<string, number> = { 50: 2 << 20, 100: 900_000, 150: 17 << 20 }
  producer.send(numbers(0, 200).map((line) => line.padEnd(sizes[line] ?? 0, '.')))
  await producer.finish()
  expect(producer.lines('failed')).to.have.deep.members([
    ['50', 'MESSAGE_TOO_LARGE'],
    ['150', 'MESSAGE_TOO_LARGE'],
  ])
  expect(producer.lines('stored')).to.have.length(198)
  const brief = (value: string): string => `${value.slice(0, 3)} of ${value.length} bytes`
  const stored = (await stage.read('tasks')).map(({ value }) => brief(value))
  expectSame(stored, producer.sent.filter(({ length }) => length < 1 << 20).map(brief), 'the other records')
}

export function refusedBySchema(sdk: Sdk): Promise<void> {
  return withSeedAsync(seedOfRun(), 'npm run test:sdk -- --fgrep "schema refuses"', async (random) => {
    const stage = await Stage.broker(3)
    const registry = new BareRegistry(Number(new URL(stage.server).port))
    await registry.add('tasks-value', { type: 'string' }, { schemaType: 'JSON' })
    await stage.client.admin().alterTopicConfig('tasks', { 'schema.validation': 'value' })
    const cuts = 4
    const proxy = await stage.proxy(cuts, () => ({ cutAfterBytesDown: random.between(4000, 12_000) }))
    const producer = sdk.drive(`produce ${proxy.address} tasks`)
    for (let round = 0; round < 6 || proxy.faultCount < cuts; round++) {
      const share = [0.01, 0.5, 0][round % 3]!
      // A megabyte at a time keeps several appends open.
      const lines = numbers(producer.sent.length, 300)
      producer.send(lines.map((line) => (random.chance(share) ? line : `"${line.padEnd(3000, '.')}"`)))
      await producer.untilAnswered(producer.sent.length - 150)
    }
    await producer.finish()
    const byLine = (kind: string): string[][] => producer.lines(kind).sort(([a], [b]) => Number(a) - Number(b))
    const bad = producer.sent.filter((value) => !value.startsWith('"')).map((line) => `${line} INVALID_RECORD`)
    expectSame(
      byLine('failed').map((words) => words.join(' ')),
      bad,
      'the failed lines',
    )
    const reported = byLine('stored').map(([line, partition, offset]) => [partition, offset, line])
    const stored = (await stage.read('tasks')).map((one) => [one.partition, one.offset, parseInt(one.value.slice(1))])
    expect(stored).to.have.length(producer.sent.length - bad.length)
    expectSame(grouped(reported), grouped(stored), 'the other records, in the order of sending')
  })
}

/** gRPC's libraries refuse to receive more than 4 MiB by default. */
export async function large(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  await stage.client.admin().alterTopicConfig('tasks', { 'max.message.bytes': 8 << 20 })
  const producer = sdk.drive(`produce ${stage.grpc} tasks`)
  const subscriber = sdk.drive(`subscribe ${stage.grpc} tasks`)
  producer.send(['x'.repeat(5 << 20)])
  await producer.finish()
  expect(producer.stdout).to.equal('stored 0 0 0\n')
  await subscriber.untilValues('record', 1)
  expect(subscriber.values('record').map(({ length }) => length)).to.deep.equal([5 << 20])
}
