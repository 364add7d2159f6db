/**
 * This thread's copy of the metadata and of who leads, and its way to change the metadata through main.
 * Runs on: Kafka worker. Touches: the port to main.
 */
import { randomBytes } from 'node:crypto'
import { type Uuid, uuidFromRandom } from '#core/base/bytes/uuid.js'
import type { KafkaAddresses } from '#core/cluster/reports/broker-report.js'
import type { Leaders, SetLeader } from '#core/cluster/reports/leaders.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicAccess } from '#core/frontend/cluster-access.js'
import type {
  ClusterView,
  FromKafka,
  KafkaPorts,
  KafkaWorkerCall,
  KafkaSettings,
  ToKafka,
} from '#core/frontend/workers/kafka-messages.js'
import { decodeChanges } from '#core/cluster/metadata/metadata-change.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { SendToCoordinator } from '#core/frontend/transactions/transaction-proxy.js'
import type { KafkaCaller, KafkaNode } from '../../kafka/api.js'

type News = Extract<ToKafka, { kind: 'changes' | 'image' | 'view' | 'answer' | 'refusal' }>

const noLeader: SetLeader = { brokerId: -1, term: 0, inSync: [] }
/** Questions outlive their connections, so a client that keeps reconnecting could pile them up. */
const maxQuestions = 10_000

export class ClusterMirror implements TopicAccess {
  readonly brokerId: number
  readonly leaders: Leaders | undefined
  /** This broker's listeners: the ports that are open, and where clients are sent. */
  ports: KafkaPorts = { internal: -1, external: -1 }
  own: KafkaAddresses | undefined
  private readonly send: (message: FromKafka) => void
  private readonly asked = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>()
  private readonly listeners: (() => void)[] = []
  private current: MetadataImage
  private view: ClusterView
  private nextId = 0

  constructor({ config, image, view }: KafkaSettings, send: (message: FromKafka) => void) {
    this.brokerId = config.brokerId
    this.send = send
    this.current = MetadataImage.parse(new Uint8Array(image))
    this.view = view ?? { brokers: [], sets: [] }
    const minority = () => this.view.minority
    this.leaders = view && {
      get minority() {
        return minority()
      },
      of: (setId) => this.view.sets[setId] ?? noLeader,
      isUp: (id) => this.view.brokers.some(({ brokerId, isUp }) => brokerId === id && isUp),
      onChange: (listener) => void this.listeners.push(listener),
    }
  }

  image(): MetadataImage {
    return this.current
  }

  advertise(addresses: KafkaAddresses, ports: KafkaPorts): void {
    this.ports = ports
    this.own = addresses
  }

  get refusesClients(): boolean {
    return this.view.refusesClients === true
  }

  /** Undefined: the broker is down, or lacks the caller's listener. One that is cut off can't tell who is down. */
  nodeOf(nodeId: number, caller: KafkaCaller): KafkaNode | undefined {
    const mayBeUp = nodeId === this.brokerId || this.leaders?.isUp(nodeId) || this.view.minority?.mayOthersWork
    return mayBeUp ? this.listedNodeOf(nodeId, caller) : undefined
  }

  private listedNodeOf(nodeId: number, { listener }: KafkaCaller): KafkaNode | undefined {
    const other = this.view.brokers.find(({ brokerId }) => brokerId === nodeId)
    const address = (nodeId === this.brokerId ? this.own : other?.kafka)?.[listener]
    if (address === undefined) return undefined
    return { nodeId, host: address.host, port: address.port, rack: this.current.brokerById(nodeId)?.rack || null }
  }

  nodesFor(caller: KafkaCaller): KafkaNode[] {
    return this.current.brokers.flatMap(({ brokerId }) => this.nodeOf(brokerId, caller) ?? [])
  }

  /** Also those that are briefly away. */
  listedNodesFor(caller: KafkaCaller): KafkaNode[] {
    return this.current.brokers.flatMap(({ brokerId }) => this.listedNodeOf(brokerId, caller) ?? [])
  }

  newTopicId(): Uuid {
    return uuidFromRandom(randomBytes(16))
  }

  change(command: MetadataCommand): Promise<CommandValue> {
    return this.ask(command)
  }

  nextProducerId(): Promise<number> {
    return this.ask('producerId')
  }

  describeQuorum(): Promise<QuorumProgress> {
    return this.ask('quorum')
  }

  readonly coordinate: SendToCoordinator = ({ principal }, partitionId, api, body) =>
    this.ask({ type: 'coordinate', principal: principal.name, partitionId, api, body })

  receive(news: News): void {
    if (news.kind === 'changes') for (const change of decodeChanges(news.changes)) this.current.apply(change)
    else if (news.kind === 'image') this.current = MetadataImage.parse(new Uint8Array(news.image))
    else if (news.kind === 'view') {
      this.view = news.view
      for (const listener of this.listeners) queueMicrotask(listener)
    } else {
      const asked = this.asked.get(news.id)
      this.asked.delete(news.id)
      if (news.kind === 'answer') asked?.resolve(news.value)
      else asked?.reject(StreamBusError.fromCode(news.code, news.message))
    }
  }

  private ask<Answer>(question: KafkaWorkerCall): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (this.asked.size >= maxQuestions) {
        throw new StreamBusError(
          'THROTTLING_QUOTA_EXCEEDED',
          `${maxQuestions} requests are waiting for the main thread`,
        )
      }
      const id = this.nextId++
      this.asked.set(id, { resolve, reject })
      this.send({ kind: 'question', id, question })
    })
  }
}
