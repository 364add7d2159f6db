/**
 * Three simulated brokers for tests that bring about one order of events.
 * Runs on: the test process. The judge of the simulation checks every step.
 */
import { expect } from 'chai'
import type { PartitionMove, SetImage } from '#core/cluster/placement/cluster-image.js'
import type { Answer, FetchAnswer } from '../../../bench/support/inline-shard.js'
import type { SetBroker } from '../../simulation/sets/set-broker.js'
import { type RareMistake, withRareMistake } from '../../simulation/sets/set-canaries.js'
import { SetCluster } from '../../simulation/sets/set-cluster.js'
import { makeBatch } from '../../support/log-fixture.js'
import { Random } from '../../../bench/support/random.js'

export const forEver = Number.POSITIVE_INFINITY
export const journalBytes = 256 * 1024

export function batchOf(sequence: number, valueBytes = 20, id = 5): Uint8Array {
  return makeBatch({ baseOffset: 0, valueBytes, timestamp: 1_700_000_000_000, producer: { id, epoch: 0, sequence } })
}

/** Partition 0 is in set 0; partition 3 + N has one copy, on broker N. */
export class Three extends SetCluster {
  private fillCount = 0

  constructor() {
    super(new Random(1), 3, journalBytes)
    for (const broker of this.brokers) broker.maxShards = 1
    this.createTopic('orders', 4)
    this.createTopic('single', 4)
    this.becomeWell()
  }

  get leader(): SetBroker {
    return this.leadersOf(0)[0]!
  }

  get followers(): SetBroker[] {
    return this.brokers.filter((broker) => broker !== this.leader)
  }

  becomeWell(): void {
    this.heal()
    this.wait(1500)
    this.until(() => this.operator.complaint ?? this.judge.complaint(this.brokers))
  }

  get plan(): SetImage {
    return this.image.cluster!.sets[0]!
  }

  move(partitionId: number, to: PartitionMove['to']): void {
    this.operator.move(partitionId, to)
    expect(this.operator.complaint).to.equal(`partition ${partitionId} moves`)
    this.becomeWell()
    this.wait(300)
  }

  wait(durationMs: number): void {
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs;) this.step()
  }

  ask<Result>(request: (done: (result: Result) => void) => void): Result {
    let result: Result | undefined
    request((given) => (result = given))
    this.until(() => (result === undefined ? 'no answer' : undefined))
    return result!
  }

  produce(broker: SetBroker, batch: Uint8Array, partitionId = 0): Answer {
    return this.ask((done) => broker.run!.produce(partitionId, batch, done))
  }

  fetch(broker: SetBroker, offset: number): FetchAnswer {
    return this.ask((done) => broker.run!.fetch(0, offset, done))
  }

  /** Another producer writes twice what the journal holds. */
  fill(broker: SetBroker, partitionId: number): void {
    for (let count = 0; count < 26; count++) {
      expect(this.produce(broker, batchOf(this.fillCount++, 20_000, 6), partitionId).code).to.equal(0)
    }
  }

  /** Cuts leaders off until the broker wins: its clock is the fastest. */
  elect(broker: SetBroker): void {
    for (this.becomeWell(); this.leader !== broker; this.becomeWell()) {
      broker.speed = 4
      this.cutOff(this.leader, forEver)
      this.wait(1500)
      broker.speed = 1
    }
  }
}

/** The test passes, and fails with each of the mistakes. */
export function holds(name: string, mistakes: readonly RareMistake[], test: (three: Three) => void): void {
  it(name, () => {
    test(new Three())
    for (const mistake of mistakes) {
      const isFound = withRareMistake(mistake, () => {
        const three = new Three()
        try {
          test(three)
          return false
        } catch {
          return true
        }
      })
      expect(isFound, mistake).to.equal(true)
    }
  })
}
