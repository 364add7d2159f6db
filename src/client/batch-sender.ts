/**
 * Sends a producer's batches when they are full or old enough, as many as the connection accepts and several per frame.
 * Passes the responses to the core's partition producers.
 * Runs on: main thread of clients, browsers. Touches: the connection, a timer, partition producers.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ResponseHandler } from '#core/client/client-session.js'
import {
  noIdentity,
  PartitionProducer,
  type PartitionProducerOptions,
  type ProducerIdentity,
} from '#core/client/partition-producer.js'
import { BuilderPool, type ProduceBatch } from '#core/client/produce-batch.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type InitProducerIdResponse,
  readInitProducerIdResponse,
  readProduceResponse,
} from '#core/wire/protocol/codecs.generated.js'
import type { Call, Connection } from './connection.js'
import type { BatchSocket } from './platform/platform.js'

export interface SenderOptions {
  readonly acks: number
  readonly lingerMs: number
  readonly isIdempotent: boolean
  readonly partition: PartitionProducerOptions
  /** Supplies the producer id, instead of the usual request to the broker. */
  identify?: Identify | undefined
}

export type Identify = (slot: Slot) => Promise<ProducerIdentity>

export interface SenderListener {
  /** A batch of the slot is acknowledged or has failed. */
  finished(batch: ProduceBatch, slot: Slot): void
  /** The slot's open batch is full, or old enough to be sent. */
  due(slot: Slot): void
  /** The broker does not know the slot's partition. */
  partitionUnknown(slot: Slot): void
  refusedForNow(error: StreamBusError): void
}

/** The producer's state for one partition. */
export interface Slot {
  readonly topic: string
  readonly partition: number
  readonly producer: PartitionProducer
  /** The id that the broker assigned, or -1 while it is unknown. */
  partitionId: number
  /** The connection that carries all of the slot's batches in flight. */
  connection: Connection
  /** Set if a produce socket of that connection carries them instead. */
  socket?: BatchSocket | undefined
  isActive: boolean
  isLingering: boolean
  /** Whether the open batch is old enough to send. It keeps taking records until it can be sent. */
  isDue: boolean
  isIdentifying: boolean
  hadIdentity: boolean
}

/** The bytes that a frame needs in addition to the batch. */
const produceOverheadBytes = 64
/** The maximum number of records that share one clock reading. */
const recordsPerClockReading = 256

export class BatchSender {
  readonly slots: Slot[] = []
  private readonly connection: Connection
  private readonly options: SenderOptions
  private readonly listener: SenderListener
  private readonly pool = new BuilderPool()
  /** Slots that may have something to send. */
  private active: Slot[] = []
  /** Slots whose open batch is still waiting for the linger timer. */
  private lingering: Slot[] = []
  private sharedIdentity: Promise<ProducerIdentity> | undefined
  private lingerTimer: ReturnType<typeof setTimeout> | undefined
  private isTurnScheduled = false
  private isPumpScheduled = false
  private clockMs = 0
  private clockUses = 0

  constructor(connection: Connection, options: SenderOptions, listener: SenderListener) {
    this.connection = connection
    this.options = options
    this.listener = listener
  }

  addSlot(topic: string, partition: number, partitionId: number): Slot {
    const producer = new PartitionProducer(topic, partition, this.options.partition, this.pool, (batch) =>
      this.listener.finished(batch, slot),
    )
    const flags = { isActive: false, isLingering: false, isDue: false, isIdentifying: false, hadIdentity: false }
    const slot: Slot = { topic, partition, producer, partitionId, connection: this.connection, ...flags }
    this.slots.push(slot)
    return slot
  }

  /**
   * Caches the time for the records of one event-loop turn, because reading the clock costs more than the rest of the
   * work.
   */
  nowMs(): number {
    if (this.clockMs !== 0 && ++this.clockUses < recordsPerClockReading) return this.clockMs
    this.clockMs = Date.now()
    this.clockUses = 0
    this.scheduleEndOfTurn()
    return this.clockMs
  }

  private scheduleEndOfTurn(): void {
    if (this.isTurnScheduled) return
    this.isTurnScheduled = true
    this.connection.platform.atEndOfTurn(() => {
      this.isTurnScheduled = false
      this.clockMs = 0
      if (this.options.lingerMs === 0) this.sealAll()
    })
  }

  // Sealing batches.

  /** Schedules the slot's open batch to be sent when it is old enough. */
  linger(slot: Slot): void {
    if (slot.isLingering) return
    slot.isLingering = true
    this.lingering.push(slot)
    const { lingerMs } = this.options
    if (lingerMs === 0) this.scheduleEndOfTurn()
    else if (this.lingerTimer === undefined) this.lingerTimer = setTimeout(() => this.sealDue(), lingerMs)
  }

  private sealDue(): void {
    this.lingerTimer = undefined
    const nowMs = Date.now()
    const waiting = this.lingering
    this.lingering = []
    let nextDueMs = Number.POSITIVE_INFINITY
    for (const slot of waiting) {
      const dueMs = (slot.producer.openBatch?.createdAtMs ?? 0) + this.options.lingerMs
      if (dueMs <= nowMs) this.due(slot)
      else {
        this.lingering.push(slot)
        nextDueMs = Math.min(nextDueMs, dueMs)
      }
    }
    if (this.lingering.length > 0) this.lingerTimer = setTimeout(() => this.sealDue(), Math.max(1, nextDueMs - nowMs))
    this.pump()
  }

  /** Makes all open batches due, whatever their age, and sends what can be sent. */
  sealAll(): void {
    const waiting = this.lingering
    this.lingering = []
    for (const slot of waiting) this.due(slot)
    this.pump()
  }

  /**
   * Handles an open batch that is old enough. While it has to wait behind others, it stays open and takes more records.
   * Otherwise a briefly slow broker would get many batches of one record each.
   */
  private due(slot: Slot): void {
    slot.isLingering = false
    if (!slot.producer.isHeldUp) return this.seal(slot)
    slot.isDue = true
    this.listener.due(slot)
  }

  /** Handles an open batch that has no space for the next record. One that grows is still sent as soon as it can be. */
  growOrSeal(slot: Slot): void {
    if (!slot.producer.grow(this.nowMs())) return this.sealFull(slot)
    slot.isDue = true
    this.listener.due(slot)
  }

  /** Seals the slot's open batch because it is large enough. */
  sealFull(slot: Slot): void {
    this.seal(slot)
    this.pump()
  }

  private seal(slot: Slot): void {
    slot.isDue = false
    if (slot.producer.openBatch === undefined) return
    slot.producer.seal()
    this.listener.due(slot)
    this.activate(slot)
  }

  // Sending.

  activate(slot: Slot): void {
    if (slot.isActive) return
    slot.isActive = true
    this.active.push(slot)
  }

  /** A frame carries many responses, so send once, after the last of them has freed its space. */
  schedulePump(): void {
    if (this.isPumpScheduled) return
    this.isPumpScheduled = true
    queueMicrotask(() => {
      this.isPumpScheduled = false
      this.pump()
    })
  }

  /** Sends what can be sent. */
  pump(): void {
    const { cluster, isReady } = this.connection
    if (this.active.length === 0 || (!isReady && cluster === undefined)) return
    const slots = this.active
    this.active = []
    const nowMs = Date.now()
    const full: Connection[] = []
    for (const slot of slots) {
      const connection = cluster === undefined ? slot.connection : cluster.routes.choose(slot, this.options, nowMs)
      slot.connection = connection ?? slot.connection
      if (connection?.isReady && !full.includes(connection)) {
        slot.isActive = !this.sendFrom(slot, nowMs)
        if (slot.isActive) full.push(connection)
      }
      if (slot.isActive) this.active.push(slot)
    }
    this.connection.flush()
    cluster?.flush()
  }

  /** Sends what the slot may send. Returns false if the connection can't take more now. */
  private sendFrom(slot: Slot, nowMs: number): boolean {
    const { producer, partitionId } = slot
    if (partitionId < 0) return true
    if (producer.needsIdentity && !producer.isIdle) this.identify(slot)
    const { acks } = this.options
    for (let batch = this.nextOf(slot, nowMs); batch !== undefined; batch = this.nextOf(slot, nowMs)) {
      if (this.isBeyondFrame(slot, batch, nowMs)) continue
      // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
      withSockets: {
        const socket = slot.connection.produceSockets?.socketFor(partitionId, batch, this.options)
        // On another way, the batch could overtake those in flight. Their answers activate the slot again.
        if (socket !== slot.socket && producer.isSending) return true
        slot.socket = socket
        if (socket?.send(this, slot, batch, acks, nowMs)) continue
        if (socket !== undefined) return true
      }
      const answer = new ProduceAnswer(this, slot, batch, acks)
      if (!slot.connection.produce(partitionId, acks, batch.bytes!, answer)) return false
      producer.sent(batch)
    }
    return true
  }

  private nextOf(slot: Slot, nowMs: number): ProduceBatch | undefined {
    const { producer } = slot
    if (slot.isDue && !producer.isHeldUp) this.seal(slot)
    return producer.nextToSend(nowMs)
  }

  /**
   * Refuses a batch that exceeds the frame limit locally, because the broker would close the connection on every retry.
   */
  private isBeyondFrame({ producer, topic, partition, connection }: Slot, batch: ProduceBatch, nowMs: number): boolean {
    const { maxFrameBytes } = connection.hello!
    const { length } = batch.bytes!
    if (length + produceOverheadBytes <= maxFrameBytes) return false
    const what = `a batch of ${length} bytes for ${topic}-${partition}`
    const message = `${what}; the broker's maxFrameBytes is ${maxFrameBytes}`
    const error = withReason(new StreamBusError('MESSAGE_TOO_LARGE', message), { reason: 'BROKER_LIMIT' })
    producer.sent(batch)
    producer.refused(batch, error, nowMs, 0)
    return true
  }

  private identify(slot: Slot): void {
    if (!this.options.isIdempotent) return slot.producer.setIdentity(noIdentity)
    if (slot.isIdentifying) return
    slot.isIdentifying = true
    const asking = this.options.identify?.(slot) ?? this.identityFor(slot)
    asking.then(
      (identity) => this.identified(slot, identity),
      (error: unknown) => {
        slot.isIdentifying = false
        // After a retriable error, each tick asks again until the records' deadline passes.
        if (!StreamBusError.is(error) || !error.retriable) slot.producer.failAll(StreamBusError.from(error))
      },
    )
  }

  private identified(slot: Slot, identity: ProducerIdentity): void {
    slot.isIdentifying = false
    slot.hadIdentity = true
    slot.producer.setIdentity(identity)
    this.activate(slot)
    this.schedulePump()
  }

  /** All partitions share the first producer id. A partition that has to start over gets its own. */
  private identityFor(slot: Slot): Promise<ProducerIdentity> {
    if (slot.hadIdentity) return this.connection.request(initProducerIdCall)
    this.sharedIdentity ??= this.connection.request(initProducerIdCall).catch((error: unknown) => {
      this.sharedIdentity = undefined
      throw error
    })
    return this.sharedIdentity
  }

  // Responses.

  acknowledged(slot: Slot, batch: ProduceBatch, baseOffset: number): void {
    // Schedule this first, so that the queued batches leave before a writer that waits in `ready` fills the next ones.
    this.schedulePump()
    slot.producer.growth?.acknowledged(batch.memoryBytes, Date.now())
    slot.producer.acknowledged(batch, baseOffset)
    this.activate(slot)
  }

  refused(slot: Slot, batch: ProduceBatch, error: StreamBusError): void {
    // A connection that has ended fails its requests with its own reason, which says nothing about the batch.
    if (!slot.connection.isReady) slot.producer.doubt(batch)
    slot.producer.refused(batch, error, Date.now(), Math.random())
    if (error.name === 'UNKNOWN_TOPIC_ID') this.listener.partitionUnknown(slot)
    else if (error.retriable) this.listener.refusedForNow(error)
    this.activate(slot)
    this.schedulePump()
  }

  // Connection events.

  reconnected(): void {
    for (const slot of this.slots) if (!slot.producer.isIdle) this.activate(slot)
    this.schedulePump()
  }

  lost(error: StreamBusError): void {
    for (const slot of this.slots) if (slot.connection === this.connection) slot.producer.disconnected(error)
  }

  /** Discards the producer ids and partition ids of the previous cluster. */
  clusterChanged(): void {
    this.sharedIdentity = undefined
    for (const slot of this.slots) {
      slot.partitionId = -1
      slot.producer.failInDoubt(new StreamBusError('NETWORK_EXCEPTION', 'another cluster answers at the address'))
      slot.producer.restart()
    }
  }

  tick(nowMs: number): void {
    for (const slot of this.slots) {
      if (slot.producer.isIdle) continue
      slot.producer.expire(nowMs)
      this.activate(slot)
    }
    this.pump()
  }

  removeSlot(slot: Slot): void {
    this.slots.splice(this.slots.indexOf(slot), 1)
  }

  end(error: StreamBusError): void {
    clearTimeout(this.lingerTimer)
    for (const slot of this.slots) slot.producer.failAll(error)
  }
}

/** Handles the response to one attempt to send a batch. */
class ProduceAnswer implements ResponseHandler {
  private readonly sender: BatchSender
  private readonly slot: Slot
  private readonly batch: ProduceBatch
  private readonly acks: number
  /** Used to ignore the response if the batch has been resent since. */
  private readonly attempt: number

  constructor(sender: BatchSender, slot: Slot, batch: ProduceBatch, acks: number) {
    this.sender = sender
    this.slot = slot
    this.batch = batch
    this.acks = acks
    this.attempt = batch.attemptCount + 1
  }

  succeeded(body: ByteReader): void {
    const baseOffset = this.acks === 0 ? -1 : readProduceResponse(body).baseOffset
    if (this.attempt === this.batch.attemptCount) this.sender.acknowledged(this.slot, this.batch, baseOffset)
  }

  failed(error: StreamBusError): void {
    if (this.attempt === this.batch.attemptCount) this.sender.refused(this.slot, this.batch, error)
  }
}

const initProducerIdCall: Call<InitProducerIdResponse> = {
  api: Api.InitProducerId,
  write: () => {},
  read: readInitProducerIdResponse,
  isRepeatable: true,
}
