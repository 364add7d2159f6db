/**
 * The clients that work during one fault, each on a connection of its own, and what they have written and read.
 * Runs on: the clients' host. Touches: topics of its own, two kcat processes.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Append } from '#src/tools/chaos/history.js'
import { type Client, type ConsumedRecord, connect, StreamBusError, streamClient } from '#src/client/index.js'
import type { Program } from '../kafka/program.js'
import { type HostedCluster, serverOf } from './hosted-cluster.js'
import { startKcat } from './kcat.js'
import { brokerIds } from './network.js'
import { Progress } from './progress.js'

export const partitionCount = 3
const sendPauseMs = 20
const callPauseMs = 50
/** Larger than a packet, and than the piece that kcat reads from its input at once. */
const recordBytes = 1500

const byPartition = <Item>(): Item[][] => Array.from({ length: partitionCount }, () => [])
const valueOf = (id: number): string => `${id} `.padEnd(recordBytes, '.')
export const idOf = (record: ConsumedRecord): number => Number.parseInt(record.text() ?? '', 10)

export class Clients {
  readonly topics: Readonly<Record<'ours' | 'kafka' | 'ledger' | 'keys', string>>
  readonly progress = {
    producer: new Progress(partitionCount),
    reader: new Progress(partitionCount),
    group: new Progress(partitionCount),
    transactions: new Progress(),
    keys: new Progress(),
    admin: new Progress(),
    stream: new Progress(),
    connect: new Progress(),
    'Kafka producer': new Progress(partitionCount),
    'Kafka reader': new Progress(partitionCount),
  }
  /** Of our producer, by partition. */
  readonly appends = byPartition<Append>()
  /** The ids that each reader of that topic got, by partition. */
  readonly reads = { reader: byPartition<number>(), group: byPartition<number>(), kcat: byPartition<number>() }
  /** By id. Both producers send the same ids at the same times. */
  readonly sentAtMs: number[] = []
  /** Whether each transaction was committed, by id. */
  readonly commits: boolean[] = []
  readonly stream = { appendedAtMs: [] as number[], read: [] as number[] }
  /** What no single failed broker may cause. */
  readonly failures: string[] = []
  private readonly cluster: HostedCluster
  private readonly name: string
  private readonly order: readonly number[]
  private readonly open: { close(): Promise<void> }[] = []
  private readonly writers: Promise<void>[] = []
  private readonly kcats: Program[] = []
  private isWriting = true
  private isClosed = false

  /** All of them begin at broker `first`. */
  constructor(cluster: HostedCluster, name: string, first: number) {
    this.cluster = cluster
    this.name = name
    this.order = [first, ...brokerIds.filter((brokerId) => brokerId !== first)]
    this.topics = { ours: name, kafka: `${name}.kafka`, ledger: `${name}.ledger`, keys: `${name}.keys` }
  }

  private get options(): HostedCluster['access'] & { readonly servers: string[] } {
    return { servers: this.order.map(serverOf), ...this.cluster.access }
  }

  private async connect(): Promise<Client> {
    const client = await connect(this.options)
    this.open.push(client)
    return client
  }

  async start(): Promise<void> {
    const admin = (await this.connect()).admin()
    for (const name of Object.values(this.topics)) {
      const configs = name === this.topics.keys ? { 'key.index': 'latest' } : {}
      await admin.createTopic({ name, partitions: partitionCount, configs })
    }
    await this.cluster.untilHealthy()
    await this.startProducers()
    await Promise.all([this.startReaders(), this.startTransactions(), this.startCalls(), this.startStream()])
  }

  private watch(who: string, work: Promise<unknown>): Promise<void> {
    return work.then(
      () => {},
      (error: unknown) => void (this.isClosed || this.failures.push(`${who}: ${String(error)}`)),
    )
  }

  private repeat(who: string, pauseMs: number, act: (id: number, nowMs: number) => unknown): void {
    const loop = async (): Promise<void> => {
      for (let id = 0; this.isWriting; id++) {
        await act(id, performance.now())
        await delay(pauseMs)
      }
    }
    this.writers.push(this.watch(who, loop()))
  }

  private async startProducers(): Promise<void> {
    const producer = (await this.connect()).producer()
    const args = ['-P', '-K', ':', '-t', this.topics.kafka, '-X', 'enable.idempotence=true']
    const kcat = startKcat(this.cluster, this.order, [...args, '-X', 'request.timeout.ms=3000'])
    this.kcats.push(kcat)
    this.repeat('producer', sendPauseMs, (id, nowMs) => {
      this.sentAtMs.push(nowMs)
      kcat.child.stdin.write(`${id}:${valueOf(id)}\n`)
      const partition = id % partitionCount
      const append: Append = { op: 'append', id, call: nowMs }
      this.appends[partition]!.push(append)
      const sent = producer.send({ topic: this.topics.ours, partition, value: valueOf(id) }).then(({ offset }) => {
        append.offset = offset
        this.progress.producer.note(nowMs, partition)
      })
      void this.watch('producer', sent)
    })
  }

  private async startReaders(): Promise<void> {
    const { reads, progress, topics, sentAtMs } = this
    const take = (read: number[][], into: Progress, partition: number, id: number): void => {
      read[partition]!.push(id)
      into.note(sentAtMs[id]!, partition)
    }
    const follow = async (who: string, topic: string, group: string | undefined, read: number[][], into: Progress) => {
      const consumer = (await this.connect()).consumer({ topic, group, from: 'earliest' })
      const eachRecord = (record: ConsumedRecord) => take(read, into, record.partition, idOf(record))
      void this.watch(who, consumer.run({ eachRecord, endOnSignal: false }))
    }
    await follow('reader', topics.ours, undefined, reads.reader, progress.reader)
    await follow('group', topics.ours, this.name, reads.group, progress.group)
    // kcat doesn't say which record was acknowledged, so a reader sees its progress.
    await follow("reader of kcat's records", topics.kafka, undefined, byPartition(), progress['Kafka producer'])
    const args = ['-C', '-u', '-q', '-t', topics.ours, '-o', 'beginning', '-f', '%p %s\\n']
    const onLine = (line: string): void => {
      const [partition, id] = line.split(' ', 2).map(Number)
      take(reads.kcat, progress['Kafka reader'], partition!, id!)
    }
    this.kcats.push(startKcat(this.cluster, this.order, args, onLine))
  }

  /** Each writes its id to every partition. Every fifth is aborted. */
  private async startTransactions(): Promise<void> {
    const producer = (await this.connect()).producer({ transactionalId: this.name })
    const onPurpose = new Error('aborted on purpose')
    this.repeat('transactions', callPauseMs, async (id, nowMs) => {
      try {
        await producer.transaction(async (tx) => {
          const records = byPartition().map((_, partition) => ({
            topic: this.topics.ledger,
            partition,
            value: `${id}`,
          }))
          await tx.sendBatch(records)
          if (id % 5 === 4) throw onPurpose
        })
        this.commits[id] = true
        this.progress.transactions.note(nowMs)
      } catch (error) {
        if (error !== onPurpose && !(StreamBusError.is(error) && error.name === 'TRANSACTION_ABORTABLE')) throw error
        this.commits[id] = false
      }
    })
  }

  private async startCalls(): Promise<void> {
    const { progress, topics } = this
    const keys = (await this.connect()).topic<number>(topics.keys)
    this.repeat('keys', callPauseMs, async (id, nowMs) => {
      try {
        await keys.put(`key-${id}`, id)
      } catch (error) {
        // A put is never sent twice, so the one in flight may fail.
        if (StreamBusError.is(error) && error.retriable) return
        throw error
      }
      const value = await keys.get(`key-${id}`)
      if (value !== id) throw new Error(`key-${id} is ${value} after its put`)
      progress.keys.note(nowMs)
    })
    const admin = (await this.connect()).admin()
    this.repeat('admin', callPauseMs, async (_, nowMs) => {
      await admin.listOffsets(topics.ours, 'latest')
      progress.admin.note(nowMs)
    })
    this.repeat('connect', 4 * callPauseMs, async (_, nowMs) => {
      await (await connect(this.options)).close()
      progress.connect.note(nowMs)
    })
  }

  private async startStream(): Promise<void> {
    const [writer, reader] = [streamClient(this.options), streamClient(this.options)]
    this.open.push(writer, reader)
    const stream = writer.stream<number>(this.name)
    await stream.create()
    this.repeat('stream writer', callPauseMs, (id, nowMs) => {
      this.stream.appendedAtMs.push(nowMs)
      return stream.append(id)
    })
    const read = async (): Promise<void> => {
      for await (const id of reader.stream<number>(this.name).read()) {
        this.stream.read.push(id)
        this.progress.stream.note(this.stream.appendedAtMs[id]!)
      }
    }
    void this.watch('stream reader', read())
  }

  /** The readers go on. */
  async stopWriting(): Promise<void> {
    this.isWriting = false
    await Promise.all(this.writers)
    const [kcat] = this.kcats
    kcat!.child.stdin.end()
    if ((await kcat!.ended) !== 0) this.failures.push(`kcat could not deliver all records: ${kcat!.stderr.slice(-500)}`)
  }

  async close(): Promise<void> {
    this.isWriting = false
    this.isClosed = true
    for (const { child } of this.kcats) child.kill('SIGKILL')
    await Promise.allSettled(this.open.map((client) => client.close()))
  }
}
