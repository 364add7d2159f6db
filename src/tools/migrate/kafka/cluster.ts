/**
 * A cluster that speaks Kafka's protocol: its brokers, topics and leaders, and connections to them.
 * Runs on: main. Touches: sockets.
 */
import type { HostAndPort } from '#core/cluster/reports/broker-report.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import { expected, failure, retriableFailure } from '../failure.js'
import { withRetries } from '../tasks.js'
import type { ApiName, RequestOf, ResponseOf } from './apis.js'
import { type Access, KafkaConnection } from './connection.js'

export interface TopicView {
  readonly name: string
  /** All zeros before Kafka 2.8. */
  readonly topicId: string
  readonly isInternal: boolean
  /** By index. */
  readonly partitions: readonly kafka.MetadataResponsePartition[]
}

export interface Place {
  readonly topic: string
  readonly partition: number
}

/** Takes HOST:PORT or [IPV6]:PORT; the port may be left out. Throws USAGE. */
export function addressOf(text: string): HostAndPort {
  const [, name, ipv6, digits] = /^(?:\w+:\/\/)?(?:([\w.-]+)|\[([\da-f:.]+)\])(?::(\d{1,5}))?$/i.exec(text) ?? []
  const [host, port] = [name ?? ipv6, Number(digits ?? 9092)]
  if (host !== undefined && port >= 1 && port <= 65_535) return { host, port }
  throw new StreamBusError('USAGE', `"${text}" is not an address`, { remedy: 'Use HOST:PORT, such as kafka-1:9092.' })
}

const keyOf = (address: HostAndPort, channel: string): string => `${addressText(address)} ${channel}`

export class KafkaCluster {
  readonly name: string
  clusterId = ''
  controllerId = -1
  brokers: ReadonlyMap<number, HostAndPort> = new Map()
  topics: ReadonlyMap<string, TopicView> = new Map()
  /** The brokers to ask for metadata, starting with the one that responded last. */
  private informants: HostAndPort[]
  private readonly bootstrap: readonly HostAndPort[]
  private readonly access: Access
  private readonly connections = new Map<string, KafkaConnection>()
  private refreshing: Promise<void> | undefined
  private isClosed = false

  /** If `clusterId` is given, brokers of other clusters are skipped. */
  constructor(bootstrap: readonly HostAndPort[], access: Access, clusterId = '') {
    this.name = access.name
    this.bootstrap = bootstrap
    this.informants = [...bootstrap]
    this.access = access
    this.clusterId = clusterId
  }

  get bootstrapServers(): string {
    return Array.from(this.brokers.values(), addressText).join()
  }

  /** Returns the newest version that the broker of the last refresh supports, or -1 before the first refresh. */
  newestVersionOf(name: ApiName): number {
    return this.connections.get(keyOf(this.informants[0]!, 'control'))?.newestVersionOf(name) ?? -1
  }

  /** Reads brokers and topics from any broker that answers. */
  refresh(): Promise<void> {
    this.refreshing ??= this.askAround().finally(() => (this.refreshing = undefined))
    return this.refreshing
  }

  /** Refreshes from another broker. Use it after a failure, because the current one may be cut off from the others. */
  refreshElsewhere(): Promise<void> {
    if (this.refreshing === undefined) this.informants.push(this.informants.shift()!)
    return this.refresh()
  }

  /** Retries `work` across leader changes. */
  withRetries<Result>(work: () => Promise<Result>): Promise<Result> {
    return withRetries(work, () => this.refreshElsewhere())
  }

  private async askAround(): Promise<void> {
    const errors: StreamBusError[] = []
    for (const address of this.informants) {
      try {
        const request = { topics: null, allowAutoTopicCreation: false }
        return this.take(address, await this.askAt(address, 'Metadata', request, 'control'))
      } catch (error) {
        errors.push(expected(error))
      }
    }
    throw errors.find(({ retriable }) => !retriable) ?? errors[0]!
  }

  private take(informant: HostAndPort, { clusterId, controllerId, brokers, topics }: kafka.MetadataResponse): void {
    const peer = `${this.name} at ${addressText(informant)}`
    if (this.clusterId !== '' && clusterId !== this.clusterId) {
      throw failure(`${peer} has the cluster id ${clusterId}; expected ${this.clusterId}`, 'Check the address.')
    }
    if (brokers.length === 0) throw retriableFailure(`${peer} knows no brokers yet`)
    this.clusterId = clusterId ?? ''
    this.controllerId = controllerId
    this.brokers = new Map(brokers.map(({ nodeId, host, port }) => [nodeId, addressOf(addressText({ host, port }))]))
    const views = topics.map(({ name, topicId, isInternal, partitions }) => ({
      name: name ?? '',
      topicId,
      isInternal,
      partitions: partitions.sort((one, other) => one.partitionIndex - other.partitionIndex),
    }))
    this.topics = new Map(views.map((view) => [view.name, view]))
    const at = this.informants.indexOf(informant)
    const inTurn = [...this.informants.slice(at), ...this.informants.slice(0, at), ...this.brokers.values()]
    const wanted = new Set([...this.bootstrap, ...this.brokers.values()].map(addressText))
    this.informants = inTurn.filter((address) => wanted.delete(addressText(address)))
  }

  /** Throws if the partition has no leader now. */
  leaderOf({ topic, partition }: Place): { readonly leaderId: number; readonly leaderEpoch: number } {
    const view = this.topics.get(topic)?.partitions[partition]
    if (view === undefined) throw retriableFailure(`${this.name} doesn't know the partition`)
    if (!this.brokers.has(view.leaderId)) throw retriableFailure(`${this.name} has no leader for the partition`)
    return view
  }

  /** Requests on one `channel` share a connection, and wait for each other. */
  async ask<Name extends ApiName>(
    brokerId: number,
    name: Name,
    fields: RequestOf<Name>,
    channel = 'control',
  ): Promise<ResponseOf<Name>> {
    const address = this.brokers.get(brokerId)
    if (address === undefined) throw retriableFailure(`broker ${brokerId} of ${this.name} is away`)
    return this.askAt(address, name, fields, channel)
  }

  askAny<Name extends ApiName>(name: Name, fields: RequestOf<Name>): Promise<ResponseOf<Name>> {
    return this.askAt(this.informants[0]!, name, fields, 'control')
  }

  private async askAt<Name extends ApiName>(
    address: HostAndPort,
    name: Name,
    fields: RequestOf<Name>,
    channel: string,
  ) {
    if (this.isClosed) throw failure(`the connections to ${this.name} were closed`, '')
    const key = keyOf(address, channel)
    let connection = this.connections.get(key)
    if (connection?.isUsable !== true) {
      connection?.retire()
      connection = new KafkaConnection(address, this.access)
      this.connections.set(key, connection)
    }
    await connection.ready
    return connection.ask(name, fields)
  }

  close(): void {
    this.isClosed = true
    for (const connection of this.connections.values()) connection.close()
  }
}
