/**
 * One history of the archive. The seed chooses its story: backups, a takeover, a switch, or a forced promotion.
 * Runs on: the process that simulates.
 */
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { ArchiveClients } from './archive-clients.js'
import { ArchiveCluster } from './archive-cluster.js'
import { jumpClock, leadWithOldMetadata, loseEnd } from './archive-faults.js'
import { ArchiveOperator } from './archive-operator.js'
import { ArchiveWorld } from './archive-world.js'

const faultsMs = 20_000

class Story {
  private readonly world: ArchiveWorld
  private readonly operator: ArchiveOperator
  private readonly time

  constructor(world: ArchiveWorld) {
    this.world = world
    this.time = world.time
    this.operator = new ArchiveOperator(world)
    this.time.after(faultsMs, () => {
      this.time.note('the faults end')
      this.time.hasFaults = false
    })
  }

  async backups(): Promise<void> {
    const { time } = this
    const cluster = await this.begin()
    const clients = new ArchiveClients(cluster, this.world.ledger)
    const lose = () =>
      time.hasFaults &&
      loseEnd(cluster, clients, time.random.pick(['table', 'table', 'bank', 'tiered', 'aging', 'brief', 'bank']))
    if (time.random.seed % 8 === 0) time.repeat(1000, 5000, lose)
    else time.after(time.random.below(faultsMs / 2), () => void jumpClock(cluster))
    this.operator.watchDivergence(cluster)
    await this.chores(cluster, faultsMs)
    await this.end(cluster)
  }

  async takeover(): Promise<void> {
    const { time, operator, world } = this
    const old = await this.begin()
    const image = MetadataImage.parse(old.image.encode())
    await operator.wholePoint(old)
    await operator.wholePoint(old)
    const copy = new ArchiveCluster(world, 'an old copy', old.settings, image)
    await this.chores(old, time.random.between(500, 6000))
    copy.destroy()
    const at = time.random.chance(0.5) ? operator.somePoint(old) : undefined
    if (time.random.chance(0.4)) old.destroy()
    else time.repeat(1, 600, () => old.isGone || operator.forget(old))
    let next = await this.takeOver('the successor', at)
    if (time.random.chance(0.5)) {
      // It takes writes for a moment, and is lost before its next point.
      next.unreachableUrl = 'east'
      await time.sleep(200, 1500)
      next.destroy()
      next = await this.takeOver('the second successor', undefined)
    }
    await this.chores(next, 4000)
    old.destroy()
    await this.end(next)
  }

  private async takeOver(name: string, at: object | undefined): Promise<ArchiveCluster> {
    const { time, operator } = this
    const next = this.world.add(name, 'east')
    const request = { takeOver: true, force: true, at, configs: { 'retention.ms': '-1' } }
    const takeOver = async () => {
      if (time.isFaulty(0.5)) next.slowRequests = 'PUT owner'
      await operator.command(next, 'restore', request)
      next.slowRequests = 'none'
      request.at = undefined
    }
    await operator.until('the takeover is refused', () => next.image.archive?.point, takeOver)
    time.count('takeovers')
    await operator.restored(next)
    return next
  }

  async switches(): Promise<void> {
    let [primary, standby] = await this.beginRegions()
    for (let count = 0; count < 2; count++) {
      await this.chores(primary, this.time.random.between(500, 5000))
      await this.switch(primary, standby)
      ;[primary, standby] = [standby, primary]
    }
    await this.time.sleep(2000)
    await this.end(primary, standby)
  }

  async promotion(): Promise<void> {
    const { time, operator, world } = this
    const [old, next] = await this.beginRegions()
    await this.chores(old, time.random.between(500, 8000))
    await operator.until('the standby stages nothing', () => next.region.staged)
    // Neither region reaches the other's store, and the old primary goes on taking writes.
    old.unreachableUrl = 'west'
    next.unreachableUrl = 'east'
    await time.sleep(1, 2500)
    const promote = () => next.region.change !== undefined || operator.command(next, 'promote')
    await operator.until('the promotion does not end', () => next.region.role === 'primary', promote)
    await time.sleep(1, 3000)
    old.unreachableUrl = next.unreachableUrl = ''
    await operator.until('the old primary is not fenced', () => old.region.role === 'fenced')
    const unsent = world.copies.unsentOf(old, next)
    await operator.until(
      'rejoin is refused',
      () => old.region.role === 'standby',
      () => operator.command(old, 'rejoin'),
    )
    world.copies.checkUnsent(old, unsent)
    await operator.restoreAs(next, { topics: ['bank'], from: 'east', at: { name: 'unsent' } })
    if (time.random.chance(0.5)) return this.end(next, old)
    await this.switch(next, old)
    await this.end(old, next)
  }

  private async begin(peerUrl = ''): Promise<ArchiveCluster> {
    const cluster = this.world.add('east', 'east', peerUrl)
    this.operator.createTopics(cluster)
    await this.operator.wholePoint(cluster)
    return cluster
  }

  private async beginRegions(): Promise<[ArchiveCluster, ArchiveCluster]> {
    const { operator } = this
    const primary = await this.begin('west')
    const standby = this.world.add('west', 'west', 'east')
    await operator.until(
      'follow is refused',
      () => standby.region.role === 'standby',
      () => operator.command(standby, 'follow'),
    )
    return [primary, standby]
  }

  private async switch(primary: ArchiveCluster, standby: ArchiveCluster): Promise<void> {
    const { operator, time } = this
    if (time.random.chance(0.5)) void leadWithOldMetadata(primary)
    await operator.until(
      'switch is refused',
      () => primary.region.role !== 'primary',
      () => operator.command(primary, 'switch'),
    )
    await operator.until(
      'the switch does not end',
      () => primary.region.role === 'standby' && standby.region.role === 'primary',
    )
  }

  private async chores(cluster: ArchiveCluster, durationMs: number): Promise<void> {
    const { time } = this
    for (const untilMs = time.nowMs + durationMs; time.nowMs < untilMs;) {
      await time.sleep(200, 2500)
      await this.operator.chore(cluster)
    }
  }

  /** Once the faults and the writes end, there must be a whole point, and a standby must have all of it. */
  private async end(primary: ArchiveCluster, standby?: ArchiveCluster): Promise<void> {
    const { time, operator, world } = this
    time.hasFaults = false
    world.ledger.isQuiet = true
    await operator.wholePoint(primary)
    const difference = () => standby && world.copies.regionDifference(primary, standby)
    await operator.until(difference, () => difference() === undefined)
    for (const cluster of standby ? [primary, standby] : [primary])
      time.checks.push(() => world.points.readAgain(cluster))
    await time.sleep(10)
  }
}

const stories = ['backups', 'takeover', 'switches', 'promotion'] as const

export function runArchiveHistory(seed: number): Promise<Record<string, number>> {
  const story = stories[seed % stories.length]!
  return runStory(seed, story, '', (world) => new Story(world)[story]())
}

export async function runStory(
  seed: number,
  story: string,
  flags: string,
  play: (world: ArchiveWorld) => Promise<void>,
) {
  const world = new ArchiveWorld(seed)
  const { time } = world
  try {
    await time.run(() => play(world))
    return time.counts
  } catch (cause) {
    const events = time.events.slice(-Number(process.env['STREAMBUS_EVENTS'] ?? 30)).join('\n  ')
    const what = `seed ${seed}, ${story}, at ${time.nowMs} ms: ${(cause as Error).message}`
    const replay = `npm run simulate -- archive${flags} --seed ${seed} --seeds 1`
    throw new Error(`${what}\n  ${events}\n  replay: ${replay}`, { cause })
  }
}
