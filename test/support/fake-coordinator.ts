/**
 * The coordinator of groups for the broker in memory: the real state machine, with topics of the fake, no log, and a
 * clock that tests set forward.
 * Runs on: the test process. Touches: a timer.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { MachineEvent, MachineReply, TopicView } from '#core/coordinators/common/machine.js'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import type { PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { Grant } from '#core/coordinators/common/grant.js'

const tickMs = 5

export interface FakeTopicFacts {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: readonly unknown[]
}

export class FakeCoordinator {
  readonly machine: GroupCoordinator
  private readonly timer: ReturnType<typeof setInterval>
  private readonly waiting = new Map<number, (reply: MachineReply) => void>()
  private readonly notify: (event: MachineEvent) => void
  private nextCallId = 1
  private passedMs = 0

  constructor(topics: () => Iterable<FakeTopicFacts>, notify: (event: MachineEvent) => void) {
    const images = () => Array.from(topics(), imageOf)
    const view: TopicView = {
      get topics() {
        return images()
      },
      topicByName: (name) => images().find((topic) => topic.name === name),
      topicById: (topicId) => images().find((topic) => topic.topicId === topicId),
    }
    this.machine = new GroupCoordinator(view, new SharedBudget(64 << 20), brokerConfigOf())
    this.machine.finishLoading(Date.now(), this.steadyMs)
    this.notify = notify
    this.timer = setInterval(() => this.tick(), tickMs)
  }

  private get steadyMs(): number {
    return performance.now() + this.passedMs
  }

  /** Sessions and leases run out as if so much time had passed. */
  pass(durationMs: number): void {
    this.passedMs += durationMs
    this.tick()
  }

  ask(api: number, body: Uint8Array, owner: number, answer: (reply: MachineReply) => void): void {
    const callId = this.nextCallId++
    this.waiting.set(callId, answer)
    const request = { callId, api, body, principal: 'p', address: '127.0.0.1', owner, readable: Grant.all }
    this.machine.step(request, Date.now(), this.steadyMs)
    this.tellAll()
  }

  topicsChanged(): void {
    this.machine.topicsChanged(Date.now(), this.steadyMs)
    this.tellAll()
  }

  private tick(): void {
    if (this.machine.nextDeadlineMs <= this.steadyMs) this.machine.tick(Date.now(), this.steadyMs, Date.now())
    this.tellAll()
  }

  private tellAll(): void {
    const { replies, events } = this.machine.takeEffects()
    for (const reply of replies) {
      const answer = this.waiting.get(reply.callId)
      this.waiting.delete(reply.callId)
      answer?.(reply)
    }
    for (const event of events) this.notify(event)
  }

  stop(): void {
    clearInterval(this.timer)
  }
}

function imageOf({ name, topicId, partitions }: FakeTopicFacts): TopicImage {
  return { name, topicId, configs: {}, partitions: partitions.map((_, partition) => ({ partition }) as PartitionImage) }
}
