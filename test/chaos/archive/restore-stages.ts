/**
 * The stages of `chaos -- archive` that back up and restore within one region. Each returns what it has seen.
 * Runs on: the process of a chaos run. Touches: east's brokers and disks, the bank.
 */
import { deepStrictEqual } from 'node:assert'
import { setTimeout as delay } from 'node:timers/promises'
import type { RestorePlan } from '#core/archive/archive-api.js'
import { bankTopics } from '../cluster/bank-rules.js'
import { readLedger } from './books.js'
import { KnownTopic } from './known-topic.js'
import type { World } from './world.js'

const bankNames = Object.keys(bankTopics)

export async function undelete(world: World): Promise<string> {
  const { east } = world
  const notes = await world.addTopic('notes')
  await notes.write(east, 300)
  await east.withClient((client) => client.admin().resetOffsets('readers', 40, { topic: 'notes' }))
  await east.run('topic', 'delete', 'notes', '--yes')
  await east.run('topic', 'undelete', 'notes')
  await notes.write(east, 30)
  await east.withClient(async (client) => {
    await notes.compare(client)
    const { partitions } = await client.admin().describeGroup('readers')
    const offsets = partitions.map(({ committedOffset }) => committedOffset)
    deepStrictEqual(offsets, [40, 40, 40], `the group is at ${offsets.join()} instead of 40`)
  })
  await world.shift.untilProgress()
  if (world.options.isShort) return `${notes.records.size} records and a group are back`
  const seen = await world.shift.close()
  for (const name of bankNames) await east.run('topic', 'delete', name, '--yes')
  for (const name of bankNames) await east.run('topic', 'undelete', name)
  const { booked } = await world.check(east, seen)
  await world.openBank(east)
  return `${notes.records.size} records and a group are back, and then the bank with ${booked.size} transfers`
}

/** Every other kill hits the archivist. Forced points keep it busy, so that most kills come during a round. */
export async function killsInRounds(world: World): Promise<string> {
  const { east } = world
  const { random } = world.options
  const kills = 4
  for (let count = 0; count < kills; count++) {
    const victim = count % 2 === 0 ? await east.metadataLeader() : random.pick(east.cluster.brokers)
    const { archive } = await east.untilStatus('a point', ({ archive }) => archive?.newest !== undefined)
    const backingUp = Promise.all([world.backUp(), delay(150).then(() => world.backUp())])
    const killing = delay(random.between(200, 700)).then(() => east.kill([victim]))
    await Promise.all([backingUp, killing])
    // Two brokers must be enough for a whole point.
    const { point, seen } = await world.backUp()
    if (point.number <= archive!.newest!.number) throw new Error(`point ${point.number} is not new`)
    await east.start()
    await world.shift.untilProgress()
    await checkLedgerAt(world, `${point.number}`, seen.booked)
  }
  return `${kills} kills, each followed by a whole point with the right sum`
}

export async function killsInRestore(world: World): Promise<string> {
  const { east } = world
  const bulk = new KnownTopic('bulk')
  await bulk.create(east)
  await bulk.write(east, 3000, 32_000)
  for (const role of ['archivist', 'other']) {
    const { point } = await world.backUp()
    const copy = `bulk-${role}`
    const leader = await east.metadataLeader()
    const victim = role === 'archivist' ? leader : east.cluster.brokers.find((broker) => broker !== leader)!
    const killing = east.withClient(async (client) => {
      while (!(await client.admin().listTopics()).some(({ name }) => name === copy)) await delay(5)
      await delay(world.options.random.between(100, 400))
      await east.kill([victim])
      if (!east.cluster.brokers.some((one) => one.logTail(1000).includes(doneText(point)))) return
      throw new Error('the restore was done before the kill, so the stage needs a larger topic')
    })
    const args = ['--topics', 'bulk', '--at', `${point.number}`, '--as', copy, '--no-wait']
    await Promise.all([east.run('restore', ...args), killing])
    await east.run('restore', '--wait')
    await east.withClient((client) => bulk.compare(client, copy))
    await east.start()
    await east.run('topic', 'delete', copy, '--yes')
  }
  await east.run('topic', 'delete', 'bulk', '--yes')
  await world.shift.untilProgress()
  return `2 restores of ${bulk.records.size} records continued without one broker`
}

const doneText = ({ number }: { number: number }): string => `the restore from point ${number} is done`

export async function loseAllDisks(world: World): Promise<string> {
  const { east } = world
  const { seen } = await world.backUp()
  await world.shift.untilProgress()
  await east.loseDisks()
  const last = await world.shift.abandon()
  await east.start()
  await east.run('restore', '--all', '--take-over', '--yes')
  const { booked } = await world.check(east, seen)
  await world.openBank(east)
  return `${booked.size} transfers are back; ${seen.booked.size} were backed up, and ${last.booked.size} were seen`
}

export async function earlierPoints(world: World): Promise<string> {
  const { east } = world
  const first = await world.backUp()
  await world.shift.untilProgress()
  const second = await world.backUp()
  await world.shift.untilProgress()
  await checkLedgerAt(world, new Date(first.point.timeMs).toISOString(), first.seen.booked)
  const last = await world.shift.close()
  const sizes = [last.booked.size]
  for (const { point, seen } of [second, first]) {
    await east.run('restore', '--topics', bankNames.join(), '--at', `${point.number}`, '--replace', '--yes')
    const { booked } = await world.check(east, seen)
    if (booked.size >= sizes.at(-1)!) throw new Error(`point ${point.number} has transfers from after its time`)
    sizes.push(booked.size)
  }
  await world.openBank(east)
  return `the bank went back from ${sizes.join(' to ')} transfers`
}

/** Restores the ledger beside the working bank. */
async function checkLedgerAt({ east }: World, at: string, least: ReadonlyMap<number, string>): Promise<void> {
  const { point } = await east.run<RestorePlan>('restore', '--topics', 'ledger', '--at', at, '--as', 'old-ledger')
  const booked = await east.withClient((client) => readLedger(client, 'old-ledger'))
  const lost = [...least].find(([order, attempt]) => booked.get(order) !== attempt)
  if (lost !== undefined) throw new Error(`point ${point.number} lacks the booking of order ${lost[0]}`)
  await east.run('topic', 'delete', 'old-ledger', '--yes')
}
