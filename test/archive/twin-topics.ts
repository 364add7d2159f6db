/**
 * A tiered and a plain topic that get the same seeded history, and the record of what was written to them.
 * Runs on: the test process. Touches: the broker that it is given.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { Random } from '../../bench/support/random.js'
import { type ArchivedBroker, failureOf, tiered } from '../support/archive-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'
import { until } from '../support/until.js'

export const names = ['plain', 'tiered'] as const
export type Name = (typeof names)[number]
export const ListTime = { latest: -1, earliest: -2, largest: -3, earliestLocal: -4, latestTiered: -5 } as const

const hourMs = 3_600_000
const unlimited = { 'retention.ms': '-1', 'retention.bytes': '-1' }
/** The limit in bytes moves records from the future too. */
const tiering = { ...tiered, 'local.retention.bytes': '1' }
/** A blob's header counts towards retention.bytes. */
const headersBytes = 1024

export interface Written {
  readonly offset: number
  readonly key: string
  readonly value: string
  /** Undefined if the broker sets it. */
  readonly timestampMs: number | undefined
  /** Its batch may not expire by an earlier time. */
  readonly keptFromMs: number
  /** Its share of its batch. */
  readonly sizeBytes: number
  fate: 'committed' | 'aborted' | 'open'
}

/** A range of offsets at whose end a chunk ends. */
interface Burst {
  readonly endOffset: number
  /** Its chunks must expire by this time. */
  readonly keptUntilMs: number
}

export class TwinTopics {
  readonly random: Random
  one!: ArchivedBroker
  kafka!: KafkaClient
  start = 0
  /** Includes the deleted ones. */
  readonly records: Written[] = []
  /** A restore or a standby has copied the offsets below it, without aborted records and markers. */
  copiedEnd = 0
  private bursts: Burst[] = []
  private futureMs = 0
  /** No later point has an earlier time. */
  private pointMs = Date.now()
  private ageHours = 100
  private hasAppendTimes = false
  private producer = { producerId: -1, producerEpoch: 0, baseSequence: 0 }
  private lastSent: { readonly batch: Uint8Array; readonly offset: number } | undefined

  constructor(random: Random) {
    this.random = random
  }

  async use(one: ArchivedBroker): Promise<void> {
    this.kafka?.close()
    this.one = one
    this.kafka = await KafkaClient.connect(one.broker.kafkaAddress)
    await this.kafka.createTopic('settling', 1, { 'backup.enable': 'false' })
  }

  async create(): Promise<void> {
    const configs = { ...unlimited, 'segment.bytes': tiered['segment.bytes'] }
    for (const name of names) await this.one.admin.createTopic({ name, configs })
    await this.newProducer()
    if (this.random.chance(0.5)) await this.writeSome()
    await this.one.admin.alterTopicConfig('tiered', tiering)
  }

  /** Call it after a restore or a switch. Only adopted chunks keep their bounds. */
  async noteCopy(chunks: 'adopted' | 'uploaded again'): Promise<void> {
    if (chunks === 'uploaded again') {
      this.futureMs = Math.max(this.futureMs, ...this.bursts.map(({ keptUntilMs }) => keptUntilMs))
      this.bursts = []
    }
    this.copiedEnd = await this.both((name) => this.offsetAt(name, ListTime.latest))
    await this.newProducer()
  }

  /** Returns the result, which must be the same for both topics. */
  async both<Result>(ask: (name: Name) => Promise<Result>, what = String(ask)): Promise<Result> {
    const [plain, other] = [await ask('plain'), await ask('tiered')]
    expect(other, what).to.deep.equal(plain)
    return plain
  }

  async offsetAt(name: Name, timestamp: number): Promise<number> {
    const { errorCode, offset } = await this.kafka.offsetAt(name, timestamp)
    expect(errorCode, `the error of ListOffsets ${timestamp} in ${name}`).to.equal(0)
    return offset
  }

  get kept(): Written[] {
    return this.records.filter(({ offset }) => offset >= this.start)
  }

  /** Prefers the older records, so that a deletion leaves some. */
  someOffset(): number {
    const { kept, random } = this
    return kept[random.below(random.below(kept.length) + 1)]?.offset ?? this.start
  }

  private async alter(configs: Record<string, string>): Promise<void> {
    for (const name of names) await this.one.admin.alterTopicConfig(name, configs)
  }

  private async point(): Promise<void> {
    const beforeMs = Date.now()
    await this.one.point()
    this.pointMs = beforeMs
  }

  // ---- writing

  private async newProducer(): Promise<void> {
    const { producerId } = await until('a producer id', async () => {
      const answer = await this.kafka.ask('InitProducerId', { transactionalId: null })
      return answer.errorCode === 0 && answer
    })
    this.producer = { producerId, producerEpoch: 0, baseSequence: 0 }
    this.lastSent = undefined
  }

  /** `whileOpen` runs during some transactions. */
  async writeSome(whileOpen = async (): Promise<void> => undefined): Promise<void> {
    const { random } = this
    // Other records hold back the expiry of all behind them.
    const isOnlyOld = random.chance(0.4)
    this.ageHours = Math.max(2, this.ageHours - 3)
    if (this.hasAppendTimes || (!isOnlyOld && random.chance(0.2))) {
      this.hasAppendTimes = !this.hasAppendTimes
      await this.alter({ 'message.timestamp.type': this.hasAppendTimes ? 'LogAppendTime' : 'CreateTime' })
      await this.point()
    }
    const kinds = isOnlyOld ? ['old', 'old', 'zero', 'some'] : ['old', 'zero', 'some', 'none', 'none', 'future']
    for (let left = random.between(1, 5); left > 0; left--) {
      if (!isOnlyOld && random.chance(0.3)) await this.transact(whileOpen)
      else await this.produce(this.timesOf(random.pick(kinds), random.between(1, 12)), random.pick([10, 200, 4000]))
    }
  }

  private timesOf(kind: string, length: number): number[] {
    const { random } = this
    const hoursAgo = (hours: number): number => Math.floor(Date.now() / hourMs - hours) * hourMs + random.below(20)
    const old = (): number => hoursAgo(this.ageHours + random.below(6))
    const timeOf = {
      old,
      zero: () => 0,
      none: () => -1,
      some: () => random.pick([-1, 0, old()]),
      future: () => random.pick([old(), Date.now() + hourMs / 2]),
    }[kind]!
    return Array.from({ length }, timeOf)
  }

  private note(offset: number, times: readonly number[], values: readonly string[], sizeBytes: number): Written[] {
    const batchMs = this.hasAppendTimes ? -1 : Math.max(...times)
    if (batchMs > Date.now()) this.futureMs = batchMs
    const added = times.map(
      (timeMs, index): Written => ({
        offset: offset + index,
        key: `k${index % 3}`,
        value: values[index]!,
        timestampMs: this.hasAppendTimes ? undefined : timeMs,
        keptFromMs: batchMs < 0 ? this.pointMs : batchMs,
        sizeBytes: sizeBytes / times.length,
        fate: 'committed',
      }),
    )
    this.records.push(...added)
    return added
  }

  private async produce(times: readonly number[], valueBytes: number, codec = this.random.below(2)): Promise<void> {
    const builder = new RecordBatchBuilder()
    const values = times.map(() => this.random.hex(valueBytes))
    for (const [index, timeMs] of times.entries())
      builder.append(Buffer.from(`k${index % 3}`), Buffer.from(values[index]!), timeMs)
    const compress = (_codec: number, bytes: Uint8Array, start: number, end: number) =>
      gzipSync(bytes.subarray(start, end))
    const batch = builder.finish({ ...this.producer, codec, compress })
    this.lastSent = { batch, offset: await this.send(batch) }
    this.producer.baseSequence += times.length
    this.note(this.lastSent.offset, times, values, batch.length)
  }

  private send(batch: Uint8Array): Promise<number> {
    return this.both(async (name) => {
      const { errorCode, baseOffset } = await this.kafka.produce(name, batch)
      expect(errorCode, `the error of a write to ${name}`).to.equal(0)
      return baseOffset
    })
  }

  async sendAgain(): Promise<void> {
    const { lastSent } = this
    if (lastSent !== undefined) expect(await this.send(lastSent.batch), 'a repeated batch').to.equal(lastSent.offset)
  }

  private async transact(whileOpen: () => Promise<void>): Promise<void> {
    const { random } = this
    const producer = this.one.client.producer({ transactionalId: 'twins' })
    const [own, fate] = [[] as Written[], random.pick(['committed', 'aborted'] as const)]
    const abort = new Error('abort')
    const work = producer.transaction(async (tx) => {
      for (const timestampMs of this.timesOf(random.pick(['old', 'none', 'some']), random.between(1, 3))) {
        const record = { key: 'k0', value: random.hex(100), timestampMs }
        const offset = await this.both(async (topic) => (await tx.send({ topic, ...record })).offset)
        own.push(Object.assign(this.note(offset, [timestampMs], [record.value], 170)[0]!, { fate: 'open' }))
        if (random.chance(0.3)) await this.produce(this.timesOf('old', 3), 200)
      }
      if (random.chance(0.3)) await this.point().then(whileOpen)
      if (fate === 'aborted') throw abort
    })
    await work.catch((error: unknown) => (error === abort ? undefined : Promise.reject(error)))
    await producer.close()
    for (const record of own) record.fate = fate
    await until('the markers', async () => {
      const ends = await Promise.all(names.map(async (name) => (await this.one.admin.listOffsets(name, 'latest'))[0]))
      return ends.every(({ offset }) => offset > this.records.at(-1)!.offset)
    })
  }

  // ---- moving and deleting

  /** Resolves when the tiered topic has no record on the disk. */
  async tier(): Promise<void> {
    // A record from the future leaves only with a sealed segment.
    if (this.futureMs > 0) await this.produce([0], 66_000, 0)
    // An expired record makes the shard move its journal into segments, which is where retention applies.
    await this.one.write('settling', 0, 1, 0, () => ({ timestampMs: 0 }))
    const endOffset = await this.offsetAt('tiered', ListTime.latest)
    await until(`the disk has nothing below ${endOffset}`, async () => {
      await this.point()
      return (await this.offsetAt('tiered', ListTime.earliestLocal)) === endOffset
    })
    this.bursts.push({ endOffset, keptUntilMs: Math.max(this.futureMs, Date.now()) })
    this.futureMs = 0
  }

  async deleteBefore(offset: number): Promise<void> {
    const byKafka = async (name: Name): Promise<number> => {
      const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }]
      return (await this.kafka.ask('DeleteRecords', { topics, timeoutMs: 30_000 })).topics[0].partitions[0].lowWatermark
    }
    const byClient = async (name: Name): Promise<number> =>
      (await this.one.admin.deleteRecords(name, 0, offset)).logStartOffset
    this.start = Math.max(this.start, offset)
    expect(await this.both(this.random.pick([byKafka, byClient]))).to.equal(this.start)
  }

  async expireByTime(): Promise<void> {
    const times = [...this.kept.map(({ keptFromMs }) => keptFromMs), ...this.bursts.map((one) => one.keptUntilMs + 1)]
    const beforeMs = Math.min(this.random.pick([...times, 1]), Date.now() - 1)
    const retentionMs = Date.now() - beforeMs
    const bursts = this.bursts.filter(({ endOffset }) => endOffset > this.start)
    const young = bursts.findIndex(({ keptUntilMs }) => keptUntilMs >= beforeMs)
    const due = young < 0 ? bursts : bursts.slice(0, young)
    await this.expire({ 'retention.ms': String(retentionMs) }, due, ({ keptFromMs }) => {
      return keptFromMs < Date.now() - retentionMs
    })
  }

  async expireBySize(): Promise<void> {
    const bytesFrom = (offset: number, records: readonly Written[]): number =>
      records.reduce((sum, record) => sum + (record.offset >= offset ? record.sizeBytes : 0), 0)
    const committed = this.kept.filter(({ fate }) => fate === 'committed')
    const retentionBytes = this.random.below(bytesFrom(0, committed) + 1)
    const due = this.bursts.filter(({ endOffset }) => bytesFrom(endOffset, committed) > retentionBytes + headersBytes)
    await this.expire({ 'retention.bytes': String(retentionBytes) }, due, ({ offset }) => {
      // Each record of a transaction may have a marker, and an aborted batch in the archive.
      const overheadBytes = headersBytes + 100 * this.kept.filter(({ sizeBytes }) => sizeBytes === 170).length
      return bytesFrom(offset + 1, this.records) + overheadBytes >= retentionBytes
    })
  }

  /** Segments and chunks end at different offsets, so each topic is checked by itself, and then both are aligned. */
  private async expire(limit: Record<string, string>, due: readonly Burst[], mayGo: (record: Written) => boolean) {
    const [what, dueOffset] = [JSON.stringify(limit), due.at(-1)?.endOffset ?? 0]
    await this.alter(limit)
    await until(`${what} moves the tiered start to ${dueOffset}`, async () => {
      await this.point()
      return (await this.offsetAt('tiered', ListTime.earliest)) >= dueOffset
    })
    await this.alter(unlimited)
    await this.point()
    const starts = await Promise.all(names.map((name) => this.offsetAt(name, ListTime.earliest)))
    for (const [index, start] of starts.entries()) {
      const early = this.kept.filter((record) => record.offset < start && record.fate !== 'aborted' && !mayGo(record))
      expect(early[0]?.offset, `an offset that ${what} took early from ${names[index]}`).to.equal(undefined)
    }
    await this.deleteBefore(Math.max(...starts))
  }

  /** Records from the future go only on request. */
  async expireAll(): Promise<void> {
    await this.tier()
    await this.deleteBefore(this.bursts.findLast(({ keptUntilMs }) => keptUntilMs > Date.now())?.endOffset ?? 0)
    const endOffset = this.bursts.at(-1)!.endOffset
    await this.expire({ 'retention.ms': '1' }, [{ endOffset, keptUntilMs: 0 }], () => true)
  }

  /** The topic then begins where its disk does. */
  async turnTieringOffAndOn(): Promise<void> {
    const alter = (configs: Record<string, string>) => this.one.admin.alterTopicConfig('tiered', configs)
    await alter({ 'remote.log.copy.disable': 'true' })
    await this.point()
    await this.writeSome()
    const localStart = await this.offsetAt('tiered', ListTime.earliestLocal)
    expect(await failureOf(alter({ 'cleanup.policy': 'compact' }))).to.contain('it is compacted')
    await alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })
    if (this.random.chance(0.5)) await this.point()
    await alter({ ...tiering, 'remote.log.copy.disable': 'false' })
    await this.tier()
    expect(await this.offsetAt('tiered', ListTime.earliest), 'the start after tiering was off').to.equal(localStart)
    await this.deleteBefore(localStart)
  }
}
