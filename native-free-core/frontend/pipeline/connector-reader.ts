/**
 * Reads the configurations and statuses that the workers of connectors keep in their topics.
 * Runs on: main. Touches: the key index of those topics, a timer.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { keyIndexModeOf } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Shape } from '#core/base/text/json-shape.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ConnectorSummary } from '#core/wire/protocol/pipeline-documents.js'
import type { FrontEndServices } from '../front-end-services.js'
import { type KeyRecord, keyRecordsIn } from '../keys/key-index.js'
import {
  type ConnectorRecord,
  type ConnectorStatus,
  configTopicOf,
  connectorSummaryOf,
  stateTopicOf,
  isConnectorRecord,
  isConnectorStatus,
  statusIntervalMs,
} from './connector-summary.js'

export interface ConnectorGroup {
  readonly group: string
  readonly connectors: readonly ConnectorSummary[]
  /** Why they can't be read, or empty. */
  readonly error: string
}

const freshMs = 1000
/** A killed worker's open transaction holds up reads by key. */
const patienceMs = 3000
const maxConnectors = 256
const encoder = new TextEncoder()
const decoder = new TextDecoder()

export class ConnectorReader {
  /** The result of the last read that has ended. */
  private latest: readonly ConnectorGroup[] = []
  private readonly services: FrontEndServices
  private reading: Promise<readonly ConnectorGroup[]> | undefined
  private readMs = Number.NEGATIVE_INFINITY
  private found = { version: -1, groups: [] as readonly string[] }

  constructor(services: FrontEndServices) {
    this.services = services
  }

  /** Never rejects. Callers share one read. */
  read(): Promise<readonly ConnectorGroup[]> {
    const { loop, cluster } = this.services.context
    if (loop.nowMs() - this.readMs < freshMs) return Promise.resolve(this.latest)
    this.reading ??= this.readGroups(this.groupsIn(cluster.image())).then((read) => {
      this.reading = undefined
      this.readMs = loop.nowMs()
      return (this.latest = read)
    })
    return this.reading
  }

  /** Returns what the last read found, and starts the next. */
  scrape(): ConnectorSummary[] {
    void this.read()
    return this.latest.flatMap(({ connectors }) => connectors)
  }

  private groupsIn(image: MetadataImage): readonly string[] {
    if (this.found.version === image.version) return this.found.groups
    const groups: string[] = []
    for (const { name, configs } of image.topics) {
      if (!name.startsWith('_connectors') || keyIndexModeOf(configs) === 'none') continue
      const group = name.slice('_connectors-'.length)
      if (name === configTopicOf(group) && image.topicByName(stateTopicOf(group)) !== undefined) groups.push(group)
    }
    this.found = { version: image.version, groups: groups.sort() }
    return this.found.groups
  }

  private async readGroups(groups: readonly string[]): Promise<ConnectorGroup[]> {
    const limit = fixedLimits.connectorGroups
    const read = await Promise.all(groups.slice(0, limit).map((group) => this.readGroup(group)))
    const leftOut = (group: string): string =>
      `the broker reads only ${limit} groups of workers; for the others, run streambus connect list --group ${group}`
    return [...read, ...groups.slice(limit).map((group) => ({ group, connectors: [], error: leftOut(group) }))]
  }

  private async readGroup(group: string): Promise<ConnectorGroup> {
    const { loop } = this.services.context
    const late = new Promise<never>((_, reject) => {
      loop.after(patienceMs, () => reject(new Error(`${stateTopicOf(group)} doesn't answer`)))
    })
    try {
      const lists = [this.list(configTopicOf(group), ''), this.list(stateTopicOf(group), 'status/')] as const
      const [stored, statuses] = await Promise.race([Promise.all(lists), late])
      const connectors = [...stored].flatMap(([name, record]) => {
        const connector = valueOf<ConnectorRecord>(record, isConnectorRecord)
        const last = statuses.get(name)
        const isFresh = last !== undefined && loop.timeMs() - last.timestampMs <= 3 * statusIntervalMs
        const status = isFresh ? valueOf<ConnectorStatus>(last, isConnectorStatus) : undefined
        const owned = status?.state === 'UNASSIGNED' ? undefined : status
        return connector === undefined ? [] : connectorSummaryOf({ name, group }, connector, owned)
      })
      connectors.sort((one, other) => (one.name < other.name ? -1 : 1))
      return { group, connectors: connectors.slice(0, maxConnectors), error: '' }
    } catch (error) {
      const connectors = this.latest.find((one) => one.group === group)?.connectors ?? []
      return { group, connectors, error: StreamBusError.from(error).message }
    }
  }

  /** Returns the records by their keys, without the prefix. */
  private async list(name: string, prefix: string): Promise<Map<string, KeyRecord>> {
    const { keys, context } = this.services
    const found = new Map<string, KeyRecord>()
    const listPartition = async ({ partitionId }: TopicImage['partitions'][number]): Promise<void> => {
      let cursor: Uint8Array = new Uint8Array(0)
      do {
        const page = await keys.list(partitionId, encoder.encode(prefix), { cursor, limit: maxConnectors })
        for (const record of keyRecordsIn(page.batches))
          found.set(decoder.decode(record.key).slice(prefix.length), record)
        cursor = page.cursor
      } while (cursor.length > 0 && found.size < 2 * maxConnectors)
    }
    await Promise.all((context.cluster.image().topicByName(name)?.partitions ?? []).slice(0, 16).map(listPartition))
    return found
  }
}

/** Returns undefined for a record that another program wrote, which workers skip too. */
function valueOf<Value>({ value }: KeyRecord, isRight: Shape): Value | undefined {
  try {
    const parsed: unknown = JSON.parse(decoder.decode(value ?? undefined))
    return isRight(parsed) ? (parsed as Value) : undefined
  } catch {
    return undefined
  }
}
