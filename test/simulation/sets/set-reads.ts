/**
 * Stands in for a broker's read thread: it runs the real reads for copies that catch up, some turns late.
 * Runs on: the test process.
 */
import { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'
import type { ReadPull } from '#core/threads/mailbox/pull-messages.js'
import { readPull } from '#workers/read/read-pull.js'
import { SegmentReader } from '#workers/read/segment-reader.js'
import type { BackgroundPort } from '#workers/shard/sets/cold-pulls.js'
import type { InlineBroker } from '../../../bench/support/inline-shard.js'
import type { MemoryDisk } from '../../../bench/support/memory-disk.js'
import type { Random } from '../../../bench/support/random.js'

export class SetReads {
  private readonly reader: SegmentReader
  private readonly random: Random
  private readonly budget = new BackgroundBudget(() => 0)
  private readonly requests: ReadPull[] = []

  constructor(disk: MemoryDisk, random: Random) {
    this.reader = new SegmentReader(disk)
    this.random = random
    // The real durations of commits must not change a history.
    this.budget.shrink = () => undefined
  }

  portOf(shard: number): BackgroundPort {
    return { budget: this.budget, readPull: (request) => this.requests.push({ kind: 'readPull', shard, ...request }) }
  }

  turn({ shards }: InlineBroker, nowMs: number): void {
    this.reader.tidy(nowMs)
    if (this.requests.length === 0 || this.random.chance(0.3)) return
    for (const request of this.requests.splice(0)) {
      shards[request.shard]!.shard.sets!.coldPulls!.finish(readPull(this.reader, request))
    }
  }
}
