/**
 * Opens the sockets that the broker offers to one connection, and says which of them carries a batch or a subscription.
 * Runs on: main thread of clients. Touches: its sockets.
 */
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ProduceBatch } from '#core/client/produce-batch.js'
import type { Subscription } from '#core/client/subscription.js'
import {
  Api,
  type DataSocketPush,
  type ProduceSocketPush,
  readDataSocketPush,
  readProduceSocketPush,
} from '#core/wire/protocol/codecs.generated.js'
import type { FrameWriter } from '#core/wire/protocol/frame.js'
import {
  openingMs,
  produceSocketUpgrade,
  secretHeader,
  suitsDataSocket,
  suitsProduceSocket,
} from '#core/wire/protocol/produce-socket.js'
import type { SenderOptions } from '../batch-sender.js'
import { DataSocket } from './node-data-socket.js'
import { ProduceSocket } from './node-produce-socket.js'
import { tlsFields } from './node-socket.js'
import type { ProduceSocketHome, ProduceSockets } from './platform.js'

type Offer = ProduceSocketPush | DataSocketPush

export class NodeProduceSockets implements ProduceSockets {
  /** Private at run time too, because it holds the key. */
  readonly #home: ProduceSocketHome
  readonly #opening = new Set<ClientRequest>()
  private readonly sockets = new Set<ProduceSocket>()
  private readonly byPartition = new Map<number, ProduceSocket>()
  private data: { readonly socket: DataSocket; readonly partitionIds: ReadonlySet<number> } | undefined
  private readonly carriers = new Map<number, DataSocket>()
  private readonly spareWriters: FrameWriter[] = []
  private isClosed = false

  constructor(home: ProduceSocketHome) {
    this.#home = home
  }

  get isWaiting(): boolean {
    return [...this.sockets].some(({ isWaiting }) => isWaiting)
  }

  /** A socket that doesn't open, as behind some proxies, costs only speed. The broker counts it. */
  offered(api: number, body: ByteReader): void {
    this.open(api === Api.DataSocket ? readDataSocketPush(body) : readProduceSocketPush(body)).catch(() => undefined)
  }

  private async open(offer: Offer): Promise<void> {
    const url = new URL(`/${offer.tag}`, this.#home.url.replace(/^ws/, 'http'))
    const http = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
    if (this.isClosed) return
    const headers = { connection: 'Upgrade', upgrade: produceSocketUpgrade, [secretHeader]: offer.secret }
    const tls = { ...tlsFields(this.#home.tls), ALPNProtocols: ['http/1.1', offer.tag] }
    const request = http.request(url, { ...tls, headers, agent: false })
    const giveUp = (): void => void request.destroy()
    const timer = setTimeout(giveUp, openingMs).unref()
    this.#opening.add(request)
    request.on('upgrade', (_, socket) => this.opened(socket, offer))
    request.on('close', () => {
      clearTimeout(timer)
      this.#opening.delete(request)
    })
    request.on('response', giveUp).on('error', giveUp).end()
  }

  private opened(raw: Socket, offer: Offer): void {
    const { byPartition, sockets, spareWriters, carriers } = this
    const { partitionIds, maxBatchBytes } = offer
    const { maxInFlightBytes, maxCreditBytes, delivered, start } = this.#home
    const limits = { maxBatchBytes, maxInFlightBytes }
    let socket: ProduceSocket
    const onEnd = (): void => {
      sockets.delete(socket)
      for (const id of partitionIds) if (byPartition.get(id) === socket) byPartition.delete(id)
      if (this.data?.socket === socket) this.data = undefined
      if (sockets.size === 0) spareWriters.length = 0
    }
    if ('readPartitionIds' in offer) {
      // The broker has ended the last one, even if that news is lost.
      this.data?.socket.close()
      const parts = { readPartitionIds: new Set(offer.readPartitionIds), carriers, maxCreditBytes, delivered, start }
      this.data = {
        socket: new DataSocket(raw, limits, spareWriters, onEnd, parts),
        partitionIds: new Set(partitionIds),
      }
      socket = this.data.socket
    } else {
      socket = new ProduceSocket(raw, limits, spareWriters, onEnd)
      for (const id of partitionIds) byPartition.set(id, socket)
    }
    sockets.add(socket)
  }

  /** A repeated batch stays on the connection, where it can get an error. */
  socketFor(partitionId: number, batch: ProduceBatch, { acks, partition }: SenderOptions): ProduceSocket | undefined {
    if (batch.attemptCount > 0) return undefined
    const bytes = batch.bytes!
    // A compressing producer sends some batches plain, and each change of way would cost it a round trip.
    const isPlain = !partition.codec && suitsProduceSocket(bytes, 0, bytes.length, acks)
    const data = this.data?.partitionIds.has(partitionId) && suitsDataSocket(bytes, 0, bytes.length, acks)
    const socket = (isPlain ? this.byPartition.get(partitionId) : undefined) ?? (data ? this.data!.socket : undefined)
    return socket !== undefined && bytes.length <= socket.limits.maxBatchBytes ? socket : undefined
  }

  carry(partitionId: number, subscription: Subscription, subscribeAgain: () => void): void {
    if (!subscription.isActive || this.carries(subscription.subscriptionId)) return
    this.data?.socket.carry(partitionId, subscription, subscribeAgain)
  }

  carries(subscriptionId: number): boolean {
    return this.carriers.has(subscriptionId)
  }

  grant(subscriptionId: number, creditBytes: number): boolean {
    this.carriers.get(subscriptionId)?.grant(subscriptionId, creditBytes)
    return this.carries(subscriptionId)
  }

  release(subscriptionId: number): void {
    this.carriers.get(subscriptionId)?.release(subscriptionId)
  }

  flush(): void {
    for (const socket of this.sockets) socket.flush()
  }

  tick(nowMs: number): void {
    const { requestTimeoutMs } = this.#home
    if ([...this.sockets].every(({ waitsSinceMs }) => nowMs - waitsSinceMs <= requestTimeoutMs)) return
    this.#home.drop(new StreamBusError('REQUEST_TIMED_OUT', `no answer came within ${requestTimeoutMs} ms`))
  }

  close(error: StreamBusError): void {
    this.isClosed = true
    for (const request of this.#opening) request.destroy()
    for (const socket of this.sockets) socket.close(error)
  }
}
