/**
 * Has the worker check or decode batches, and gives it the schemas that the topic or the reader may use.
 * Runs on: main. Touches: the registry's log and worker.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { SchemaKey } from '#core/wire/schemas/framing.js'
import type { SchemaRow } from '#core/wire/schemas/registry-rows.js'
import type { Account } from '../fair/account.js'
import {
  type BadRecord,
  type BatchCheck,
  type CheckedBatch,
  type NeededSchemas,
  plainKey,
  type RecordsTask,
  type SchemaBundle,
  type Side,
} from '../workers/schema-messages.js'
import { bundleBytesOf, bundleOf } from './bundles.js'
import { isLive, type RegistryState } from './registry-state.js'
import type { Registry, RegistryCaller } from './registry.js'

type Find = (state: RegistryState, side: Side, key: SchemaKey) => SchemaRow | undefined
type Schemas = Omit<RecordsTask, 'batches'>

const rememberedTopics = 10_000
const rememberedKeys = 16

export class RecordService {
  private readonly registry: Registry
  /** The schemas that each topic has needed lately. Naming them in advance saves a round trip to the worker. */
  private readonly lately = new Map<string, NeededSchemas['needs']>()

  constructor(registry: Registry) {
    this.registry = registry
  }

  /** Rejects if the batch could not be checked. */
  async check(account: Account, { topic, checksValues, batch }: BatchCheck): Promise<CheckedBatch> {
    const subject = `${topic}-value`
    const find: Find = (state, side, key) => {
      if (side === 'key') return undefined
      if (key !== plainKey)
        return state.usesOf(key).some((use) => use.subject === subject && isLive(use)) ? state.schema(key) : undefined
      const latest = state.schema(state.liveVersions(subject).at(-1)?.id ?? 0)
      return checksValues && latest?.type === 'JSON' ? latest : undefined
    }
    const attempt = () =>
      this.withSchemas(topic, find, async (schemas) => {
        const { result, problem, isLate } = await this.registry.work(account, 'check', {
          ...schemas,
          batches: batch,
          checksValues,
        })
        if (result === undefined) throw new StreamBusError(isLate ? 'REQUEST_TIMED_OUT' : 'INVALID_RECORD', problem!)
        return 'needs' in result ? result : { ...result, keys: [...schemas.schemas.value.keys()] }
      })
    const { log } = this.registry
    const before = log.nextOffset
    let { bad, keys } = await attempt()
    // The latest version may have just changed through another broker.
    const isAnyPlain = bad.some(({ key }) => key === plainKey)
    if (isAnyPlain && (await log.catchUp()) && log.nextOffset !== before) ({ bad, keys } = await attempt())
    const [first] = bad
    if (first === undefined) return { keys: keys.filter((key) => find(log.state, 'value', key)) }
    const records = bad.map((one) => ({ index: one.index, message: this.explain('the record', subject, one) }))
    if (new RecordBatchView(batch).recordCount === 1)
      return { keys: [], bad: { message: records[0]!.message, records } }
    const message = this.explain(`record ${first.index} of the batch (counted from 0)`, subject, first)
    return { keys: [], bad: { message, records } }
  }

  /** Returns the first few batches from the offset on. A reader sees only schemas of subjects that it may describe. */
  async decode(caller: RegistryCaller, topic: string, batches: Uint8Array, fromOffset: number): Promise<Uint8Array> {
    // Many binary keys begin like an id, so only the topic's own subject counts for them.
    const isUsable = (side: Side, subject: string): boolean =>
      (side === 'value' || subject === `${topic}-key`) && this.registry.shows(caller, subject)
    const find: Find = (state, side, key) =>
      state.usesOf(key).some(({ subject }) => isUsable(side, subject)) ? state.schema(key) : undefined
    const { decoded } = await this.withSchemas(topic, find, async (schemas) => {
      const { result, problem } = await this.registry.work(caller.account, 'decode', {
        ...schemas,
        batches,
        fromOffset,
      })
      if (result === undefined) throw new StreamBusError('INVALID_RECORD', `a record can't be decoded: ${problem}`)
      return result
    })
    return decoded
  }

  private async withSchemas<Result extends object>(
    topic: string,
    find: Find,
    run: (schemas: Schemas) => Promise<Result | NeededSchemas>,
  ): Promise<Result> {
    const { registry } = this
    const lately = this.lately.get(topic) ?? { key: [], value: [] }
    const recent = await registry.recent()
    const known = (side: Side) => lately[side].filter((key) => find(recent, side, key) !== undefined)
    const first = await run(schemasOf(recent, find, { key: known('key'), value: known('value') }, undefined))
    if (!('needs' in first)) return first
    const { needs } = first
    const isMissing = (side: Side): boolean =>
      needs[side].some((key) => find(registry.log.state, side, key) === undefined)
    const state = isMissing('key') || isMissing('value') ? await registry.log.catchUp() : registry.log.state
    const kept = (side: Side) => [...new Set([...needs[side], ...lately[side]])].slice(0, rememberedKeys)
    if (this.lately.size >= rememberedTopics) this.lately.clear()
    this.lately.set(topic, { key: kept('key'), value: kept('value') })
    const second = await run(schemasOf(state, find, needs, new Map()))
    if (!('needs' in second)) return second
    throw new StreamBusError(
      'INVALID_RECORD',
      `its schemas have more than ${schemaLimits.bundleBytes >> 20} MiB in all`,
    )
  }

  private explain(record: string, subject: string, { key, problem }: BadRecord): string {
    const latest = this.registry.log.state.liveVersions(subject).at(-1)
    if (latest === undefined) return `${record} must fit the subject ${subject}, which has no schema; register one`
    const schema = key === plainKey ? `version ${latest.version}` : `schema ${key}`
    if (problem !== undefined) return `${record} doesn't fit ${schema} of ${subject}: ${problem}`
    if (key !== plainKey) return `${record} names schema ${key}, which isn't a version of ${subject}`
    return `${record} names no schema; write it with a serializer or codec for ${subject}, or with produce --encode`
  }
}

/** Fills `bundles`, if it is given, with as many as one task may carry. */
function schemasOf(
  state: RegistryState,
  find: Find,
  keys: NeededSchemas['needs'],
  bundles: Map<string, SchemaBundle> | undefined,
): Schemas {
  const ofSide = (side: Side): Schemas['schemas'][Side] => {
    let leftBytes = schemaLimits.bundleBytes
    const entries = keys[side].map((key) => {
      const schema = find(state, side, key)
      if (schema === undefined) return [key, null] as const
      const { id, fingerprint } = schema
      if (bundles !== undefined && leftBytes > 0) {
        bundles.set(fingerprint, bundleOf(state, schema))
        leftBytes -= bundleBytesOf(bundles.get(fingerprint)!)
      }
      return [key, { id, fingerprint }] as const
    })
    return new Map<SchemaKey, { id: number; fingerprint: string } | null>(entries)
  }
  return { schemas: { key: ofSide('key'), value: ofSide('value') }, bundles: bundles ?? new Map() }
}
