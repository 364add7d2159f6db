/**
 * The clients that work during one fault, each on a connection of its own, and the check of what they wrote and read.
 * Runs on: the clients' host. Touches: topics of its own, two kcat processes.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { type Client, type ConsumedRecord, connect, StreamBusError, streamClient } from '#src/client/index.js'
import { checkRecords, type Held } from '../chaos/checker.js'
import { Ledger } from '../chaos/ledger.js'
import { heldOf, readTopic } from '../chaos/read-topic.js'
import type { Program } from '../kafka/program.js'
import { type Hosts, serverOf } from './hosts.js'
import { startKcat } from './kcat.js'
import { brokerIds } from './network.js'
import { Progress } from './progress.js'
import { waitFor } from './wait-for.js'

const partitionCount = 3
const partitions = [...Array(partitionCount).keys()]
const sendPauseMs = 20
const callPauseMs = 50
/** Larger than a packet, and than the piece that kcat reads from its input at once. */
const recordBytes = 1500
const log = { promise: 'log', denseFrom: 0 } as const
const derived = { promise: 'derived' } as const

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
  /** Both producers send the same records at the same times. The places are those of ours. */
  readonly records = new Ledger(recordBytes)
  readonly transactions = new Ledger(10)
  private readonly stream = new Ledger(10)
  private readonly reads: Record<'reader' | 'group' | 'kcat' | 'stream', Held[]> = {
    reader: [],
    group: [],
    kcat: [],
    stream: [],
  }
  /** What no single failed broker may cause. */
  readonly failures: string[] = []
  private readonly hosts: Hosts
  private readonly name: string
  private readonly order: readonly number[]
  private readonly open: { close(): Promise<void> }[] = []
  private readonly writers: Promise<void>[] = []
  private readonly kcats: Program[] = []
  private isWriting = true
  private isClosed = false

  /** All of them begin at broker `first`. */
  constructor(hosts: Hosts, name: string, first: number) {
    this.hosts = hosts
    this.name = name
    this.order = [first, ...brokerIds.filter((brokerId) => brokerId !== first)]
    this.topics = { ours: name, kafka: `${name}.kafka`, ledger: `${name}.ledger`, keys: `${name}.keys` }
  }

  private get options(): Hosts['access'] & { readonly servers: string[] } {
    return { servers: this.order.map(serverOf), ...this.hosts.access }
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
    await this.hosts.untilHealthy()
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
    const kcat = startKcat(this.hosts, this.order, [...args, '-X', 'request.timeout.ms=3000'])
    this.kcats.push(kcat)
    this.repeat('producer', sendPauseMs, (id, nowMs) => {
      const [partition, value] = [id % partitionCount, this.records.valueOf(this.records.add(nowMs))]
      kcat.child.stdin.write(`${id}:${value}\n`)
      const sent = producer.send({ topic: this.topics.ours, partition, value }).then(({ offset }) => {
        this.records.store(id, { partition, offset })
        this.progress.producer.note(nowMs, partition)
      })
      void this.watch('producer', sent)
    })
  }

  private async startReaders(): Promise<void> {
    const { reads, progress, topics, records } = this
    const take = (read: Held[], into: Progress, record: Held): void => {
      read.push(record)
      into.note(records.sentAtMs[Number.parseInt(record.value, 10)]!, record.partition)
    }
    const follow = async (who: string, topic: string, group: string | undefined, read: Held[], into: Progress) => {
      const consumer = (await this.connect()).consumer({ topic, group, from: 'earliest' })
      const eachRecord = (record: ConsumedRecord) => take(read, into, heldOf(record))
      void this.watch(who, consumer.run({ eachRecord, endOnSignal: false }))
    }
    await follow('reader', topics.ours, undefined, reads.reader, progress.reader)
    await follow('group', topics.ours, this.name, reads.group, progress.group)
    // kcat doesn't say which record was acknowledged, so a reader sees its progress.
    await follow("reader of kcat's records", topics.kafka, undefined, [], progress['Kafka producer'])
    const args = ['-C', '-u', '-q', '-t', topics.ours, '-o', 'beginning', '-f', '%p %o %s\\n']
    const onLine = (line: string): void => {
      const [key, offset, value] = line.split(' ') as [string, string, string]
      take(reads.kcat, progress['Kafka reader'], { partition: Number(key), offset: Number(offset), key, value })
    }
    this.kcats.push(startKcat(this.hosts, this.order, args, onLine))
  }

  /** Each writes one record to every partition. Every fifth is aborted. */
  private async startTransactions(): Promise<void> {
    const producer = (await this.connect()).producer({ transactionalId: this.name })
    const onPurpose = new Error('aborted on purpose')
    this.repeat('transactions', callPauseMs, async (id, nowMs) => {
      const value = this.transactions.valueOf(this.transactions.add(nowMs))
      try {
        await producer.transaction(async (tx) => {
          await tx.sendBatch(partitions.map((partition) => ({ topic: this.topics.ledger, partition, value })))
          if (id % 5 === 4) throw onPurpose
        })
        this.transactions.store(id)
        this.progress.transactions.note(nowMs)
      } catch (error) {
        if (error !== onPurpose && !(StreamBusError.is(error) && error.name === 'TRANSACTION_ABORTABLE')) throw error
        this.transactions.aborted.add(id)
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
    const stream = writer.stream<string>(this.name)
    await stream.create()
    this.repeat('stream writer', callPauseMs, async (id, nowMs) => {
      await stream.append(this.stream.valueOf(this.stream.add(nowMs)))
      this.stream.store(id)
    })
    const read = async (): Promise<void> => {
      for await (const value of reader.stream<string>(this.name).read()) {
        this.reads.stream.push({ partition: 0, offset: this.reads.stream.length, key: '', value })
        this.progress.stream.note(this.stream.sentAtMs[Number.parseInt(value, 10)]!)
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

  /** Call it after `stopWriting`. Readers and copies get time to catch up, which mends no record that is wrong. */
  async judge(): Promise<void> {
    const { records, stream, reads } = this
    const waiting = () => records.sentAtMs.length - records.places.size
    await waitFor('every record is acknowledged', () => (waiting() === 0 ? undefined : `${waiting()} are not`))
    for (const [who, read] of Object.entries(reads)) {
      await waitFor('each record is read once, in order', () =>
        checkRecords(who, log, who === 'stream' ? stream : records, read),
      )
    }
    const judgeCopy = (id: number) => waitFor(`broker ${id} holds each record once, in order`, () => this.checkCopy(id))
    await Promise.all(brokerIds.map(judgeCopy))
  }

  private checkCopy(brokerId: number): Promise<void> {
    return this.hosts.at(brokerId, async ({ client }) => {
      const read = (topic: string) => readTopic(client, topic, AbortSignal.timeout(10_000))
      checkRecords("our producer's records", log, this.records, await read(this.topics.ours))
      checkRecords("kcat's records", derived, this.records, await read(this.topics.kafka))
      const booked = Map.groupBy(await read(this.topics.ledger), ({ partition }) => partition)
      for (const one of partitions)
        checkRecords(`transactions in ${one}`, derived, this.transactions, booked.get(one) ?? [])
    })
  }

  async close(): Promise<void> {
    this.isWriting = false
    this.isClosed = true
    for (const { child } of this.kcats) child.kill('SIGKILL')
    await Promise.allSettled(this.open.map((client) => client.close()))
  }
}
