/**
 * All requests to the machines on this broker go through the loader. When a machine doesn't have a stream in memory,
 * the loader looks it up in the key index and resends the stream's requests in order.
 * Runs on: main. Touches: this broker's shards, the key index.
 *
 * Requests wait here rather than on the shard, where they could fill the reply ring and block the `load` that they wait
 * for.
 */
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { mayWait } from '../shards/waiting-budget.js'
import { pack, unpack } from '#core/coordinators/streams/packing.js'
import type { LoadStream, StreamReply } from '#core/coordinators/streams/stream-commands.js'
import { replyLayout, requestLayout } from '#core/coordinators/streams/stream-messages.js'
import type { Account } from '../fair/account.js'
import type { Sender } from '../shards/sender.js'

export interface LoaderContext {
  /** Copies the request. The requests of one sender reach the shard in the order of the calls. */
  send(partitionId: number, request: Uint8Array, sender: Sender): Promise<Uint8Array>
  lookUp(partitionId: number, key: string, endOffset: number): Promise<LoadStream>
}

interface Pending {
  readonly account: Account | undefined
  readonly request: Uint8Array
  resolve(reply: StreamReply): void
  reject(error: unknown): void
}

/** The unanswered requests for one stream. It is their sender, so they keep their order whoever pays. */
interface StreamQueue {
  account: Account | undefined
  readonly name: string
  readonly partitionId: number
  readonly key: string
  sentCount: number
  heldBytes: number
  /** Requests that came back because the stream isn't in memory. While there are any, new requests wait in `later`. */
  readonly returned: Pending[]
  readonly later: Pending[]
  endOffset: number
  /** The number of loads since a request was last served. */
  loadCount: number
  failure: StreamBusError | undefined
}

const overheadBytes = 512
const maxLoads = 8

export class StreamLoader {
  private readonly context: LoaderContext
  private readonly queues = new Map<string, StreamQueue>()
  private readonly budget = { usedBytes: 0, maxBytes: streamLimits.heldBytes }

  constructor(context: LoaderContext) {
    this.context = context
  }

  /** `request` must stay unchanged until the reply. */
  ask(partitionId: number, key: string, request: Uint8Array, account?: Account): Promise<StreamReply> {
    const name = `${partitionId} ${key}`
    const queue = this.queues.get(name) ?? newQueue(name, partitionId, key)
    if (!mayWait(this.budget, queue.heldBytes, request.length + overheadBytes)) {
      return Promise.reject(throttled(`${this.budget.usedBytes} bytes of requests are waiting for their streams`))
    }
    this.queues.set(name, queue)
    this.count(queue, request, 1)
    return new Promise((resolve, reject) => {
      if (queue.returned.length > 0) queue.later.push({ account, request, resolve, reject })
      else void this.send(queue, { account, request, resolve, reject })
    })
  }

  private async send(queue: StreamQueue, pending: Pending): Promise<void> {
    queue.sentCount++
    queue.account = pending.account
    try {
      const reply = unpack(replyLayout, await this.context.send(queue.partitionId, pending.request, queue))
      if (reply.outcome.kind === 'cold') {
        queue.returned.push(pending)
        queue.endOffset = reply.outcome.endOffset
      } else {
        queue.loadCount = 0
        this.count(queue, pending.request, -1)
        pending.resolve(reply)
      }
    } catch (error) {
      this.fail(queue, pending, error)
    }
    if (--queue.sentCount === 0 && queue.returned.length > 0) await this.load(queue)
  }

  private async load(queue: StreamQueue): Promise<void> {
    const { partitionId, key } = queue
    try {
      if (queue.failure !== undefined) throw queue.failure
      if (++queue.loadCount > maxLoads) throw throttled('more streams are in use than fit into shardHeapBytes')
      const command = await this.context.lookUp(partitionId, key, queue.endOffset)
      this.context.send(partitionId, pack(requestLayout, { key, command }), queue).catch((error: unknown) => {
        queue.failure = StreamBusError.from(error)
      })
      for (const pending of takeWaiting(queue)) void this.send(queue, pending)
    } catch (error) {
      for (const pending of takeWaiting(queue)) this.fail(queue, pending, error)
    }
  }

  private fail(queue: StreamQueue, pending: Pending, error: unknown): void {
    this.count(queue, pending.request, -1)
    pending.reject(error)
  }

  private count(queue: StreamQueue, request: Uint8Array, sign: 1 | -1): void {
    const sizeBytes = sign * (request.length + overheadBytes)
    this.budget.usedBytes += sizeBytes
    queue.heldBytes += sizeBytes
    if (queue.heldBytes === 0) this.queues.delete(queue.name)
  }
}

function newQueue(name: string, partitionId: number, key: string): StreamQueue {
  return {
    account: undefined,
    name,
    partitionId,
    key,
    sentCount: 0,
    heldBytes: 0,
    returned: [],
    later: [],
    endOffset: 0,
    loadCount: 0,
    failure: undefined,
  }
}

function takeWaiting({ returned, later }: StreamQueue): Pending[] {
  return returned.splice(0).concat(later.splice(0))
}

function throttled(message: string): StreamBusError {
  return new StreamBusError('THROTTLING_QUOTA_EXCEEDED', message)
}
