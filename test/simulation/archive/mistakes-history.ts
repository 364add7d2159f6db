/**
 * One history of two regions whose operators run any command at any moment, and then do what the status says.
 * Runs on: the process that simulates.
 */
import { isKept } from '#core/archive/catalog.js'
import { claimsWrites } from '#core/archive/region-ranks.js'
import { topicTable } from './archive-clients.js'
import type { ArchiveCluster } from './archive-cluster.js'
import { runStory } from './archive-history.js'
import { ArchiveOperator } from './archive-operator.js'
import type { ArchiveWorld } from './archive-world.js'

const mistakesMs = 25_000
/** A fault lasts up to nine seconds. */
const recoveryMs = 12_000

/**
 * At most one region acknowledges. Only a forced step may break that, and only while faults keep the regions from
 * reading each other's archives in time.
 */
class WriterJudge {
  isForced = false
  private readonly world: ArchiveWorld
  private lastFaultMs = -Infinity
  private last: ArchiveCluster | undefined
  /** The clusters that have acknowledged since they last became a primary. */
  private readonly writers = new Set<ArchiveCluster>()

  constructor(world: ArchiveWorld) {
    this.world = world
    world.ledger.onAcknowledged = (cluster) => this.acknowledged(cluster)
    world.onPrimary = (cluster) => this.writers.delete(cluster)
    world.time.repeat(100, 100, () => world.time.hasFaults && (this.lastFaultMs = world.time.nowMs))
  }

  private acknowledged(cluster: ArchiveCluster): void {
    const { time } = this.world
    const { last } = this
    if (last !== undefined && last.store !== cluster.store && this.writers.has(cluster)) {
      const isExcused = this.isForced && time.nowMs < this.lastFaultMs + recoveryMs
      time.require(isExcused, () => `both ${cluster.name} and ${last.name} acknowledge writes`)
      time.count('writes in two regions under faults')
    }
    this.writers.add(cluster)
    this.last = cluster
  }
}

class Mistakes {
  private readonly world: ArchiveWorld
  private readonly operator: ArchiveOperator
  private readonly judge: WriterJudge
  /** The newest cluster of each region. */
  private readonly regions: ArchiveCluster[]

  constructor(world: ArchiveWorld) {
    world.time.hasFaults = false
    this.world = world
    this.operator = new ArchiveOperator(world)
    this.judge = new WriterJudge(world)
    this.regions = [world.add('east', 'east', 'west'), world.add('west', 'west', 'east')]
  }

  async play(): Promise<void> {
    const { operator, world } = this
    const { time } = world
    const [east, west] = this.regions as [ArchiveCluster, ArchiveCluster]
    operator.createTopics(east)
    await operator.wholePoint(east)
    await operator.until(
      'the standby stages nothing',
      () => west.region.staged,
      () => this.obey(west),
    )
    time.hasFaults = world.copies.mayBeCutOff = time.random.seed % 2 === 1
    const running: Promise<unknown>[] = []
    for (const untilMs = time.nowMs + mistakesMs; time.nowMs < untilMs;) {
      await time.sleep(1, time.random.pick([50, 1000, 4000]))
      running.push(time.attempt(() => this.mistake(time.random.below(2))))
    }
    time.hasFaults = false
    await Promise.all(running)
    await this.recover()
  }

  private mistake(index: number): unknown {
    const { operator, judge } = this
    const { random } = this.world.time
    const cluster = this.regions[index]!
    const name = random.pick(Object.keys(topicTable))
    const forced = (action: string, request = {}) => {
      judge.isForced = true
      return operator.command(cluster, action, request)
    }
    const undelete = () => operator.command(cluster, 'restore', { topics: [name, 'bank'], replace: true })
    return random.pick([
      () => forced('promote'),
      () => forced('promote'),
      () => operator.command(cluster, random.pick(['switch', 'switch', 'rejoin', 'follow'])),
      () => operator.command(cluster, 'restore', { topics: [name] }),
      () => this.close(cluster, name) && undelete(),
      () => forced('restore', { takeOver: true, replace: true, force: true, rough: random.chance(0.3) }),
      () => this.replace(index),
      () => this.obey(cluster),
      () => this.obey(cluster),
    ])()
  }

  private close(cluster: ArchiveCluster, name: string): boolean {
    const topicId = cluster.image.topicByName(name)?.topicId
    if (topicId !== undefined) cluster.apply({ type: 'markTopic', topicId, marks: { state: 'deleting' } })
    return true
  }

  /** The region loses its disks. Its new brokers look at both archives, and then a client creates a topic. */
  private async replace(index: number): Promise<void> {
    const { world, regions } = this
    const old = regions[index]!
    const { archiveUrl, peerArchiveUrl } = old.settings
    old.destroy()
    const next = (regions[index] = world.add(`${archiveUrl} ${world.clusters.length}`, archiveUrl, peerArchiveUrl))
    await world.time.attempt(() => next.brokers[0]!.serve('checkPeer', null, 10_000))
    this.judge.isForced ||= world.time.hasFaults
    await world.time.attempt(() => next.create('bank', 2, topicTable.bank.configs))
    if (world.time.random.chance(0.7)) await this.obey(next)
  }

  /** Runs the command that the cluster's status names, if any. */
  private async obey(cluster: ArchiveCluster): Promise<unknown> {
    const { operator } = this
    const other = this.regions.find((one) => one !== cluster)!
    const { role, change, staged } = cluster.region
    const peer = this.world.points.notedOf(other)?.head.region
    if (cluster.image.archive?.point === undefined) {
      const request = { takeOver: true, replace: true }
      if (await operator.command(cluster, 'restore', request)) return undefined
      // This operator uses --force only after making sure that the other region takes no writes.
      const force = operator.lastRemedy.includes('--force') && other.region.role === 'fenced'
      const rough = operator.lastRemedy.includes('--rough')
      this.judge.isForced ||= force || rough
      return (force || rough) && operator.command(cluster, 'restore', { ...request, force, rough })
    }
    if (peer === undefined || change !== undefined) return undefined
    if (role === 'primary')
      return cluster.name === 'west' && cluster.region.term === 0 && operator.command(cluster, 'follow')
    if (role === 'fenced' && claimsWrites(peer)) return operator.command(cluster, 'rejoin')
    const hasCaughtUp = staged !== undefined && staged.isOwn !== true
    const isSwitching = other.region.staged?.isOwn === true
    if (role === 'standby' && (!hasCaughtUp || isSwitching || peer.role !== 'standby' || claimsWrites(peer)))
      return undefined
    this.judge.isForced = true
    return operator.command(cluster, 'promote')
  }

  /** The manual's way out if both regions were lost during a promotion, and neither standby can catch up. */
  private async reviveIfBothFollow(): Promise<void> {
    const { operator, world, regions } = this
    const isStuck = () => regions.every(({ region }) => region.role === 'standby' && region.staged === undefined)
    if (isStuck()) await world.time.sleep(5000)
    if (!isStuck()) return
    const [first, second] = regions.map((cluster) => world.points.notedOf(cluster)!.head)
    const index = Number((second.wholeMs ?? 0) > (first.wholeMs ?? 0))
    const { archiveUrl, peerArchiveUrl } = regions[index]!.settings
    regions[index]!.destroy()
    const next = (regions[index] = world.add(`${archiveUrl} ${world.clusters.length}`, archiveUrl))
    const head = [first, second][index]
    const at = isKept(head, head.lastWhole) ? { number: head.lastWhole } : undefined
    const request = { takeOver: true, replace: true, force: true, rough: true, at }
    const takeOver = () => operator.command(next, 'restore', request)
    await operator.until('the takeover is refused', () => next.image.archive?.point, takeOver)
    await operator.restored(next)
    next.settings.peerArchiveUrl = peerArchiveUrl
    for (const { id } of next.brokers) {
      next.crash(id)
      next.restart(id)
    }
  }

  private async recover(): Promise<void> {
    const { operator, world, regions } = this
    const inRole = (role: string) => regions.find(({ region }) => region.role === role && region.change === undefined)
    const isInOrder = () =>
      regions.every(({ image }) => image.archive?.point && !image.archive.restore) &&
      inRole('primary') &&
      inRole('standby')?.region.staged?.isOwn !== true &&
      inRole('standby')?.region.staged
    await world.time.sleep(recoveryMs)
    await operator.until(
      () => `the roles are ${regions.map(({ region }) => JSON.stringify(region)).join(' and ')}`,
      isInOrder,
      async () => {
        for (const cluster of regions) await this.obey(cluster)
        await this.reviveIfBothFollow()
      },
    )
    world.ledger.isQuiet = true
    await operator.wholePoint(inRole('primary')!)
    const difference = () => world.copies.regionDifference(inRole('primary')!, inRole('standby')!)
    await operator.until(difference, () => difference() === undefined)
  }
}

export function runMistakesHistory(seed: number): Promise<Record<string, number>> {
  return runStory(seed, 'mistakes', ' --mistakes', (world) => new Mistakes(world).play())
}
