/**
 * What the workers of a group share: configurations in one compacted topic, statuses and positions in another.
 * Runs on: main. Touches: those topics.
 */
import { randomUUID } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { statusIntervalMs } from '#core/frontend/pipeline/connector-summary.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { type Client, json, type ProducerRecord, StreamBusError, type TypedTopic } from '#src/client/index.js'
import { failure, type Gap, isObject, type Repair, repairCommand } from './connector.js'
import type { Config } from './settings.js'

export type TargetState = 'RUNNING' | 'PAUSED' | 'STOPPED'

export interface Wanted {
  readonly config: Config
  readonly target: TargetState
  readonly repairs?: readonly Repair[] | undefined
}

export interface StoredConnector extends Wanted {
  readonly version: 1
  /** Differs after each write. The owner restarts the connector then. */
  readonly revision: string
}

export interface Status {
  readonly version: 1
  readonly revision: string
  readonly state: TargetState | 'GAP' | 'RESTARTING' | 'FAILED' | 'UNASSIGNED'
  readonly worker: string
  readonly trace?: string | undefined
  readonly retainedBytes?: number | undefined
  /** The first few of `gapCount`. */
  readonly gaps?: readonly Gap[] | undefined
  readonly gapCount?: number | undefined
  /** It runs, but the other system holds it up. */
  readonly isWaiting?: true | undefined
  readonly progress?: string | undefined
}

const partitions = 16
const maxConnectors = 256

export function partitionOf(name: string): number {
  return partitionForKey(Buffer.from(name), partitions)
}

function versioned<Value>(
  client: Client,
  topic: string,
  versions: readonly unknown[] = [1],
): TypedTopic<Value, string> {
  const validate = (value: unknown): Value => {
    if (isObject(value) && versions.includes(value['version'])) return value as Value
    throw new Error(`it is not in format ${versions.join(' or ')}; a newer release or another program wrote it`)
  }
  return client.topic(topic, { value: json({ validate }) })
}

/** A worker that was killed may have left a transaction open, which holds up reads until it is aborted. */
export async function patiently<Result>(read: () => Promise<Result>): Promise<Result> {
  for (const endMs = performance.now() + 90_000; ; await delay(100)) {
    try {
      return await read()
    } catch (error) {
      if (StreamBusError.from(error).name !== 'KEY_INDEX_BUILDING' || performance.now() > endMs) throw error
    }
  }
}

export class Store {
  readonly client: Client
  readonly group: string
  readonly connectors: TypedTopic<StoredConnector, string>
  private readonly state: TypedTopic<Status, string>

  private constructor(client: Client, suffix: string) {
    this.client = client
    this.group = `streambus-connect${suffix}`
    this.connectors = versioned(client, `_connectors${suffix}`)
    this.state = versioned(client, `_connector_state${suffix}`)
  }

  /** Unlike `open`, it creates no topics. */
  static existing(client: Client, group?: string): Store {
    return new Store(client, group === undefined ? '' : `-${group}`)
  }

  static async open(client: Client, group?: string): Promise<Store> {
    const store = Store.existing(client, group)
    const configs = { 'cleanup.policy': 'compact', 'key.index': 'latest' } as const
    for (const { name } of [store.connectors, store.state]) {
      await client.admin().createTopic({ name, partitions, configs, ifNotExists: true })
      const found = await client.admin().describeTopic(name)
      const isRight = Object.entries(configs).every(([key, value]) => found.configs[key] === value)
      if (isRight && found.partitions.length === partitions) continue
      throw failure(
        `the topic ${name} has other settings than workers need`,
        `Give it ${partitions} partitions, cleanup.policy=compact and key.index=latest, or use --group.`,
      )
    }
    return store
  }

  /** The transactional id of a source, and the consumer group of a sink. */
  idOf(name: string): string {
    return `${this.group}.${name}`
  }

  async list(): Promise<ReadonlyMap<string, StoredConnector>> {
    const map = await this.connectors.liveMap({ onDecodeError: () => 'skip' })
    await map.close()
    return map
  }

  /** Stores what `decide` returns, unless that is its argument. It is called again if another write came between. */
  async change(name: string, decide: (before: StoredConnector | undefined) => Wanted): Promise<StoredConnector> {
    for (;;) {
      const before = await this.connectors.getEntry(name)
      const wanted = decide(before?.value)
      if (wanted === before?.value) return before.value
      if (before === undefined && (await this.list()).size >= maxConnectors) {
        throw failure(
          `there are ${maxConnectors} connectors already`,
          'Delete one, or start workers with another --group.',
        )
      }
      const stored: StoredConnector = { ...wanted, version: 1, revision: randomUUID() }
      try {
        await this.connectors.put(name, stored, { ifOffset: before?.offset ?? null })
        return stored
      } catch (error) {
        if (StreamBusError.from(error).name !== 'KEY_CHANGED') throw error
      }
    }
  }

  async delete(name: string): Promise<void> {
    // A source keeps a record for each of its tables. An unreadable position must not prevent a forced deletion.
    const { tables = [] } = (await this.position<{ tables?: { id: number }[] }>(name).catch(() => undefined)) ?? {}
    for (const { id } of tables) await this.state.delete(`position/${name}/${id}`)
    for (const key of [`position/${name}`, `status/${name}`]) await this.state.delete(key)
    await this.connectors.delete(name)
  }

  /** Undefined if no worker has the connector. */
  async status(name: string): Promise<Status | undefined> {
    const entry = await this.state.getEntry(`status/${name}`)
    if (entry === undefined || entry.value.state === 'UNASSIGNED') return undefined
    return Date.now() - entry.timestampMs > 3 * statusIntervalMs ? undefined : entry.value
  }

  /** Throws unless the connector runs, or tries to. */
  async requireRunning(name: string): Promise<void> {
    const [stored, status] = [await this.connectors.get(name), await patiently(() => this.status(name))]
    if (stored?.target !== 'RUNNING')
      throw failure(
        `connector ${name} is ${stored?.target.toLowerCase() ?? 'deleted'}`,
        `Resume it: ${repairCommand({ store: this, name }, 'resume')}`,
      )
    if (status === undefined) throw failure(`connector ${name} has no worker`, 'Start one with streambus connect.')
    if (status.isWaiting)
      throw new StreamBusError('USAGE', `connector ${name} is held up`, { remedy: status.trace ?? '' })
    if (status.state === 'FAILED' && status.revision === stored.revision)
      throw new StreamBusError('USAGE', `connector ${name} has failed`, { remedy: status.trace ?? '' })
  }

  async putStatus(name: string, status: Status): Promise<void> {
    const signal = AbortSignal.timeout(statusIntervalMs / 2)
    await this.state.put(`status/${name}`, status, { signal }).catch((error: unknown) => {
      throw signal.aborted ? new Error(`the broker at ${this.client.server} doesn't answer`) : error
    })
  }

  /** A read by key waits for open transactions, so it never returns an outdated position. */
  position<Position>(name: string): Promise<Position | undefined> {
    return versioned<Position>(this.client, this.state.name, [1, 2, 3]).get(`position/${name}`)
  }

  positionRecord(name: string, position: { readonly version: number } | null): ProducerRecord {
    return { topic: this.state.name, key: `position/${name}`, value: position && JSON.stringify(position) }
  }
}
