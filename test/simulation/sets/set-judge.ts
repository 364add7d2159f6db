/**
 * What must hold in a cluster after every step, whatever has failed.
 * Runs on: the test process. It reads private fields of sets: no answer to a client would show these mistakes so soon.
 */
import { replicaRoleOf, memberOf } from '#core/cluster/placement/replica-role.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { SetBase } from '#core/cluster/replica-set/set-point.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { SetLog } from '#core/cluster/replica-set/set-log.js'
import { LogReplay } from '#workers/shard/log-replay.js'
import type { Partition } from '#workers/shard/partition.js'
import type { SetBroker } from './set-broker.js'

/** All that anybody was told or could read of one partition. */
export class Ledger {
  endOffset = 0
  /** The highest that was acknowledged, and the highest that was asked for. */
  logStartOffset = 0
  mayStartAt = 0
  private readonly name: string
  private readonly batchAt = new Map<number, string>()
  private readonly offsetOf = new Map<string, number>()

  constructor(name: string) {
    this.name = name
  }

  note(batch: RecordBatchView, baseOffset = batch.baseOffset): void {
    if (batch.validate() !== 'ok' || batch.recordCount === 0) this.fail(`a wrong batch is readable at ${baseOffset}`)
    const id = `${batch.producerId}/${batch.baseSequence}/${batch.crc}`
    if ((this.offsetOf.get(id) ?? baseOffset) !== baseOffset) this.fail(`batch ${id} is stored twice`)
    this.offsetOf.set(id, baseOffset)
    for (let offset = baseOffset; offset < baseOffset + batch.recordCount; offset++) {
      if ((this.batchAt.get(offset) ?? id) !== id) this.fail(`offset ${offset} holds two different records`)
      this.batchAt.set(offset, id)
    }
    this.endOffset = Math.max(this.endOffset, baseOffset + batch.recordCount)
  }

  fail(what: string): never {
    throw new Error(`${this.name}: ${what}`)
  }
}

export class SetJudge {
  /** By set and term. */
  readonly leaders = new Map<string, number>()
  private readonly ledgers = new Map<string, Ledger>()
  private readonly image: () => MetadataImage
  /** Of each run's partitions: after a restart everything is read again. */
  private readonly watermarks = new WeakMap<Partition, number>()
  /** By set: the last entry that anybody has applied. */
  private readonly agreed = new Map<number, SetBase>()
  /** By raft id: term and vote when it last answered for its disk. */
  private readonly promises = new Map<number, SetLog['hardState']>()

  constructor(image: () => MetadataImage) {
    this.image = image
  }

  ledgerOf(partitionId: number): Ledger {
    const name = `partition ${partitionId}`
    if (!this.ledgers.has(name)) this.ledgers.set(name, new Ledger(name))
    return this.ledgers.get(name)!
  }

  answered(broker: SetBroker, setId: number): void {
    const { log } = broker.sets.get(setId)!
    const unsynced = log['tail'].find(({ position }) => position > log['journal'].committedPosition)
    if (unsynced) throw new Error(`broker ${broker.id} answers before it has synced entry ${unsynced.index}`)
    this.promises.set(log.raftId, log['hardState'])
  }

  check(brokers: readonly SetBroker[]): void {
    for (const broker of brokers) {
      for (const [partitionId, partition] of broker.partitions) this.read(partition, this.ledgerOf(partitionId))
      for (const [setId, { log, leadingTerm }] of broker.sets) {
        this.checkPromise(broker.id, setId, log)
        if (leadingTerm > 0) this.noteLeader(broker.id, `set ${setId} in term ${leadingTerm}`)
        const last = log['applied'].at(-1)
        if (last !== undefined && last.index > (this.agreed.get(setId)?.index ?? 0)) this.agreed.set(setId, last)
      }
    }
    this.checkMajorities(brokers)
  }

  /** The replay refuses gaps between offsets. */
  private read(partition: Partition, ledger: Ledger): void {
    const { logStartOffset, highWatermark, config } = partition
    // Nobody reads it yet, and the log start that hides its gaps may follow later.
    if (partition.isIncoming) return
    const before = this.watermarks.get(partition) ?? 0
    if (highWatermark < before) ledger.fail(`the high watermark falls from ${before} to ${highWatermark}`)
    if (config.retentionBytes < 0 && logStartOffset > ledger.mayStartAt) ledger.fail('records are deleted unasked')
    this.watermarks.set(partition, highWatermark)
    const replay = new LogReplay(partition, Math.max(before, logStartOffset), highWatermark)
    while (replay.step(1 << 20, (batch) => ledger.note(batch)));
  }

  private checkPromise(brokerId: number, setId: number, log: SetLog): void {
    const promised = this.promises.get(log.raftId)
    const { term, vote } = log['hardState']
    if (promised === undefined || term > promised.term) return
    if (term === promised.term && (promised.vote === 0 || vote === promised.vote)) return
    throw new Error(`broker ${brokerId} has forgotten its term or vote in set ${setId}`)
  }

  private noteLeader(brokerId: number, when: string): void {
    if ((this.leaders.get(when) ?? brokerId) !== brokerId) throw new Error(`${when} has two leaders`)
    this.leaders.set(when, brokerId)
  }

  /** A broker that is down counts as having it, until it is back. */
  private checkMajorities(brokers: readonly SetBroker[]): void {
    const all = brokers.map(({ sets }) => sets)
    for (const [setId, { index, term, members }] of this.agreed) {
      const { founders, recoveredVersion } = this.image().cluster!.sets[setId]!
      const voters = members.voters.length > 0 && members.version >= recoveredVersion ? members.voters : founders
      const logs = all.flatMap((sets) => sets.get(setId)?.log ?? []).filter(({ raftId }) => voters.includes(raftId))
      const lacking = logs.filter((log) => log.appliedIndex < index && log.bodyOf(index, term) === undefined)
      if (lacking.length > voters.length / 2) throw new Error(`a majority of set ${setId} lacks agreed entry ${index}`)
    }
  }

  private holdsItsShare({ holder, partitions, sets, disk }: SetBroker): boolean {
    const image = this.image()
    const places = image.topics.flatMap((topic) => topic.partitions.map((partition) => ({ topic, partition })))
    return (
      image.cluster!.sets.every((set) => memberOf(set, holder)?.raftId === sets.get(set.setId)?.log.raftId) &&
      places.every((place) => {
        const isHeld = replicaRoleOf(image, place, holder) !== 'none'
        const hasFolder = disk.exists(`/data/topics/${place.topic.name}-${place.partition.partition}`)
        return partitions.has(place.partition.partitionId) === isHeld && hasFolder === isHeld
      })
    )
  }

  /** What keeps the cluster from being well; undefined: nothing does. */
  complaint(brokers: readonly SetBroker[]): string | undefined {
    for (const broker of brokers) {
      if (broker.run === undefined) return `broker ${broker.id} is down`
      if (!this.holdsItsShare(broker)) return `broker ${broker.id} holds other copies than it should`
      for (const [setId, { log }] of broker.sets) {
        if (!brokers.some(({ sets }) => sets.get(setId)?.leadingTerm)) return `set ${setId} has no leader`
        if (log.appliedIndex !== this.agreed.get(setId)?.index) return `broker ${broker.id} is behind in set ${setId}`
      }
      for (const [partitionId, { highWatermark, logStartOffset }] of broker.partitions) {
        const ledger = this.ledgerOf(partitionId)
        if (highWatermark < ledger.endOffset) return `broker ${broker.id} lacks records of partition ${partitionId}`
        if (logStartOffset < ledger.logStartOffset) return `broker ${broker.id} has deleted records of ${partitionId}`
      }
    }
    return undefined
  }
}
