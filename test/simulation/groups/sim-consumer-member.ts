/**
 * A Kafka consumer with KIP-848. It sends only what has changed, except after an error, and takes a while to act on a
 * new assignment.
 * Runs on: the process that simulates. Touches: the timeline.
 */
import type { Answered } from '#core/coordinators/common/kafka-messages.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { consumerHeartbeatOf } from '../../support/group-fixture.js'
import { SimKafkaMember } from './sim-kafka-member.js'

type Answer = Answered<'consumerHeartbeat'>

const partitionsOf = ({ assigned }: Answer): GroupPartition[] =>
  (assigned ?? []).flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition })))

export class SimConsumerMember extends SimKafkaMember {
  override memberId = `k${this.number}`
  private lastAssignment = ''
  private pending: GroupPartition[] | undefined
  private mustSendAll = true

  get isStable(): boolean {
    return this.epoch > 0 && this.pending === undefined
  }

  protected step(): void {
    const { name, epoch: memberEpoch, mustSendAll, pending } = this
    const acts = pending !== undefined && (mustSendAll || this.world.random.chance(0.7))
    if (acts) {
      this.holdOnly(pending)
      this.pending = undefined
    }
    const held = Array.from(this.held.values(), ({ topicId, partition }) => ({ topicId, partitions: [partition] }))
    const rest = mustSendAll ? { topics: this.settings.topics, rebalanceTimeoutMs: 20_000 } : {}
    const heartbeat = consumerHeartbeatOf({ ...name, memberEpoch, owned: acts || mustSendAll ? held : null, ...rest })
    this.ask('consumerHeartbeat', heartbeat, {
      sent: (answer) => this.announce(partitionsOf(answer), name.memberId),
      done: (answer) => this.take(answer),
    })
  }

  private take(answer: Answer): void {
    this.epoch = answer.memberEpoch
    this.mustSendAll = false
    const assignment = JSON.stringify(answer.assigned)
    if (answer.assigned !== null && assignment !== this.lastAssignment) {
      this.lastAssignment = assignment
      this.pending = partitionsOf(answer)
    }
    this.dueMs = this.world.timeline.nowMs + (this.pending === undefined ? answer.heartbeatMs : 250)
  }

  protected failed(error: ErrorName): void {
    this.mustSendAll = true
    if (error !== 'UNKNOWN_MEMBER_ID') return
    this.epoch = 0
    this.held.clear()
    this.pending = undefined
    this.lastAssignment = ''
  }

  protected sendLeave(): void {
    this.ask('consumerHeartbeat', consumerHeartbeatOf({ ...this.name, memberEpoch: this.name.instanceId ? -2 : -1 }))
  }
}
