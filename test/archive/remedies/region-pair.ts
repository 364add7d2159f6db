/**
 * Two regions, eu and us, and what their tests do to them.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { renameSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf } from '../../support/archive-fixture.js'
import { until } from '../../support/until.js'
import { addressOf, configsOf, filled, type Said, startRegion, type, typeUntil, valuesOf } from './operator.js'

export let stage: ArchiveStage
let lives = 0

export const archiveOf = (name: string) => `${stage.folder}/${name}-archive`
export const urlsOf = (name: string) => ({
  archiveUrl: archiveOf(name),
  peerArchiveUrl: archiveOf(name === 'eu' ? 'us' : 'eu'),
})
export const start = (name: string, options = {}) => stage.start(name, { ...urlsOf(name), ...options })
/** Starts with empty data folders, after the three intervals in which a lost cluster may still be running. */
export function rebuild(name: string, size = 1, options = {}) {
  stage.time.pass(3000)
  return startRegion(stage, `${name}-${lives++}`, size, { ...urlsOf(name), ...options })
}

/** Returns where the archive is now. */
export function loseArchive(name: string): string {
  const away = `${archiveOf(name)}-${lives++}`
  renameSync(archiveOf(name), away)
  return away
}

export const roleOf = (broker: ArchivedBroker) => broker.status().region.role
export const at = (other: ArchivedBroker, options = {}) => ({
  fill: { OTHER_REGION: addressOf(other), PRIMARY: addressOf(other) },
  ...options,
})
export const status = (broker: ArchivedBroker, words: string): Promise<Said> =>
  typeUntil(broker, 'region status', words)
export const failing = { exitCode: 1 }

export async function catchUp(primary: ArchivedBroker, standby: ArchivedBroker) {
  const { timeMs } = await primary.point()
  await until('the standby catches up', () => standby.status().region.followedMs >= timeMs)
}

export async function expectPair(primary: ArchivedBroker, standby: ArchivedBroker, orders: number[]) {
  expect([roleOf(primary), roleOf(standby)]).to.deep.equal(['primary', 'standby'])
  await catchUp(primary, standby)
  expect(await failureOf(standby.write('orders', 0, 1))).to.match(/^NOT_PRIMARY/)
  for (const broker of [primary, standby])
    expect([await valuesOf(broker, 'orders'), configsOf(broker, 'orders')]).to.deep.equal([
      orders,
      { 'retention.ms': '-1' },
    ])
}

/** eu is the primary, and us follows. */
export async function startPair(size = 1) {
  const [eu, us] = await Promise.all(['eu', 'us'].map((name) => startRegion(stage, name, size, urlsOf(name))))
  await filled(eu, 'orders', 10, { 'retention.ms': '-1' })
  await eu.admin.resetOffsets('shop', 6, { topic: 'orders' })
  await eu.point()
  await type(us, 'region follow')
  return [eu, us]
}

export async function switchTo(next: ArchivedBroker, from: ArchivedBroker) {
  await typeUntil(from, 'region switch', 'the other region is the primary now')
  await catchUp(next, from)
}

/** Gives each test of the suite a new `stage`. */
export function useStage(): void {
  beforeEach(() => void (stage = new ArchiveStage()))
  afterEach(() => stage.close())
}
