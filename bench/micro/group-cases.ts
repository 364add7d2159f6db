/**
 * What the coordinator of consumer groups does most: commits and heartbeats; and what takes it longest: a new target
 * for 1,000 members and 10,000 partitions.
 * Runs on: the process that measures.
 */
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { Grant } from '#core/coordinators/common/grant.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { encodeRequest, FakeTopics, type GroupApi, joinOf, type RequestOf } from '../support/group-requests.js'
import type { MicroCase } from './micro-case.js'

const requestCount = 20_000
const requestsPerTurn = 50
const memberCount = 1000
const partitionCount = 10_000
const nowMs = 1_700_000_000_000

class Bench {
  readonly topics = new FakeTopics()
  readonly topicId = this.topics.set('orders', partitionCount)
  readonly coordinator = new GroupCoordinator(this.topics, new SharedBudget(1 << 30), brokerConfigOf())
  private sent = 0

  constructor() {
    this.coordinator.finishLoading(nowMs, 0)
  }

  send(name: GroupApi, body: Uint8Array): void {
    const request = {
      callId: ++this.sent,
      api: Api[name],
      body,
      principal: 'p',
      address: '',
      owner: 1,
      readable: Grant.all,
    }
    this.coordinator.step(request, nowMs, 0)
    if (this.sent % requestsPerTurn === 0) this.coordinator.takeEffects()
  }

  ask<Name extends GroupApi>(name: Name, request: RequestOf<Name>): void {
    this.send(name, encodeRequest(name, request))
  }

  settle(): void {
    while (this.coordinator.nextDeadlineMs <= 0) this.coordinator.tick(nowMs, 0, nowMs)
    this.coordinator.takeEffects()
  }
}

function repeated(bench: Bench, name: GroupApi, body: Uint8Array): () => void {
  return () => {
    for (let left = requestCount; left > 0; left--) bench.send(name, body)
  }
}

export function groupCases(): MicroCase[] {
  const one = new Bench()
  const identity = { group: 'shop', memberId: 'a', memberEpoch: 0 }
  one.ask('JoinGroup', joinOf({ memberId: 'a' }))
  one.settle()
  const offsets = [{ topicId: one.topicId, partition: 7, offset: 1, leaderEpoch: 0, metadata: '' }]
  const reset = { group: 'service', memberId: '', memberEpoch: 0, offsets }
  return [
    {
      name: 'a group commits an offset',
      count: requestCount,
      run: repeated(one, 'CommitOffsets', encodeRequest('CommitOffsets', reset)),
    },
    {
      name: 'a group takes a heartbeat',
      count: requestCount,
      run: repeated(one, 'GroupHeartbeat', encodeRequest('GroupHeartbeat', { ...identity, idleMs: 0 })),
    },
    {
      name: `${memberCount} members join and get ${partitionCount} partitions`,
      count: 1,
      run: () => {
        const bench = new Bench()
        for (let member = 0; member < memberCount; member++) bench.ask('JoinGroup', joinOf({ memberId: `m${member}` }))
        bench.settle()
      },
    },
  ]
}
