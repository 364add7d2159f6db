/**
 * Appends to one stream as an idempotent producer. One request is in flight at a time, and items that arrive meanwhile
 * go into the next. A retried request has the same sequence number and body.
 * Runs on: main thread of clients, browsers. Touches: the endpoint.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Attempts, type Endpoint, type StreamProducer } from './attempts.js'
import { encodeItem, joinItems } from './content.js'
import { inDoubt, refusalOf } from './refusal.js'

interface Batch {
  readonly items: Uint8Array[]
  sizeBytes: number
  readonly stored: Promise<void>
}

/** Far below a topic's default limit for one append, which also counts the stream's path once per message. */
const maxBatchBytes = 128 * 1024

export class Appender {
  private readonly endpoint: Endpoint
  private readonly contentType: string
  private readonly signal: AbortSignal | undefined
  private readonly idleProducers: StreamProducer[]
  /** The batch that still takes items. */
  private open: Batch | undefined
  private last: Promise<void> = Promise.resolve()
  private batchCount = 0
  /** The generation of the stream that the latest append went to. */
  private generation: string | undefined

  /** With `pipeSignal`, it writes for a pipe, which must not continue in a new stream of the same name. */
  constructor(endpoint: Endpoint, contentType: string, pipeSignal?: AbortSignal) {
    this.endpoint = endpoint
    this.contentType = contentType
    this.signal = pipeSignal
    this.idleProducers = pipeSignal === undefined ? endpoint.idleProducers : []
  }

  get isFull(): boolean {
    return this.batchCount > 2
  }

  /** Returns the latest append's promise if it is still pending. */
  flush(): Promise<void> {
    return this.batchCount === 0 ? Promise.resolve() : this.last
  }

  append(item: unknown): Promise<void> {
    const bytes = encodeItem(item, this.contentType)
    if (bytes.length === 0) return this.flush()
    const sizeBytes = bytes.length + this.endpoint.path.length
    if (this.open === undefined || this.open.sizeBytes + sizeBytes > maxBatchBytes) this.open = this.newBatch()
    this.open.items.push(bytes)
    this.open.sizeBytes += sizeBytes
    return this.open.stored
  }

  /** A batch fails if the one before it does, because storing it would leave a gap in the stream. */
  private newBatch(): Batch {
    const items: Uint8Array[] = []
    this.last = this.flush()
      .finally(() => {
        if (this.open?.items === items) this.open = undefined
      })
      .then(() => this.store(joinItems(items, this.contentType)))
      .finally(() => this.batchCount--)
    this.batchCount++
    return { items, sizeBytes: 0, stored: this.last }
  }

  private async store(body: Uint8Array<ArrayBuffer>): Promise<void> {
    const { id, sequence } = this.idleProducers.pop() ?? newProducer()
    const headers = {
      'content-type': this.contentType,
      'producer-id': id,
      'producer-epoch': '0',
      'producer-seq': String(sequence),
    }
    const attempts = new Attempts(this.endpoint, this.signal)
    try {
      const answer = await attempts.complete({ method: 'POST', headers, body })
      this.generation = answer.headers['stream-next-offset']!.split('_')[0]
      this.idleProducers.push({ id, sequence: sequence + 1 })
    } catch (error) {
      // Never reuse this producer: the request may still arrive, and the next one would then count as its duplicate.
      const isForgotten = sequence > 0 && refusalOf(error)?.headers['producer-expected-seq'] === '0'
      if (!isForgotten) throw attempts.isInDoubt ? inDoubt(error) : error
      if (this.signal !== undefined) await this.requireSameStream()
      if (attempts.isInDoubt) throw inDoubt(forgotten(error))
      this.idleProducers.length = 0
      await this.store(body)
    }
  }

  /**
   * Throws if the stream was recreated, because the broker refuses an offset from an earlier stream with the same name.
   */
  private async requireSameStream(): Promise<void> {
    const query = `?offset=${this.generation}_${'0'.repeat(16)}`
    await new Attempts(this.endpoint, this.signal).complete({ method: 'GET', query })
  }
}

function newProducer(): StreamProducer {
  return { id: btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(12)))), sequence: 0 }
}

function forgotten(cause: unknown): StreamBusError {
  return new StreamBusError('UNKNOWN_PRODUCER_ID', 'the stream has forgotten this writer', {
    cause,
    remedy: 'Read the stream to see if it was stored.',
  })
}
