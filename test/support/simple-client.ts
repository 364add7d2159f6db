/**
 * A small client that does what docs/reference/writing-a-client.md says, for the program of the conformance run: it
 * copies `tasks` to `results`. On demand it makes one mistake, which the run must find.
 * Runs on: the test process.
 */
import { WebSocket } from 'ws'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag, readFrame } from '#core/wire/protocol/frame.js'
import { decompressWith } from '#src/client/compression.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'

const { Api } = codecs
const decompress = decompressWith(nodePlatform)
const creditBytes = 32 * 1024
const maxInFlight = 5

/** What it does wrong, and which check finds it. */
export const mistakes = {
  'reads whole batches': 'start-offset',
  'leaves out null values': 'records',
  'never grants credit': 'records',
  'takes one message from a frame': 'order',
  'stops at unknown messages': 'any-frame',
  'sends no Ping': 'idle',
  'hashes keys by itself': 'records',
  'forgets unanswered batches': 'lost-request',
  'numbers batches again after a disconnect': 'lost-answer',
  'ignores throttling': 'throttling',
  'loses the order': 'throttling',
  'retries without a pause': 'retry',
  'reconnects without a pause': 'restart',
  'keeps old partition ids': 'recreated-topic',
  'keeps its producer id': 'new-producer-id',
  'sends duplicates again': 'duplicate',
  'does not subscribe again': 'subscription-end',
  'grants credit twice': 'credit',
  'sends too much at once': 'limits',
  'authenticates later': 'handshake',
  'leaves the max timestamp 0': 'batches',
} as const

export type Mistake = keyof typeof mistakes

interface Batch {
  readonly build: (sequence: number, producerId: number) => Uint8Array
  sequence: number
  state: 'new' | 'sent' | 'refused'
}

class ResultPartition {
  partitionId = 0
  producerId = -1
  nextSequence = 0
  /** Not stored yet, oldest first. */
  batches: Batch[] = []
  retryCount = 0
  isWaiting = false
}

type OnAnswer = (body: ByteReader | undefined, error: string) => void

export class SimpleClient {
  private readonly url: string
  private readonly mistake: Mistake | undefined
  private socket!: WebSocket
  private readonly out = new FrameWriter()
  private pending = new Map<number, OnAnswer>()
  private nextId = 1
  private readonly results: ResultPartition[] = []
  private taskIds: number[] = []
  private readonly nextOffsets: number[] = []
  private attempt = 0
  private isStopping = false
  private pings: NodeJS.Timeout | undefined
  private isReady = false
  private end!: () => void
  /** Resolves after the task `stop`. */
  readonly ended = new Promise<void>((resolve) => (this.end = resolve))

  constructor(url: string, mistake?: Mistake) {
    this.url = url
    this.mistake = mistake
    this.connect()
  }

  // ---- the connection

  private connect(): void {
    this.socket = new WebSocket(this.url, ['streambus.v1'])
    this.socket.on('open', () => this.greet())
    this.socket.on('message', (data) => this.onFrame(data as Buffer))
    this.socket.on('error', () => undefined)
    this.socket.on('close', () => this.onClose())
  }

  close(): void {
    this.isStopping = true
    clearInterval(this.pings)
    this.socket.close()
    this.end()
  }

  private crash(): void {
    this.close()
    this.socket.terminate()
  }

  private onClose(): void {
    clearInterval(this.pings)
    if (this.isStopping) return this.end()
    this.pending.clear()
    this.isReady = false
    for (const partition of this.results) {
      const { batches } = partition
      partition.isWaiting = false
      if (this.mistake === 'forgets unanswered batches') {
        partition.batches = batches.filter(({ state }) => state !== 'sent')
      }
      for (const batch of partition.batches) {
        if (batch.state === 'sent' && this.mistake === 'numbers batches again after a disconnect') batch.sequence = -1
        batch.state = 'new'
      }
    }
    const pauseMs = this.mistake === 'reconnects without a pause' ? 0 : 50 * 2 ** Math.min(this.attempt++, 4)
    setTimeout(() => this.connect(), pauseMs)
  }

  private greet(): void {
    const hello = { protocolVersion: 1, clientName: 'simple' }
    this.ask(
      Api.Hello,
      (body) => codecs.writeHelloRequest(body, hello),
      (body) => {
        const { idleTimeoutMs } = codecs.readHelloResponse(body!)
        if (this.mistake === 'sends no Ping') return
        this.pings = setInterval(() => this.ping(), idleTimeoutMs / 3)
      },
    )
    if (this.mistake === 'authenticates later') this.flush()
    const secret = { mechanism: 'TOKEN', token: 'conformance' }
    this.ask(
      Api.Authenticate,
      (body) => codecs.writeAuthenticateRequest(body, secret),
      () => this.refresh(true),
    )
    this.flush()
  }

  private ping(): void {
    this.ask(
      Api.Ping,
      () => undefined,
      () => undefined,
    )
    this.flush()
  }

  private ask(api: number, write: (body: ByteWriter) => void, onAnswer: OnAnswer): void {
    const id = this.nextId++
    this.pending.set(id, onAnswer)
    write(this.out.begin(api, 0, id))
    this.out.end()
  }

  private flush(): void {
    if (this.out.messageCount === 0) return
    const frame = this.out.view().slice()
    this.out.reset()
    if (this.socket.readyState === WebSocket.OPEN) this.socket.send(frame)
  }

  private onFrame(frame: Buffer): void {
    let count = 0
    readFrame(frame, ({ api, flags, correlationId }, body) => {
      // Not in the handshake, without which there is nothing to judge.
      const isCounted = api === Api.Produce || api === Api.Delivery
      if (this.mistake === 'takes one message from a frame' && isCounted && ++count > 1) return
      if ((flags & MessageFlag.response) !== 0) {
        const onAnswer = this.pending.get(correlationId)
        this.pending.delete(correlationId)
        if ((flags & MessageFlag.error) === 0) return onAnswer?.(body, '')
        return onAnswer?.(undefined, errorNameOf(codecs.readErrorBody(body).code))
      }
      if (api === Api.Delivery) return this.onDelivery(codecs.readDeliveryPush(body))
      if (api === Api.SubscriptionEnd) return this.onSubscriptionEnd(codecs.readSubscriptionEndPush(body))
      if (api !== Api.Failure && this.mistake === 'stops at unknown messages') this.crash()
    })
    this.flush()
  }

  /** After each connect, and when partition ids have changed. */
  private refresh(isNewConnection: boolean): void {
    this.attempt = 0
    const request = { all: false, names: ['tasks', 'results'] }
    this.ask(
      Api.Metadata,
      (body) => codecs.writeMetadataRequest(body, request),
      (body) => {
        const { topics } = codecs.readMetadataResponse(body!)
        const idsOf = (topic: string): number[] =>
          topics.find(({ name }) => name === topic)!.partitions.map(({ partitionId }) => partitionId)
        this.taskIds = idsOf('tasks')
        this.isReady = true
        for (const [partition, partitionId] of idsOf('results').entries()) this.adopt(partition, partitionId)
        if (isNewConnection) for (const partition of this.taskIds.keys()) this.subscribe(partition)
      },
    )
    this.flush()
  }

  private adopt(number: number, partitionId: number): void {
    const partition = (this.results[number] ??= new ResultPartition())
    const isOther = partition.partitionId !== partitionId
    if (isOther && (partition.partitionId === 0 || this.mistake !== 'keeps old partition ids')) {
      partition.partitionId = partitionId
      partition.producerId = -1
    }
    this.send(partition)
  }

  // ---- consuming

  private subscribe(partition: number): void {
    const offset = this.nextOffsets[partition] ?? -2
    const request = { subscriptionId: partition, partitionId: this.taskIds[partition]!, offset, creditBytes }
    this.ask(
      Api.Subscribe,
      (body) => codecs.writeSubscribeRequest(body, request),
      (body) => {
        const start = codecs.readSubscribeResponse(body!).offset
        this.nextOffsets[partition] ??= this.mistake === 'reads whole batches' ? 0 : start
      },
    )
  }

  private onSubscriptionEnd({ subscriptionId }: codecs.SubscriptionEndPush): void {
    if (this.mistake !== 'does not subscribe again') this.subscribe(subscriptionId)
  }

  private onDelivery({ subscriptionId, batches }: codecs.DeliveryPush): void {
    const bytes = batches.slice()
    const batch = new RecordBatchView(bytes)
    for (let position = 0; position < bytes.length; position += batch.sizeBytes) {
      const reader = new RecordReader().over(batch.over(bytes, position), decompress)
      while (reader.next()) {
        if (reader.offset < this.nextOffsets[subscriptionId]!) continue
        this.nextOffsets[subscriptionId] = reader.offset + 1
        this.work(reader)
      }
    }
    if (this.mistake === 'never grants credit') return
    const credit = { subscriptionId, creditBytes: batches.length * (this.mistake === 'grants credit twice' ? 2 : 1) }
    codecs.writeCreditRequest(this.out.begin(Api.Credit, 0, 0), credit)
    this.out.end()
  }

  private work({ key, value, headers, timestamp }: RecordReader): void {
    if (String(key === null ? '' : Buffer.from(key)) === 'stop') return this.close()
    if (value === null && this.mistake === 'leaves out null values') return
    const headerBytes = headers.map((header) => ({ key: encodeUtf8(header.key), value: header.value }))
    const build = (baseSequence: number, producerId: number): Uint8Array => {
      const builder = new RecordBatchBuilder(1024)
      builder.append(key, value, timestamp, headerBytes)
      const bytes = builder.finish({ producerId, producerEpoch: 0, baseSequence })
      return this.mistake === 'leaves the max timestamp 0' ? withoutMaxTimestamp(bytes) : bytes
    }
    const count = this.results.length
    const number = this.mistake === 'hashes keys by itself' ? key![0]! % count : partitionForKey(key!, count)
    const partition = this.results[number]!
    partition.batches.push({ build, sequence: -1, state: 'new' })
    this.send(partition)
  }

  // ---- producing

  private send(partition: ResultPartition): void {
    if (!this.isReady || partition.isWaiting || partition.batches.length === 0) return
    if (partition.producerId < 0) return this.identify(partition)
    const isRetrying = partition.batches.some(({ state }) => state === 'refused')
    if (isRetrying) return
    const most = this.mistake === 'sends too much at once' ? 1000 : maxInFlight
    for (const batch of partition.batches.slice(0, most)) if (batch.state === 'new') this.produce(partition, batch)
    this.flush()
  }

  private identify(partition: ResultPartition): void {
    partition.isWaiting = true
    this.ask(
      Api.InitProducerId,
      () => undefined,
      (body) => {
        partition.isWaiting = false
        partition.producerId = codecs.readInitProducerIdResponse(body!).producerId
        partition.nextSequence = 0
        for (const batch of partition.batches) batch.sequence = -1
        this.send(partition)
      },
    )
    this.flush()
  }

  private produce(partition: ResultPartition, batch: Batch): void {
    if (batch.sequence < 0) batch.sequence = partition.nextSequence++
    batch.state = 'sent'
    const { partitionId, producerId } = partition
    const request = { partitionId, acks: -1, batch: batch.build(batch.sequence, producerId) }
    this.ask(
      Api.Produce,
      (body) => codecs.writeProduceRequest(body, request),
      (_body, error) => this.onProduced(partition, batch, error),
    )
  }

  private onProduced(partition: ResultPartition, batch: Batch, error: string): void {
    const isStored =
      error === '' ||
      (error === 'DUPLICATE_SEQUENCE_NUMBER' && this.mistake !== 'sends duplicates again') ||
      (error === 'THROTTLING_QUOTA_EXCEEDED' && this.mistake === 'ignores throttling')
    if (isStored) {
      partition.batches.splice(partition.batches.indexOf(batch), 1)
      partition.retryCount = 0
    } else this.onRefused(partition, batch, error)
    const isAnswered = partition.batches.every(({ state }) => state !== 'sent')
    if (isAnswered && partition.batches.some(({ state }) => state === 'refused')) this.retry(partition)
    else this.send(partition)
  }

  private onRefused(partition: ResultPartition, batch: Batch, error: string): void {
    batch.state = 'refused'
    const isOldest = partition.batches[0] === batch
    if (isOldest && this.mistake === 'loses the order') {
      partition.batches.push(partition.batches.shift()!)
      partition.producerId = -1
    }
    const isForgotten = error === 'OUT_OF_ORDER_SEQUENCE_NUMBER' || error === 'UNKNOWN_PRODUCER_ID'
    if (isForgotten && isOldest && this.mistake !== 'keeps its producer id') {
      partition.producerId = -1
    }
    if (error === 'UNKNOWN_TOPIC_ID' && isOldest) this.refresh(false)
  }

  private retry(partition: ResultPartition): void {
    const again = (): void => {
      partition.isWaiting = false
      for (const one of partition.batches) if (one.state === 'refused') one.state = 'new'
      this.send(partition)
    }
    partition.isWaiting = true
    if (this.mistake === 'retries without a pause') again()
    else setTimeout(again, 50 * 2 ** Math.min(partition.retryCount++, 4))
  }
}

function withoutMaxTimestamp(batch: Uint8Array): Uint8Array {
  const bytes = Buffer.from(batch)
  bytes.writeBigInt64BE(0n, 35)
  bytes.writeUInt32BE(crc32cOf(bytes, 21), 17)
  return bytes
}
