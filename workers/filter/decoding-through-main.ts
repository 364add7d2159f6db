/**
 * Has records that name a schema decoded. Main knows the schemas and the reader's rights, and asks the schemas worker.
 * Runs on: filter worker. Touches: the port to main.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { FilterProgress, type FromFilter, type ToFilter } from '#core/frontend/workers/filter-messages.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'

type Answer = Extract<ToFilter, { kind: 'decoded' }>

export class DecodingThroughMain {
  private readonly progress: Int32Array
  private readonly send: (message: FromFilter, transfer?: ArrayBuffer) => void
  private readonly waiting = new Map<number, (answer: Answer) => void>()

  constructor(progress: Int32Array, send: DecodingThroughMain['send']) {
    this.progress = progress
    this.send = send
  }

  /** Until the cluster has a schema, no batch is searched for ids. */
  get hasSchemas(): boolean {
    return Atomics.load(this.progress, FilterProgress.hasSchemasIndex) === 1
  }

  /** Each subscription asks once at a time. */
  decode(id: number, batches: Uint8Array, fromOffset: number): Promise<Uint8Array> {
    this.send({ kind: 'decode', id, batches, fromOffset })
    return new Promise((resolve, reject) => {
      this.waiting.set(id, ({ code, decoded }) =>
        decoded ? resolve(decoded) : reject(StreamBusError.fromCode(code, '')),
      )
    })
  }

  receive(answer: Answer): void {
    this.waiting.get(answer.id)?.(answer)
    this.waiting.delete(answer.id)
  }

  /** Main doesn't answer for a subscription that has ended. */
  cancel(id: number): void {
    this.receive({ kind: 'decoded', id, code: 0, decoded: new Uint8Array(0) })
  }
}

/** Yields each decoded batch with its original. If there is none, the first original is damaged, and comes alone. */
export function* pairsOf(decoded: Uint8Array, stored: Uint8Array): Generator<[RecordBatchView, RecordBatchView?]> {
  const original = new RecordBatchView(stored)
  if (decoded.length === 0) yield [original]
  for (const batch = new RecordBatchView(decoded); batch.position < decoded.length; batch.position += batch.sizeBytes) {
    yield [batch, original]
    original.position += original.sizeBytes
  }
}
