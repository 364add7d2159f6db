/**
 * Carries out a client's command, with the further steps that forks need. Source and fork may have different leaders.
 * Runs on: main. Touches: the machines of one topic.
 *
 *   create: reserve an id at the target -> count it at the source -> create the target, if the id is still reserved
 *   remove: remove the fork -> uncount it -> a deleted source goes with its last fork, and so on up the chain
 *
 * A crash between steps can leave one count too many, but never too few. A deleted source drops such a count after
 * fencing its id at the target, so a creation that was only slow can't succeed afterwards.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type * as commands from '#core/coordinators/streams/stream-commands.js'
import type { CountedFork, ForkOrigin } from '#core/coordinators/streams/stream-state.js'

/** Sends a command to the leader of the key's partition. Calls for one key arrive in order. */
export type AskMachine = (key: string, command: commands.KeyCommand) => Promise<commands.StreamReply>

export class ForkSteps {
  private readonly ask: AskMachine

  constructor(ask: AskMachine) {
    this.ask = ask
  }

  async run(key: string, command: commands.StreamCommand, owner: number): Promise<commands.StreamOutcome> {
    const owned = command.kind === 'create' ? { ...command, owner } : command
    let outcome = await this.step(key, owned)
    if (outcome.kind === 'reserved' && owned.kind === 'create' && owned.fork !== undefined) {
      outcome = await this.createFork({ key, forkId: outcome.forkId }, owned, owned.fork)
    } else if (isKeptForForks(outcome)) await this.dropDeadForks(key).catch(leaveToSweep)
    if ('state' in outcome) return outcome
    const { kind } = outcome
    if (kind === 'missing' || kind === 'sourceMissing' || kind === 'sourceDeleted') return { kind }
    throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'the creation of the fork was interrupted')
  }

  /** Call this for a deleted stream. One existing fork is enough to keep it. */
  async dropDeadForks(key: string): Promise<void> {
    for (;;) {
      const oldest = await this.step(key, { kind: 'oldestFork' })
      if (oldest.kind !== 'fork' || !(await this.dropIfDead(key, oldest.fork))) return
    }
  }

  private async createFork(
    fork: CountedFork,
    create: commands.OwnedCreate,
    { key, firstOffset, position }: ForkOrigin,
  ): Promise<commands.MachineOutcome> {
    const source = await this.step(key, { kind: 'countFork', fork, firstOffset, position })
    if (source.kind !== 'done') return { kind: source.kind === 'deleted' ? 'sourceDeleted' : 'sourceMissing' }
    const { generation, source: above } = source.state
    const grant = { forkId: fork.forkId, generation, depth: (above?.depth ?? 0) + 1 }
    let outcome: commands.MachineOutcome | undefined
    try {
      outcome = await this.step(fork.key, { ...create, grant })
      return outcome
    } finally {
      if (outcome?.kind !== 'created') await this.dropIfDead(key, fork).catch(leaveToSweep)
    }
  }

  private async dropIfDead(sourceKey: string, { key, forkId }: CountedFork): Promise<boolean> {
    if ((await this.step(key, { kind: 'fenceFork', forkId })).kind !== 'missing') return false
    await this.step(sourceKey, { kind: 'uncountFork', forkId })
    return true
  }

  private async step(key: string, command: commands.KeyCommand): Promise<commands.MachineOutcome> {
    const { outcome, released } = await this.ask(key, command)
    if (released !== undefined) {
      await this.step(released.key, { kind: 'uncountFork', forkId: released.forkId }).catch(leaveToSweep)
    }
    return outcome
  }
}

function isKeptForForks(outcome: commands.MachineOutcome): boolean {
  return outcome.kind === 'done' && outcome.state.life === 'deleted'
}

/** The client's command has its result already, and a sweep finds the count that is left. */
function leaveToSweep(error: unknown): void {
  if (!StreamBusError.is(error)) throw error
}
