/**
 * Lets a driver finish its work on the topic `tasks`, and compares what it has reported with what the broker holds.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { until } from '../support/until.js'
import type { Driver } from './sdk.js'
import type { Stage, Stored } from './stage.js'

/** Compares long lists, and shows only where they first differ. */
export function expectSame(actual: readonly string[], expected: readonly string[], what: string): void {
  const differing = expected.findIndex((line, index) => line !== actual[index])
  const from = Math.max(0, (differing < 0 ? expected.length : differing) - 2)
  expect(actual.slice(from, from + 6), `${what}, from ${from}`).to.deep.equal(expected.slice(from, from + 6))
}

/** Groups lines by their first word, and keeps the order within each group. */
export function grouped(lines: readonly (readonly unknown[])[]): string[] {
  return lines.toSorted(([one], [other]) => String(one).localeCompare(String(other))).map((words) => words.join(' '))
}

function placesOf(records: readonly Stored[]): string[] {
  return grouped(records.map(({ partition, offset, value }) => [partition, offset, value]))
}

export async function expectStoredOnce(stage: Stage, producer: Driver): Promise<void> {
  await producer.finish()
  expect(producer.lines('failed').slice(0, 3), producer.stderr).to.deep.equal([])
  const records = await stage.read('tasks')
  expect(records.length, 'each record is stored once').to.equal(producer.sent.length)
  const answers = producer.lines('stored').toSorted(([one], [other]) => Number(one) - Number(other))
  const reported = answers.map(([line, partition, offset]) => [partition, offset, producer.sent[Number(line)]])
  expectSame(grouped(reported), placesOf(records), 'the reported places, in the order of sending')
}

export async function expectReadOnce(stage: Stage, subscriber: Driver): Promise<void> {
  const records = await stage.read('tasks')
  await subscriber.untilValues('record', records.length)
  await subscriber.finish()
  expectSame(grouped(subscriber.lines('record')), placesOf(records), 'the records that were read')
}

/** A record may come again, but none may be skipped or overtaken. */
export async function expectProcessed(stage: Stage, consumer: Driver, group: string): Promise<void> {
  const records = await finishGroup(stage, consumer, group)
  const ends = consumer.lines('end').map(([, partition, offset, , value]) => [partition, offset, value])
  expectSame([...new Set(grouped(ends))], placesOf(records), 'the records that were processed')
}

export async function expectCopiedOnce(stage: Stage, transformer: Driver, group: string): Promise<void> {
  const records = await finishGroup(stage, transformer, group)
  const admin = stage.client.admin()
  // Readers see a commit only when its markers are written.
  await until('no transaction is open', async () => (await admin.listTransactions()).transactions.length === 0)
  const byKey = (some: Stored[]): string[] => grouped(some.map(({ key, value }) => [key, value]))
  const sound = records.filter(({ value }) => value !== 'poison')
  expectSame(byKey(await stage.read('results')), byKey(sound), 'the copies')
}

export function untilCommitted(stage: Stage, member: Driver, group: string, count: number): Promise<void> {
  return member.until(`${group} has committed ${count} records`, async () => (await stage.committed(group)) >= count)
}

async function finishGroup(stage: Stage, member: Driver, group: string): Promise<Stored[]> {
  const records = await stage.read('tasks')
  await untilCommitted(stage, member, group, records.length)
  await member.finish()
  return records
}

/** The hooks of each partition alternate, and its records lie between them. The member must have stopped. */
export function expectHooksInOrder(member: Driver): void {
  const kindsByPartition = new Map<string, string[]>()
  for (const line of member.stdout.trimEnd().split('\n')) {
    const [kind, topic, partition] = line.split(' ')
    if (kind === 'error') continue
    const place = `${topic}-${partition}`
    kindsByPartition.set(place, [...(kindsByPartition.get(place) ?? []), kind!])
  }
  for (const [place, kinds] of kindsByPartition) {
    const outline = `${kinds.join(' ')} `.replace(/((batch|begin|end) )+/g, 'work ')
    expect(outline, `the hooks of ${place}`).to.match(/^(assigned (work )?(revoked|lost) )+$/)
  }
}
