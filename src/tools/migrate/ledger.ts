/**
 * A migration's durable state, kept as JSON records in a topic on the target so that any machine can resume it.
 * Runs on: main. Touches: that topic.
 *
 * The ledger doesn't record how far a partition is copied. The end of the target's log shows that, and can't be stale.
 */
import { ledgerTopic, migrationLimits } from '#core/base/config/migration-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordReader } from '#core/storage/log/record-batch.js'
import { failure, orThrow, retriableFailure } from './failure.js'
import { createTopics, type Settings } from './kafka/admin.js'
import type { KafkaCluster } from './kafka/cluster.js'
import { boundsOf, produce } from './kafka/partitions.js'
import { LogReader } from './log-reader.js'
import { OffsetMap } from './offset-map.js'
import { decompress } from './records.js'
import { groupedBy, OneAtATime, slicesOf } from './tasks.js'

/** Written when a topic's copy begins, and again when its settings change. */
export interface TopicNote {
  readonly topic: string
  readonly sourceCluster: string
  readonly sourceId: string
  readonly targetId: string
  /** The producer id for writing to Kafka, or -1 for other targets. */
  readonly producerId: number
  readonly settings: Settings
  /** From --config. */
  readonly overrides: Settings
}

type Line = { readonly key: string } & (
  | ({ readonly kind: 'topic' } & TopicNote)
  /** Pairs of a target offset and a source offset. */
  | { readonly kind: 'steps'; readonly partition: number; readonly offsets: readonly number[] }
  /** The group's offsets for these partitions have arrived on the target. */
  | { readonly kind: 'arrived'; readonly group: string; readonly partitions: readonly number[] }
  | { readonly kind: 'finished'; readonly endOffsets: readonly number[] }
  /** The keys of ACLs and quotas that were copied. The line's own key is the id of the source cluster. */
  | { readonly kind: 'access'; readonly rows: readonly string[] }
)

export interface Entry {
  readonly key: string
  note: TopicNote
  /** When the copy began, by the clock of the machine that ran the command. */
  readonly begunMs: number
  /** Set when the copy is finished: the source offset up to which each partition was copied. */
  endOffsets: readonly number[] | undefined
  finishedMs?: number
  readonly maps: Map<number, OffsetMap>
}

export interface Arrival {
  readonly entry: Entry
  readonly group: string
  readonly partition: number
}

const arrivalText = (key: string, group: string, partition: number): string => `${key} ${partition} ${group}`

const place = { topic: ledgerTopic, partition: 0 }
const offsetsPerLine = 10_000
const rowsPerLine = 100
const batchBytes = 256 << 10

export function keyOf({
  targetId,
  sourceCluster,
  sourceId,
}: Pick<TopicNote, 'targetId' | 'sourceCluster' | 'sourceId'>): string {
  return `${targetId} ${sourceCluster} ${sourceId}`
}

export function mapOf({ maps }: Entry, partition: number): OffsetMap {
  if (!maps.has(partition)) maps.set(partition, new OffsetMap())
  return maps.get(partition)!
}

export class Ledger {
  readonly entries = new Map<string, Entry>()
  private readonly cluster: KafkaCluster
  private readonly reads = new OneAtATime()
  private readonly writes = new OneAtATime()
  private topicId: string | undefined
  private readOffset = 0
  private stepCount = 0
  /** Steps that are in a map but not yet stored. They stay here if storing them fails. */
  private readonly unsaved: { key: string; kind: 'steps'; partition: number; offsets: number[] }[] = []
  private savingCount = 0
  private readonly arrivals = new Set<string>()
  private readonly access = new Map<string, Set<string>>()

  constructor(cluster: KafkaCluster) {
    this.cluster = cluster
  }

  /** Reads new records, including those that other processes wrote. Refresh the cluster's topics first. */
  catchUp(): Promise<void> {
    return this.reads.run(async () => {
      const { cluster } = this
      const view = cluster.topics.get(ledgerTopic)
      this.topicId ??= view?.topicId
      if (view?.topicId !== this.topicId) throw this.lost('was deleted')
      if (view === undefined) return
      const { startOffset, endOffset } = orThrow((await boundsOf(cluster, [place]))[0]!)
      if (startOffset > this.readOffset) throw this.lost('has lost records')
      const reader = new LogReader(
        cluster,
        { ...place, topicId: view.topicId, isCompacted: false },
        this.readOffset,
        endOffset,
      )
      for (let batch = await reader.nextBatch(); batch !== undefined; batch = await reader.nextBatch()) {
        for (const records = new RecordReader().over(batch, decompress); records.next();)
          this.apply(this.parse(records), records.timestamp)
        this.readOffset = batch.lastOffset + 1
      }
    })
  }

  private lost(what: string): StreamBusError {
    const { name } = this.cluster
    const remedy = `To start again, delete it and the unfinished copies on ${name}; their records there are lost then.`
    return failure(`the topic ${ledgerTopic} on ${name} ${what}`, remedy)
  }

  private parse({ value, offset }: RecordReader): Line {
    try {
      const line = JSON.parse(Buffer.from(value!).toString()) as Line
      if (isLine(line)) return line
    } catch {
      // Invalid JSON is reported below, like JSON of the wrong shape.
    }
    throw this.lost(`has a record at offset ${offset} that this release didn't write`)
  }

  private apply(line: Line, writtenMs: number): void {
    const { key } = line
    const entry = this.entries.get(key)
    if (line.kind === 'access') {
      const copied = this.access.get(key) ?? new Set()
      for (const row of line.rows) copied.add(row)
      this.access.set(key, copied)
    } else if (line.kind === 'topic') {
      if (entry === undefined)
        this.entries.set(key, { key, note: line, begunMs: writtenMs, endOffsets: undefined, maps: new Map() })
      else entry.note = line
    } else if (entry === undefined) throw this.lost('lacks the record that begins a copy')
    else if (line.kind === 'finished') {
      entry.endOffsets ??= line.endOffsets
      entry.finishedMs ??= writtenMs
    } else if (line.kind === 'arrived') {
      for (const partition of line.partitions)
        if (this.arrivals.size < migrationLimits.arrivals) this.arrivals.add(arrivalText(key, line.group, partition))
    } else {
      const { partition, offsets } = line
      for (let at = 0; at < offsets.length; at += 2) this.step(mapOf(entry, partition), offsets[at]!, offsets[at + 1]!)
    }
  }

  private step(map: OffsetMap, targetOffset: number, sourceOffset: number): void {
    const before = map.stepCount
    map.add(targetOffset, sourceOffset)
    this.stepCount += map.stepCount - before
  }

  addStep(entry: Entry, partition: number, targetOffset: number, sourceOffset: number): void {
    if (this.stepCount >= migrationLimits.gaps) {
      const others = `the other copies, which loses their records on ${this.cluster.name}`
      const remedy = `Finish the complete topics. Delete ${ledgerTopic} and ${others}, and move those next.`
      throw failure(`the topics have more than ${migrationLimits.gaps} gaps between their offsets`, remedy)
    }
    this.step(mapOf(entry, partition), targetOffset, sourceOffset)
    const last = this.unsaved.length > this.savingCount ? this.unsaved.at(-1) : undefined
    const fits = last?.key === entry.key && last.partition === partition && last.offsets.length < offsetsPerLine
    if (fits) last.offsets.push(targetOffset, sourceOffset)
    else this.unsaved.push({ key: entry.key, kind: 'steps', partition, offsets: [targetOffset, sourceOffset] })
  }

  /** Resolves when every step added before this call is stored. */
  saveSteps(): Promise<void> {
    return this.writes.run(async () => {
      this.savingCount = this.unsaved.length
      try {
        await this.append(this.unsaved.slice())
        this.unsaved.splice(0, this.savingCount)
      } finally {
        this.savingCount = 0
      }
    })
  }

  async note(notes: readonly TopicNote[]): Promise<void> {
    await this.write(notes.map((note) => ({ ...note, key: keyOf(note), kind: 'topic' })))
  }

  hasArrived({ entry, group, partition }: Arrival): boolean {
    return this.arrivals.has(arrivalText(entry.key, group, partition))
  }

  async noteArrivals(arrivals: readonly Arrival[]): Promise<void> {
    const fitting = arrivals.slice(0, migrationLimits.arrivals - this.arrivals.size)
    const lines = Array.from(
      groupedBy(fitting, ({ entry, group }) => `${entry.key} ${group}`).values(),
      (same): Line => {
        const { entry, group } = same[0]!
        return { key: entry.key, kind: 'arrived', group, partitions: same.map(({ partition }) => partition) }
      },
    )
    await this.write(lines)
  }

  copiedAccessOf(sourceCluster: string): ReadonlySet<string> {
    return this.access.get(sourceCluster) ?? new Set()
  }

  async noteAccess(sourceCluster: string, keys: readonly string[]): Promise<void> {
    const known = this.copiedAccessOf(sourceCluster)
    const added = keys.filter((key) => !known.has(key))
    await this.write(slicesOf(added, rowsPerLine).map((rows) => ({ key: sourceCluster, kind: 'access', rows })))
  }

  async finish(ends: readonly (readonly [Entry, readonly number[]])[]): Promise<void> {
    await this.saveSteps()
    await this.write(ends.map(([{ key }, endOffsets]) => ({ key, kind: 'finished', endOffsets })))
  }

  private async write(lines: readonly Line[]): Promise<void> {
    if (lines.length === 0) return
    await this.append(lines)
    await this.catchUp()
  }

  async create(copies: number): Promise<void> {
    const { cluster } = this
    if (cluster.topics.has(ledgerTopic)) return
    const settings = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }
    const outcome = (await createTopics(cluster, [{ name: ledgerTopic, partitions: 1, copies, settings }])).get(
      ledgerTopic,
    )
    if (StreamBusError.is(outcome) && outcome.name !== 'TOPIC_ALREADY_EXISTS') {
      throw new StreamBusError(outcome.name, `${ledgerTopic}: ${outcome.message}`, outcome)
    }
    await cluster.refresh()
    if (!cluster.topics.has(ledgerTopic)) throw retriableFailure(`${cluster.name} is creating ${ledgerTopic}`)
  }

  private async append(lines: readonly Line[]): Promise<void> {
    const builder = new RecordBatchBuilder()
    for (const [index, line] of lines.entries()) {
      const sizeBytes = builder.append(null, Buffer.from(JSON.stringify(line)), Date.now())
      if (sizeBytes < batchBytes && index < lines.length - 1) continue
      orThrow((await produce(this.cluster, [{ ...place, bytes: builder.finish() }], 'control'))[0]!)
      builder.reset()
    }
  }
}

function isLine(line: Line): boolean {
  const areOffsets = (values: readonly number[]) => values.every((value) => Number.isSafeInteger(value) && value >= 0)
  const areTexts = (values: object) => Object.values(values).every((value) => typeof value === 'string')
  if (line.kind === 'access') return Array.isArray(line.rows) && areTexts(line.rows)
  if (line.kind === 'finished') return areOffsets(line.endOffsets)
  if (line.kind === 'arrived') return typeof line.group === 'string' && areOffsets(line.partitions)
  if (line.kind === 'steps')
    return areOffsets([line.partition]) && areOffsets(line.offsets) && line.offsets.length % 2 === 0
  const { kind, key, topic, producerId, settings, overrides } = line
  return (
    kind === 'topic' &&
    key === keyOf(line) &&
    Number.isSafeInteger(producerId) &&
    [[topic], settings, overrides].every(areTexts)
  )
}
