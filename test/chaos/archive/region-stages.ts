/**
 * The stages of `chaos -- archive` that move the bank between two regions. Each returns what it has seen.
 * Runs on: the process of a chaos run. Touches: the brokers of both regions, the link between their stores, the bank.
 */
import { rejects } from 'node:assert'
import type { RejoinPlan } from '#core/archive/archive-api.js'
import { readLedger } from './books.js'
import { KnownTopic } from './known-topic.js'
import type { Region } from './region.js'
import type { World } from './world.js'

export async function switchAndBack(world: World): Promise<string> {
  await follow(world)
  const there = await switchOver(world, world.east, world.west)
  const back = await switchOver(world, world.west, world.east)
  return `nothing was lost; writes paused for at most ${there} ms and ${back} ms`
}

export async function promoteAndRejoin(world: World): Promise<string> {
  const { east, west } = world
  const { stores } = world.options
  await follow(world)
  const mail = await world.addTopic('mail')
  await mail.write(east, 90)
  const followed = world.shift.seen()
  await untilFollowing(west)
  stores.cutLink()
  // The same topic, with the records that west will never get.
  const allMail = new KnownTopic('mail')
  for (const [place, value] of mail.records) allMail.records.set(place, value)
  await allMail.write(east, 60)
  await world.shift.untilProgress()
  await east.kill()
  const last = await world.shift.abandon()
  await west.run('region', 'promote', '--force', '--yes')
  const { booked } = await world.check(west, followed)
  await world.openBank(west)
  await mail.write(west, 30)
  const reused = [...mail.records].find(([place, value]) => (allMail.records.get(place) ?? value) !== value)
  if (reused !== undefined) throw new Error(`both regions have used ${reused[0]} of mail`)

  stores.restoreLink()
  await east.cluster.startAll()
  await requireRefusal(east)
  const { pointName, url } = await east.run<RejoinPlan & { url: string }>('region', 'rejoin', '--yes')
  for (const topic of ['mail', 'ledger']) {
    await west.run('restore', '--from', url, '--at', pointName, '--topics', topic, '--as', `${topic}-unsent`)
  }
  await west.withClient(async (client) => {
    await allMail.compare(client, 'mail-unsent')
    const unsent = await readLedger(client, 'ledger-unsent')
    const lost = [...last.booked].find(([order, attempt]) => unsent.get(order) !== attempt)
    if (lost !== undefined) throw new Error(`the booking of order ${lost[0]} was not set aside`)
  })
  await switchOver(world, west, east)
  return `west went on with ${booked.size} of ${last.booked.size} transfers; east was fenced, and set the rest aside`
}

async function follow(world: World): Promise<void> {
  if (world.isWestUsed) return
  world.isWestUsed = true
  await world.west.start()
  await world.west.run('region', 'follow')
}

/** Waits until the standby has everything that the primary has now. */
async function untilFollowing(standby: Region): Promise<void> {
  const nowMs = Date.now()
  await standby.untilStatus('it has caught up', ({ archive }) => (archive?.region.followedMs ?? 0) > nowMs)
}

/** Switches while the bank works, and returns the pause that the command reports. */
async function switchOver(world: World, from: Region, to: Region): Promise<number> {
  await untilFollowing(to)
  world.shift.mayBeRefused = true
  const { pauseMs } = await from.run<{ pauseMs: number }>('region', 'switch')
  const seen = await world.shift.abandon()
  await requireRefusal(from)
  await world.check(to, seen)
  await world.openBank(to)
  return pauseMs
}

function requireRefusal(region: Region): Promise<void> {
  return region.withClient(async (client) => {
    const sending = client.producer().send({ topic: 'orders', value: 'refused' })
    await rejects(sending, { name: 'NOT_PRIMARY' }, `${region.name} must refuse writes`)
  })
}
