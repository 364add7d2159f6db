/**
 * Holds back the steps that create and release forks, from the beginning of a point's cut until the partition's own
 * cut. Each follows a step in another partition, so a point never has a fork that its source doesn't count.
 * Runs on: shard worker. Touches: nothing.
 */
import type { MachineCommand } from '#core/coordinators/streams/stream-commands.js'
import { maxHoldMs } from '#core/threads/mailbox/archive-messages.js'
import type { OpenCommit } from './open-commit.js'
import type { Partition } from './partition.js'

/** Returns false if the journal has no space for it yet. */
type Step = () => boolean

interface Hold {
  readonly epoch: number
  readonly untilMs: number
  readonly steps: Step[]
}

export class ForkHolds {
  private readonly shard: { readonly commit: Pick<OpenCommit, 'steadyMs'> }
  /** Oldest first. */
  private readonly holds = new Map<Partition, Hold>()
  private released: Step[] = []

  constructor(shard: { readonly commit: Pick<OpenCommit, 'steadyMs'> }) {
    this.shard = shard
  }

  begin(partition: Partition): void {
    this.end(partition)
    this.holds.set(partition, {
      epoch: partition.servingEpoch,
      untilMs: this.shard.commit.steadyMs + maxHoldMs,
      steps: [],
    })
  }

  /** Returns whether the hold has lasted. */
  end(partition: Partition): boolean {
    const hold = this.holds.get(partition)
    this.holds.delete(partition)
    this.released.push(...(hold?.steps ?? []))
    return hold?.epoch === partition.servingEpoch
  }

  /** Returns where the command has to wait, or undefined if it may run now. */
  queueFor(partition: Partition, command: MachineCommand): Step[] | undefined {
    const isOfFork = command.kind === 'uncountFork' || (command.kind === 'create' && command.grant !== undefined)
    return isOfFork ? this.holds.get(partition)?.steps : undefined
  }

  get nextDeadlineMs(): number {
    if (this.released.length > 0) return this.shard.commit.steadyMs + 1
    return this.holds.size === 0 ? Infinity : this.holds.values().next().value!.untilMs
  }

  /** Call it in each turn, before the commit. */
  step(): void {
    if (this.holds.size === 0 && this.released.length === 0) return
    for (const [partition, { untilMs }] of this.holds) if (untilMs <= this.shard.commit.steadyMs) this.end(partition)
    this.released = this.released.filter((step) => !step())
  }
}
