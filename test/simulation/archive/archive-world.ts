/**
 * The clusters and stores of one history. It calls the judges whenever the metadata shows that a step is done.
 * Runs on: the process that simulates.
 */
import { ArchiveClients, Ledger } from './archive-clients.js'
import { ArchiveCluster } from './archive-cluster.js'
import { startFaults } from './archive-faults.js'
import { CopyJudge } from './copy-judge.js'
import { FaultyStore } from './faulty-store.js'
import { PointJudge } from './point-judge.js'
import { VirtualTime } from './virtual-time.js'

export class ArchiveWorld {
  readonly time: VirtualTime
  readonly stores = new Map<string, FaultyStore>()
  readonly clusters: ArchiveCluster[] = []
  readonly ledger = new Ledger()
  readonly points: PointJudge
  readonly copies: CopyJudge
  onPrimary: (cluster: ArchiveCluster) => unknown = () => undefined
  /** The source of each topic that is being restored. */
  private readonly sourceIds = new Map<string, string>()

  constructor(seed: number) {
    const time = (this.time = new VirtualTime(seed))
    this.points = new PointJudge(time, this.ledger, this.clusters)
    this.copies = new CopyJudge(time, this.ledger, this.points)
    for (const url of ['east', 'west']) {
      const store = new FaultyStore(time, url)
      const check = async () => {
        for (const cluster of this.clusters)
          if (cluster.store === store && !cluster.isGone) this.points.checkKept(cluster)
      }
      store.onDelete = () => time.checks.includes(check) || time.checks.push(check)
      this.stores.set(url, store)
    }
    time.repeat(100, 200, () => {
      time.checks.push(async () => {
        for (const cluster of this.clusters) if (!cluster.isRetired) this.copies.checkTiers(cluster)
      })
    })
  }

  add(name: string, archiveUrl: string, peerArchiveUrl = ''): ArchiveCluster {
    const cluster = new ArchiveCluster(this, name, { archiveUrl, peerArchiveUrl })
    this.clusters.push(cluster)
    new ArchiveClients(cluster, this.ledger).start()
    startFaults(cluster)
    return cluster
  }

  onChange(cluster: ArchiveCluster, command, before): void {
    const { type, point, plan, name, topicId, marks } = command
    if (point) this.noted(cluster, point)
    if (plan !== undefined)
      cluster.note(`plans ${JSON.stringify(plan, (key, value) => (/Id$|^name$|Ms$/.test(key) ? undefined : value))}`)
    if (['createTopic', 'deleteTopic', 'markTopic'].includes(type)) {
      const topic = cluster.allLogs.find((log) => log.topicId === topicId)?.name
      cluster.note(`${type} ${topic} ${JSON.stringify(marks ?? '')}`)
    }
    if (cluster.region.role === 'primary' && (before?.region?.role ?? 'primary') !== 'primary') this.onPrimary(cluster)
    if (cluster.isRetired) return
    if (type === 'createTopic' && command.archive !== undefined) {
      for (const log of cluster.logsOf(name)) log.keptFrom = Infinity
      this.sourceIds.set(cluster.name + topicId, command.archive.sourceId)
    }
    // A standby's starts follow those of the other region.
    if (cluster.region.role === 'standby') for (const log of cluster.logs.values()) log.keptFrom = Infinity
    if (marks?.state === 'open') this.restored(cluster, topicId)
    if (before?.region?.role === 'standby' && cluster.region.role === 'primary' && cluster.region.fork !== undefined) {
      const old = this.clusters.findLast((one) => one.store !== cluster.store && this.points.lastJudged.has(one))!
      cluster.hasLeaptAlone ||= cluster.region.fork.isLossy
      this.copies.promoted(cluster, old, cluster.region.fork)
      this.time.count(cluster.region.fork.isLossy ? 'promotions' : 'switches')
    }
  }

  private noted(cluster: ArchiveCluster, point): void {
    cluster.note(`notes point ${point.number}${point.isWhole ? ', whole' : ''}`)
    this.time.require(this.clusters.includes(cluster), () => `${cluster.name} has noted point ${point.number}`)
    if (cluster.isRetired) return
    for (const other of this.clusters.slice(0, this.clusters.indexOf(cluster)))
      other.isRetired ||= other.store === cluster.store
    this.time.checks.push(() => this.points.judge(cluster, point))
  }

  private restored(cluster: ArchiveCluster, topicId: string): void {
    const sourceId = this.sourceIds.get(cluster.name + topicId)
    const { name, archive } = cluster.image.topicById(topicId)!
    if (!this.sourceIds.delete(cluster.name + topicId) || archive?.state === 'deleting') return
    const point = this.points.named(cluster.image.archive!.restore!.point.name)
    this.copies.opened(cluster, name, point, point.catalog.topics.get(sourceId))
    this.time.count('restored topics')
  }
}
