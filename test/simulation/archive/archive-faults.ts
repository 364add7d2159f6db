/**
 * What goes wrong in a cluster while the faults last. Each fault ends by itself.
 * Runs on: the process that simulates.
 */
import type { ArchiveClients } from './archive-clients.js'
import { type ArchiveCluster, retentionMs } from './archive-cluster.js'

const yearMs = 365 * 86_400_000

const faults: Readonly<Record<string, (cluster: ArchiveCluster, random, id: number) => unknown>> = {
  'another archivist': (cluster, random, id) =>
    cluster.brokers[id]!.isUp && cluster.elect(id, random.pick([0, 500, 4000])),
  'other leaders'(cluster, random) {
    for (const log of cluster.logs.values()) if (random.chance(0.4)) cluster.moveLeader(log, random.between(-1, 2))
  },
  'a crash'(cluster, random, id) {
    if (!cluster.brokers.every(({ isUp }) => isUp)) return
    cluster.crash(id)
    cluster.time.after(random.between(100, 4000), () => cluster.restart(id))
  },
  'a power cut'(cluster, random) {
    const [log] = cluster.logsOf('loose')
    if (log !== undefined && cluster.region.role !== 'standby') log.truncate(log.durableEnd)
    for (const { id } of cluster.brokers) {
      cluster.crash(id)
      cluster.time.after(random.between(100, 1000), () => cluster.restart(id))
    }
  },
  'late metadata'(cluster, random, id) {
    if (id !== cluster.controller) cluster.brokers[id]!.lagsUntilMs = cluster.time.nowMs + random.between(100, 3000)
  },
  'a frozen worker'(cluster, random, id) {
    cluster.brokers[id]!.frozenUntilMs = cluster.time.nowMs + random.between(100, 6000)
  },
  'a cut between the regions'(cluster, random) {
    const { peerArchiveUrl } = cluster.settings
    if (cluster.region.role !== 'standby' || cluster.unreachableUrl !== '') return
    cluster.unreachableUrl = peerArchiveUrl
    cluster.time.after(random.between(2000, 9000), () => (cluster.unreachableUrl = ''))
  },
  'a call that arrives after its deadline'(cluster, random, id) {
    cluster.brokers[id]!.freezesAt = random.pick(['cut', 'cut', 'upload', 'fill'])
  },
  'slow requests'(cluster, random) {
    cluster.slowRequests = random.pick(['PUT points', 'PUT objects', 'GET owner', 'LIST', 'DELETE'])
    cluster.time.after(random.between(100, 3000), () => (cluster.slowRequests = 'none'))
  },
  'an outage of the store'({ store, time }, random) {
    if (store.isDown) return
    store.isDown = true
    time.after(random.between(100, 4000), () => (store.isDown = false))
  },
}

/** Each cluster gets some of the kinds, so that no kind always hides another. */
export function startFaults(cluster: ArchiveCluster): void {
  const { time } = cluster
  const { random } = time
  const kinds = Object.keys(faults).filter(() => random.chance(0.6))
  cluster.store.faultRate = random.pick([0, 0.01, 0.03, 0.03, 0.15])
  time.repeat(200, random.pick([2500, 6000]), () => {
    if (!time.hasFaults || cluster.isGone || kinds.length === 0) return
    const [kind, id] = [random.pick(kinds), random.below(3)]
    cluster.note(`${kind} (broker ${id})`)
    time.count('faults')
    faults[kind]!(cluster, random, id)
  })
}

export async function jumpClock(cluster: ArchiveCluster): Promise<void> {
  cluster.note('the clock jumps by a year')
  cluster.clockErrorMs = yearMs
  await cluster.time.sleep(1000, retentionMs / 4)
  cluster.clockErrorMs = 0
}

/** A set is recovered from a copy that lacks the last batches of one partition. */
export function loseEnd(cluster: ArchiveCluster, clients: ArchiveClients, name: string): void {
  const { random, nowMs } = cluster.time
  const log = random.pick(cluster.logsOf(name))
  if (log === undefined || cluster.image.topicById(log.topicId)!.archive?.state !== undefined) return
  // Records that may leave the disk before a reset stay as their markers decided.
  const leftEnd = name === 'tiered' ? log.end : log.start
  const markers = log.history.flatMap(({ base, ending }) => (base < leftEnd && ending ? ending.offset + 1 : []))
  const lowest = Math.max(log.start, log.cleanOffset, log.keptFrom, ...markers)
  // A recovered copy still has the leap of a restore.
  const ends = log.batches.slice(-random.between(1, 12)).filter(({ base }) => base >= lowest && log.end - base < 1000)
  if (ends.length === 0) return
  cluster.note(`${log.label} loses the offsets ${ends[0]!.base} to ${log.end - 1}`)
  cluster.time.count('lost ends')
  log.lostHistories.push({ batches: log.history, endedMs: nowMs })
  const { end } = log
  log.truncate(ends[0]!.base)
  // Copy the batches, because their transactions may end otherwise from here on.
  log.history = log.history.map((batch) => ({ ...batch }))
  log.batches = log.history.filter(({ bytes }) => log.batches.some((batch) => batch.bytes === bytes))
  for (const batch of log.history) if ((batch.ending?.offset ?? -1) >= log.end) batch.ending = undefined
  // The loss is hardest to see if the log has grown again by the next round.
  if (random.chance(0.7)) while (log.end < end) clients.produce(name, log)
}

/** One broker misses the beginning of a switch, and becomes the leader of all partitions right after the last point. */
export async function leadWithOldMetadata(cluster: ArchiveCluster): Promise<void> {
  const { time, controller } = cluster
  const late = cluster.brokers[(controller + 1) % 3]!
  const moveAll = (leader: number) => {
    for (const log of cluster.logs.values()) cluster.moveLeader(log, leader)
  }
  cluster.note(`broker ${late.id} gets its metadata late`)
  late.lagsUntilMs = time.nowMs + 3000
  moveAll(controller)
  while (cluster.region.role !== 'standby' && time.nowMs < late.lagsUntilMs) await time.sleep(20)
  moveAll(late.id)
}
