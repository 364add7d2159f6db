/**
 * Applies `schema.validation` to batches. Ids that passed within the last second are checked here, and everything else
 * goes to the registry.
 * Runs on: front-end threads. Touches: the registry, through main.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { isMigrating } from '#core/base/config/topic-config.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { SchemaKey } from '#core/wire/schemas/framing.js'
import type { Account } from '../fair/account.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { RecordSchema } from './record-schema.js'
import { addTo } from '../shards/add-to.js'
import { mayWait } from '../shards/waiting-budget.js'

interface PassedKeys {
  readonly keys: readonly SchemaKey[]
  readonly untilMs: number
  isRenewed?: boolean
}

/** A batch with more records and headers would hold up this thread for over half a millisecond. */
const maxParts = 20_000

class BoundedReader extends RecordReader {
  protected override maxHeaders = maxParts
}

export class SchemaChecks {
  private readonly context: BaseOperationContext
  private readonly passed = new WeakMap<TopicImage, PassedKeys>()
  private readonly lastWrites = new WeakMap<object, Promise<void>>()
  private readonly heldBytes = new Map<Account, number>()
  private readonly place = new RecordSchema('value')

  constructor(context: BaseOperationContext) {
    this.context = context
  }

  /** Returns the partition's topic if its records must be checked. A migration copies whatever its source has. */
  topicOf(partitionId: number): TopicImage | undefined {
    const topic = this.context.cluster.image().partitionById(partitionId)?.topic
    return (topic?.configs['schema.validation'] ?? 'none') === 'none' || isMigrating(topic!.configs) ? undefined : topic
  }

  /** Returns false if `refusalOf` has to decide. A compressed batch needs its unpacked `records`. */
  passes(topic: TopicImage, batch: RecordBatchView, account: Account, records?: Uint8Array): boolean {
    const passed = topic.configs['schema.validation'] === 'id' ? this.passed.get(topic) : undefined
    if (passed === undefined || passed.untilMs < this.context.loop.nowMs()) return false
    if (!passed.isRenewed && passed.untilMs - schemaLimits.staleMs / 2 < this.context.loop.nowMs()) {
      // Checking no records renews the keys, so a busy topic never waits for the worker.
      passed.isRenewed = true
      void this.refusalOf(topic, new Uint8Array(), account)
    }
    try {
      const record = new BoundedReader().over(batch, records && (() => records))
      for (let parts = 0, known: SchemaKey = 0; record.next();) {
        if ((parts += 1 + record.headerCount) > maxParts) return false
        const key = this.place.keyOf(record)
        if (key === known || record.valueStart < 0) continue
        if (key === undefined || !passed.keys.includes(key)) return false
        known = key
      }
      return true
    } catch {
      return false
    }
  }

  /** Passes on a write by key once it is checked. The writes of one caller keep their order. */
  write(
    caller: { readonly account: Account },
    partitionId: number,
    batch: Uint8Array,
    send: (batch: Uint8Array) => Promise<number>,
  ): Promise<number> {
    const topic = this.topicOf(partitionId)
    if (topic === undefined) return send(batch)
    const { payer } = caller.account
    const budget = this.context.router.waitingBudget
    const heldBytes = this.heldBytes.get(payer) ?? 0
    if (!mayWait(budget, heldBytes, batch.length, heldBytes))
      return Promise.reject(
        new StreamBusError('THROTTLING_QUOTA_EXCEEDED', 'the writes that wait for their check exceed maxInFlightBytes'),
      )
    const hold = (sizeBytes: number): void => {
      budget.usedBytes += sizeBytes
      addTo(this.heldBytes, payer, sizeBytes)
    }
    const copy = new Uint8Array(batch)
    hold(copy.length)
    const turn = Promise.all([this.refusalOf(topic, copy, caller.account), this.lastWrites.get(caller)])
    this.lastWrites.set(
      caller,
      turn.then(() => hold(-copy.length)),
    )
    return turn.then(([refusal]) => (refusal === undefined ? send(copy) : Promise.reject(refusal)))
  }

  /** Never rejects. A batch that could not be checked gets an error that every client retries. */
  async refusalOf(topic: TopicImage, batch: Uint8Array, account: Account): Promise<StreamBusError | undefined> {
    const untilMs = this.context.loop.nowMs() + schemaLimits.staleMs
    const checksValues = topic.configs['schema.validation'] === 'value'
    try {
      const { keys, bad } = await this.context.checkSchemas(account, { topic: topic.name, checksValues, batch })
      if (bad !== undefined) return new BatchRefusalError('INVALID_RECORD', bad.message, bad.records)
      this.passed.set(topic, { keys, untilMs })
      return undefined
    } catch (thrown) {
      const { name, message } = StreamBusError.from(thrown)
      const what = `the batch could not be checked against the schemas of ${topic.name}: ${message}`
      return new StreamBusError(name === 'INVALID_RECORD' ? name : 'NOT_ENOUGH_REPLICAS', what)
    }
  }
}
