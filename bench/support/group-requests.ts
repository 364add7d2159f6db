/**
 * Topics and encoded requests for a group coordinator that runs without a broker.
 * Runs on: a test or a benchmark. Touches: nothing.
 */
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { TopicView } from '#core/coordinators/common/machine.js'
import { codecs, type JoinGroupRequest } from '#core/wire/protocol/codecs.generated.js'

export type GroupApi =
  | 'JoinGroup'
  | 'SyncGroup'
  | 'GroupHeartbeat'
  | 'LeaveGroup'
  | 'CommitOffsets'
  | 'AdvanceOffsets'
  | 'RewindOffsets'
  | 'FetchOffsets'
  | 'DeleteOffsets'
  | 'DescribeGroup'
  | 'ListGroups'
  | 'DeleteGroup'

export type RequestOf<Name extends GroupApi> = ReturnType<(typeof codecs)[Name]['request']['read']>

export const uuidOf = (number: number): Uuid => number.toString(16).padStart(32, '0')

/** Topics that tests create, grow and delete. */
export class FakeTopics implements TopicView {
  private readonly byName = new Map<string, TopicImage>()
  private readonly byId = new Map<Uuid, TopicImage>()
  private lastId = 0

  get topics(): readonly TopicImage[] {
    return [...this.byName.values()]
  }

  topicByName(name: string): TopicImage | undefined {
    return this.byName.get(name)
  }

  topicById(topicId: Uuid): TopicImage | undefined {
    return this.byId.get(topicId)
  }

  /** Creates the topic, or gives it more partitions. Returns its id. */
  set(name: string, partitionCount: number, configs: TopicImage['configs'] = {}): Uuid {
    const topicId = this.byName.get(name)?.topicId ?? uuidOf(++this.lastId)
    const partitions = Array.from({ length: partitionCount }, (_, partition) => ({ partition }) as PartitionImage)
    const image = { topicId, name, configs, partitions }
    this.byName.set(name, image)
    this.byId.set(topicId, image)
    return topicId
  }

  delete(name: string): void {
    this.byId.delete(this.byName.get(name)?.topicId ?? '')
    this.byName.delete(name)
  }
}

export function encodeRequest<Name extends GroupApi>(name: Name, request: RequestOf<Name>): Uint8Array {
  const writer = new ByteWriter()
  const write = codecs[name].request.write as (writer: ByteWriter, value: unknown) => void
  write(writer, request)
  return writer.copy()
}

export const joinOf = (join: Partial<JoinGroupRequest>): JoinGroupRequest => ({
  group: 'shop',
  memberId: 'a',
  instanceId: '',
  topics: ['orders'],
  pattern: '',
  assignor: 'uniform',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 60_000,
  leaseMs: 300_000,
  clientName: 'test',
  labels: [],
  ...join,
})
