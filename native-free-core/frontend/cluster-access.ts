/**
 * What a front end needs of its broker.
 * Runs on: front-end threads. Touches: types only.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import type { ClusterManagement } from '#core/cluster/status/management.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import type {
  AlterBrokerConfigRequest,
  AlterBrokerConfigResponse,
  BrokerConfigEntry,
  InjectFaultRequest,
  InspectBrokerRequest,
} from '#core/wire/protocol/codecs.generated.js'

export interface ClusterAccess {
  readonly brokerId: number
  /** Undefined on a standalone broker. */
  readonly leaders?: Leaders | undefined
  readonly management?: ClusterManagement | undefined
  /** Serves ManageArchive. Undefined without `archiveUrl`. */
  readonly archive?: { manage(request: object): Promise<object> } | undefined
  /**
   * The metadata in force. A change usually updates the object in place, and a snapshot replaces it. So call this again
   * after an `await`, and compare `version` to detect a change.
   */
  image(): MetadataImage
  /** Changes metadata; resolves when every shard has applied it. Throws StreamBusError. */
  change(command: MetadataCommand): Promise<CommandValue>
  /** Resolves when this broker's shards have the image, which they get after main. Only on main. */
  whenShardsKnow?(): Promise<unknown>
  /** Only with `chaos: true`. */
  readonly faults?: { inject(request: InjectFaultRequest): void } | undefined
  newTopicId(): Uuid
  /** Never given out twice. */
  nextProducerId(): Promise<number>
  /** The document of ClusterStatus. */
  status(): Readonly<Record<string, unknown>>
  inspect?(request: InspectBrokerRequest): Promise<string>
  /** Describes all keys if `keys` is empty. Throws INVALID_CONFIG. */
  describeConfig(keys: readonly string[]): readonly BrokerConfigEntry[]
  /** `who` is for the log. If it throws INVALID_CONFIG, nothing has changed. */
  alterConfig(request: AlterBrokerConfigRequest, who: string): AlterBrokerConfigResponse
  /** Where clients reach this broker, before it is in the image. */
  address(): { readonly host: string; readonly port: number }
}

/** The part that a front end in a worker has too. */
export type TopicAccess = Pick<
  ClusterAccess,
  'brokerId' | 'leaders' | 'image' | 'change' | 'newTopicId' | 'nextProducerId'
>
