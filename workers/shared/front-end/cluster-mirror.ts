/**
 * This thread's copy of the metadata and of who leads, and its way to change the metadata through main.
 * Runs on: front-end workers. Touches: the port to main.
 */
import type { AuditEntry } from '#core/frontend/auth/audit.js'
import { randomBytes } from 'node:crypto'
import { type Uuid, uuidFromRandom } from '#core/base/bytes/uuid.js'
import type { Leaders, SetLeader } from '#core/cluster/reports/leaders.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicAccess } from '#core/frontend/cluster-access.js'
import type { ClusterView, FrontEndSettings, MainCall, ToFrontEnd } from '#core/frontend/workers/front-end-messages.js'
import { decodeChanges } from '#core/cluster/metadata/metadata-change.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import type { SendToCoordinator } from '#core/frontend/transactions/transaction-proxy.js'
import type { MainPort } from './main-port.js'
import type { BaseOperationContext } from '#core/frontend/front-end-services.js'

type ClusterMessage = Extract<ToFrontEnd, { kind: 'changes' | 'image' | 'view' | 'answer' | 'refusal' }>

const noLeader: SetLeader = { brokerId: -1, term: 0, inSync: [] }
/** Questions outlive their connections, so a client that keeps reconnecting could pile them up. */
const maxQuestions = 10_000

export class ClusterMirror<View extends ClusterView = ClusterView> implements TopicAccess {
  readonly brokerId: number
  readonly leaders: Leaders | undefined
  /** Undefined on a standalone broker. */
  protected view: View | undefined
  private readonly main: MainPort
  private readonly asked = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>()
  private readonly listeners: (() => void)[] = []
  private current: MetadataImage
  private nextId = 0

  constructor({ config, image, view }: FrontEndSettings<View>, main: MainPort) {
    this.brokerId = config.brokerId
    this.main = main
    this.current = MetadataImage.parse(new Uint8Array(image))
    this.view = view
    const latest = () => this.view!
    this.leaders = view && {
      get minority() {
        return latest().minority
      },
      get isAccessStale() {
        return latest().isAccessStale
      },
      of: (setId) => this.view!.sets[setId] ?? noLeader,
      isUp: (id) => this.view!.brokers.some(({ brokerId, isUp }) => brokerId === id && isUp),
      onChange: (listener) => void this.listeners.push(listener),
    }
  }

  image(): MetadataImage {
    return this.current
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

  readonly checkSchemas: BaseOperationContext['checkSchemas'] = ({ tag }, check) =>
    this.ask({ type: 'checkSchemas', payer: tag, check })

  readonly coordinate: SendToCoordinator = ({ principal }, partitionId, api, body) =>
    this.ask({ type: 'coordinate', principal: principal.name, partitionId, api, body })

  receive(message: ClusterMessage): void {
    if (message.kind === 'changes') for (const change of decodeChanges(message.changes)) this.current.apply(change)
    else if (message.kind === 'image') this.current = MetadataImage.parse(new Uint8Array(message.image))
    else if (message.kind === 'view') {
      // The proxy builds every view with the function that built the first.
      this.view = message.view as View
      for (const listener of this.listeners) queueMicrotask(listener)
    } else {
      const asked = this.asked.get(message.id)
      this.asked.delete(message.id)
      if (message.kind === 'answer') asked?.resolve(message.value)
      else asked?.reject(withReason(StreamBusError.fromCode(message.code, message.message), message))
    }
  }

  /** If too many calls wait for main, the change that follows is refused for the same reason, or goes ahead late. */
  storeAudit(entry: AuditEntry): Promise<void> {
    return this.ask<void>({ type: 'audit', entry }).catch(() => this.main.send({ kind: 'audit-topic', entry }))
  }

  private ask<Answer>(question: MainCall): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (this.asked.size >= maxQuestions) {
        throw new StreamBusError(
          'THROTTLING_QUOTA_EXCEEDED',
          `${maxQuestions} requests are waiting for the main thread`,
        )
      }
      const id = this.nextId++
      this.asked.set(id, { resolve, reject })
      this.main.send({ kind: 'question', id, question })
    })
  }
}
