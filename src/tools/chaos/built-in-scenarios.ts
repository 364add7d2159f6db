/**
 * The scenarios that come with StreamBus.
 * Runs on: the command line. Touches: nothing.
 */
import type { FaultKind } from '#core/base/chaos/fault-table.js'
import { type Scenario, scenarioDefaults, type Step, type Target } from './scenario.js'

function step(kind: FaultKind, on: Target, amountMs = 0): Step {
  return { kind, on, amountMs, durationMs: kind === 'kill' ? 0 : 4000 }
}

function scenario(name: string, description: string, steps: Step[], changes: Partial<Scenario> = {}): Scenario {
  return { ...scenarioDefaults, name, description, steps, ...changes }
}

/** With one partition, the follower leads none of the load's partitions. */
const unnoticed = { partitions: 1, longestWaitMs: 1000 }

// biome-ignore format: a table
export const builtInScenarios: readonly Scenario[] = [
  scenario('kill-leader', 'The leader is killed.', [step('kill', 'leader')]),
  scenario('kill-metadata-leader', 'The broker that leads the metadata is killed.', [step('kill', 'metadata-leader')]),
  scenario('freeze-leader', 'The leader freezes, and wakes up after it was replaced.', [step('freeze', 'leader')]),
  scenario('freeze-follower', 'A follower freezes. Writes go on without it.', [step('freeze', 'follower')], unnoticed),
  scenario('cut-off-leader', 'The leader reaches its clients, but no other broker.', [step('cut-off', 'leader')]),
  scenario('one-way-cut', 'The leader can only send, and later only receive.',
    [step('cut-incoming', 'leader'), step('cut-outgoing', 'leader')]),
  scenario('broken-link', 'The link between the leader and one follower breaks.',
    [{ ...step('cut-off', 'leader'), peer: 'follower' }]),
  scenario('slow-network', "The leader's traffic takes 40 ms longer each way.", [step('delay', 'leader', 40)]),
  scenario('slow-disk', "The leader's disk takes 50 ms longer for each write.", [step('slow-disk', 'leader', 50)]),
  scenario('hanging-disk', "The leader's disk stops answering.", [step('hanging-disk', 'leader')]),
  scenario('full-disk', "The leader's disk runs low, and later fills up.",
    [step('low-disk', 'leader'), step('full-disk', 'leader')]),
  scenario('failing-disk', "The leader's disk fails every write.", [step('failing-disk', 'leader')]),
  scenario('clock-jump', "The leader's clock jumps 20 minutes ahead, then back.",
    [step('clock-jump', 'leader', 1_200_000), step('clock-jump', 'leader', -1_200_000)], { longestWaitMs: 1000 }),
  scenario('bad-day', 'Five different faults hit the leader, one at a time.', [
    step('kill', 'leader'), step('delay', 'leader', 40), step('freeze', 'leader'), step('cut-off', 'leader'),
    step('failing-disk', 'leader'),
  ]),
  scenario('lose-majority', 'A majority freezes. Needs --allow-outage.',
    [step('freeze', 'majority')], { longestWaitMs: 8000 }),
  scenario('kill-all', 'All brokers are killed at once. Needs --allow-outage.',
    [step('kill', 'all')], { longestWaitMs: 60_000 }),
]
