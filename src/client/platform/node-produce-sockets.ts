/**
 * Opens the produce sockets that the broker offers to one connection, and says which of them may carry a batch.
 * Runs on: main thread of clients. Touches: its sockets.
 */
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ProduceBatch } from '#core/client/produce-batch.js'
import { type ProduceSocketPush, readProduceSocketPush } from '#core/wire/protocol/codecs.generated.js'
import type { FrameWriter } from '#core/wire/protocol/frame.js'
import {
  openingMs,
  produceSocketUpgrade,
  secretHeader,
  suitsProduceSocket,
} from '#core/wire/protocol/produce-socket.js'
import type { SenderOptions } from '../batch-sender.js'
import { ProduceSocket } from './node-produce-socket.js'
import { tlsFields } from './node-socket.js'
import type { ProduceSocketHome, ProduceSockets } from './platform.js'

export class NodeProduceSockets implements ProduceSockets {
  /** Private at run time too, because it holds the key. */
  readonly #home: ProduceSocketHome
  readonly #opening = new Set<ClientRequest>()
  private readonly sockets = new Set<ProduceSocket>()
  private readonly byPartition = new Map<number, ProduceSocket>()
  private readonly spareWriters: FrameWriter[] = []
  private isClosed = false

  constructor(home: ProduceSocketHome) {
    this.#home = home
  }

  get isWaiting(): boolean {
    return [...this.sockets].some(({ isWaiting }) => isWaiting)
  }

  /** A socket that doesn't open, as behind some proxies, costs only speed. The broker counts it. */
  offered(body: ByteReader): void {
    this.open(readProduceSocketPush(body)).catch(() => undefined)
  }

  private async open(offer: ProduceSocketPush): Promise<void> {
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

  private opened(raw: Socket, { partitionIds, maxBatchBytes }: ProduceSocketPush): void {
    const { byPartition, sockets, spareWriters } = this
    const limits = { maxBatchBytes, maxInFlightBytes: this.#home.maxInFlightBytes }
    const socket: ProduceSocket = new ProduceSocket(raw, limits, spareWriters, () => {
      sockets.delete(socket)
      for (const id of partitionIds) if (byPartition.get(id) === socket) byPartition.delete(id)
      if (sockets.size === 0) spareWriters.length = 0
    })
    sockets.add(socket)
    for (const id of partitionIds) byPartition.set(id, socket)
  }

  /** A repeated batch stays on the connection, where it can get an error. */
  socketFor(partitionId: number, batch: ProduceBatch, { acks, partition }: SenderOptions): ProduceSocket | undefined {
    const socket = this.byPartition.get(partitionId)
    // A compressing producer sends some batches plain, and each change of way would cost it a round trip.
    if (socket === undefined || batch.attemptCount > 0 || partition.codec) return undefined
    const { length } = batch.bytes!
    return length <= socket.limits.maxBatchBytes && suitsProduceSocket(batch.bytes!, 0, length, acks)
      ? socket
      : undefined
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
