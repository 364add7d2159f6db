/**
 * Passes sockets to shards. With its first socket, a shard becomes a front end, and gets rings.
 * Runs on: main. Touches: the ports to the shards.
 */
import { batchWrappingBytes } from '#core/base/config/batch-limits.js'
import { ownRingBytes } from '#core/base/config/buffer-sizes.js'
import type { ShardChannel, ToShard } from '#core/threads/mailbox/control.js'
import {
  maxLaneRequestBytes,
  type ProduceSocketEnd,
  type ProduceSocketExit,
  type ProduceSocketStart,
  type SocketLoan,
} from '#core/threads/mailbox/socket-loans.js'
import { createRing } from '#core/threads/ring/ring.js'

interface Shards {
  channels(): readonly ShardChannel[]
  send(shard: number, message: ToShard): void
  newFrontEnd(): { readonly id: number; readonly metrics: SharedArrayBuffer }
  /** Only Kafka's sockets carry batches for other shards. */
  hasKafka(): boolean
}

/** Every pair of shards may have rings. Those to the other shards have about this much together: two commits. */
const otherRequestBytes = 2 << 20
const smallestBytes = 128 * 1024

export class SocketPassing {
  private readonly shards: Shards
  private readonly withRings = new Set<number>()
  private readonly open = new Map<number, (exit: ProduceSocketExit) => void>()
  private lastId = 0

  constructor(shards: Shards) {
    this.shards = shards
  }

  lend(frontEnd: number, loan: SocketLoan): void {
    this.send(loan.shard, { kind: 'lend', frontEnd, loan })
  }

  /** Resolves when the shard has closed the socket. */
  pass(shard: number, start: ProduceSocketStart): Promise<ProduceSocketExit> {
    const id = ++this.lastId
    this.send(shard, { kind: 'produceSocket', id, start })
    return new Promise((resolve) => this.open.set(id, resolve))
  }

  ended({ id, exit }: ProduceSocketEnd): void {
    this.open.get(id)!(exit)
    this.open.delete(id)
  }

  private send(shard: number, message: ToShard): void {
    if (!this.withRings.has(shard)) this.addRings(shard)
    this.shards.send(shard, message)
  }

  private addRings(own: number): void {
    const { shards } = this
    const channels = shards.channels()
    const { id, metrics } = shards.newFrontEnd()
    const otherBytes = Math.max(smallestBytes, otherRequestBytes >> Math.floor(Math.log2(channels.length)))
    const rings = channels.map(({ doorbell }, shard) => {
      if (shard !== own && !shards.hasKafka()) return undefined
      const requests = createRing(shard === own ? ownRingBytes : otherBytes, maxLaneRequestBytes + batchWrappingBytes)
      const replies = createRing(smallestBytes)
      shards.send(shard, { kind: 'openFrontEnd', id, rings: { requests, replies, doorbell: channels[own]!.doorbell } })
      return { requests, replies, doorbell }
    })
    shards.send(own, { kind: 'socketRings', rings, metrics })
    this.withRings.add(own)
  }
}
