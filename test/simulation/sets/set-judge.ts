/**
 * What must hold in a cluster after every step, whatever has failed.
 * Runs on: the test process. It reads private fields of sets: no answer to a client would show these mistakes so soon.
 */
import type { RecordBatchView } from '../../../native-free-core/log/record-batch.js'
import type { SetLog } from '../../../native-free-core/replica-set/set-log.js'
import { LogReplay } from '../../../workers/shard/log-replay.js'
import type { Partition } from '../../../workers/shard/partition.js'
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
  private readonly setOf: (partitionId: number) => number | undefined
  /** Of each run's partitions: after a restart everything is read again. */
  private readonly watermarks = new WeakMap<Partition, number>()
  /** By set: the last entry that anybody has applied. */
  private readonly agreed = new Map<number, { readonly index: number; readonly term: number }>()
  /** By broker and set: term and vote when it last answered for its disk. */
  private readonly promises = new Map<string, SetLog['hardState']>()

  constructor(setOf: (partitionId: number) => number | undefined) {
    this.setOf = setOf
  }

  /** A partition with one copy is another one on each broker. */
  ledgerOf(partitionId: number, { id }: SetBroker): Ledger {
    const name = `partition ${partitionId}${this.setOf(partitionId) === undefined ? ` of broker ${id}` : ''}`
    if (!this.ledgers.has(name)) this.ledgers.set(name, new Ledger(name))
    return this.ledgers.get(name)!
  }

  answered(broker: SetBroker, setId: number): void {
    this.promises.set(`${broker.id}/${setId}`, broker.sets.get(setId)!.log['hardState'])
  }

  check(brokers: readonly SetBroker[]): void {
    for (const broker of brokers) {
      for (const [partitionId, partition] of broker.partitions) this.read(partition, this.ledgerOf(partitionId, broker))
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
    const before = this.watermarks.get(partition) ?? 0
    if (highWatermark < before) ledger.fail(`the high watermark falls from ${before} to ${highWatermark}`)
    if (config.retentionBytes < 0 && logStartOffset > ledger.mayStartAt) ledger.fail('records are deleted unasked')
    this.watermarks.set(partition, highWatermark)
    const replay = new LogReplay(partition, Math.max(before, logStartOffset), highWatermark)
    while (replay.step(1 << 20, (batch) => ledger.note(batch)));
  }

  private checkPromise(brokerId: number, setId: number, log: SetLog): void {
    const promised = this.promises.get(`${brokerId}/${setId}`)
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
    for (const [setId, { index, term }] of this.agreed) {
      const logs = all.flatMap((sets) => sets.get(setId)?.log ?? [])
      const lacking = logs.filter((log) => log.appliedIndex < index && log.bodyOf(index, term) === undefined)
      if (lacking.length > brokers.length / 2) throw new Error(`a majority of set ${setId} lacks agreed entry ${index}`)
    }
  }

  /** What keeps the cluster from being well; undefined: nothing does. */
  complaint(brokers: readonly SetBroker[]): string | undefined {
    for (const broker of brokers) {
      if (broker.run === undefined) return `broker ${broker.id} is down`
      for (const [setId, { log }] of broker.sets) {
        if (!brokers.some(({ sets }) => sets.get(setId)?.leadingTerm)) return `set ${setId} has no leader`
        if (log.appliedIndex !== this.agreed.get(setId)?.index) return `broker ${broker.id} is behind in set ${setId}`
      }
      for (const [partitionId, { highWatermark, logStartOffset }] of broker.partitions) {
        const ledger = this.ledgerOf(partitionId, broker)
        if (highWatermark < ledger.endOffset) return `broker ${broker.id} lacks records of partition ${partitionId}`
        if (logStartOffset < ledger.logStartOffset) return `broker ${broker.id} has deleted records of ${partitionId}`
      }
    }
    return undefined
  }
}
