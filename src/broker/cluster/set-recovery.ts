/**
 * Serves `cluster recover-set`: lists the offsets at risk, and carries out the recoveries that an operator confirmed.
 * Runs on: main. Touches: the metadata, the peers.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterState } from '#core/cluster/placement/cluster-state.js'
import { isCount, listOf } from '#core/base/text/json-shape.js'
import type { RecoveryList, RecoveryRisk } from '#core/cluster/status/management.js'
import { maxSteps } from '#core/cluster/placement/placement-commands.js'
import { planRecoveries, type Recovery } from '#core/cluster/planner/plan-recovery.js'
import { partitionsText } from '#core/cluster/status/partition-counts.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ControlOptions } from './control-options.js'

const subject = 'ends'
const endsAtOnce = 256
const patienceMs = 10_000
const pollMs = 50

export class SetRecovery {
  private readonly options: ControlOptions
  private readonly state: () => ClusterState

  constructor(options: ControlOptions, state: () => ClusterState) {
    this.options = options
    this.state = state
    options.peers.handle(subject, (ids) => (listOf(isCount)(ids) ? this.ownEnds(ids as number[]) : []))
  }

  async preview(): Promise<RecoveryList> {
    this.requireMetadata()
    const recoveries: RecoveryRisk[] = []
    for (const recovery of planRecoveries(this.state())) recoveries.push(await this.riskOf(recovery))
    return { recoveries }
  }

  /** `keys` come from the preview. Returns the keys of the recoveries that were carried out. */
  async run(keys: readonly string[]): Promise<{ recovered: string[] }> {
    this.requireMetadata()
    const confirmed = new Set(keys)
    const openIn = (state: ClusterState) => planRecoveries(state).filter(({ key }) => confirmed.has(key))
    if (openIn(this.state()).length < confirmed.size) {
      throw new StreamBusError(
        'INVALID_REQUEST',
        'the cluster has changed, and nothing was done. Run the command again',
      )
    }
    const recovered = new Set<string>()
    const untilMs = performance.now() + patienceMs
    for (let state = this.state(); openIn(state).length > 0; state = this.state()) {
      if (performance.now() > untilMs) {
        throw new StreamBusError(
          'REQUEST_TIMED_OUT',
          `${openIn(state).length} of ${confirmed.size} recoveries are not done. Run the command again`,
        )
      }
      const done = await this.propose(state, openIn(state))
      for (const { key, places } of done) {
        if (!recovered.has(key))
          this.options.log.warn(`cluster: recover-set gave up copies of ${partitionsText(places)}`)
        recovered.add(key)
      }
      if (done.length === 0) await delay(pollMs)
    }
    return { recovered: [...recovered] }
  }

  /** Returns the recoveries that made progress. */
  private async propose(
    { cluster: { placementVersion } }: ClusterState,
    open: readonly Recovery[],
  ): Promise<Recovery[]> {
    const steps = open.flatMap((recovery) => recovery.steps).slice(0, maxSteps)
    if (steps.length === 0) return []
    try {
      await this.options.propose({ type: 'changePlacement', version: 1, placementVersion, steps })
      return open.filter((recovery) => steps.includes(recovery.steps[0]!))
    } catch (error) {
      const wasOvertaken = this.state().cluster.placementVersion !== placementVersion
      if (wasOvertaken && StreamBusError.is(error) && error.name === 'INVALID_REQUEST') return []
      throw error
    }
  }

  /** A broker that is cut off sees no majority in any set, even if the cluster is healthy. */
  private requireMetadata(): void {
    if (this.options.metadataLeader() >= 0) return
    throw new StreamBusError(
      'INVALID_REQUEST',
      'the metadata has no leader. Start more brokers, or ask another one. If most disks are gone for good, see: ' +
        'streambus cluster recover-metadata --help',
    )
  }

  private async riskOf({ key, setId, survivor, places }: Recovery): Promise<RecoveryRisk> {
    const ends = await this.endsAt(
      survivor,
      places.map(({ partition }) => partition.partitionId),
    )
    const partitions = places.map(({ topic, partition: { partition } }, at) => ({
      topic: topic.name,
      partition,
      atRiskFrom: isCount(ends[at]) ? (ends[at] as number) : null,
    }))
    return { key, setId: setId ?? null, survivor, partitions }
  }

  /** The list ends early if the broker doesn't answer. */
  private async endsAt(brokerId: number, ids: readonly number[]): Promise<unknown[]> {
    if (brokerId < 0) return ids.map(() => 0)
    const { peers, config } = this.options
    const ends: unknown[] = []
    while (ends.length < ids.length) {
      const some = ids.slice(ends.length, ends.length + endsAtOnce)
      const asked = brokerId === config.brokerId ? this.ownEnds(some) : peers.ask(brokerId, subject, some, patienceMs)
      const answer = await asked.catch(() => undefined)
      if (!Array.isArray(answer) || answer.length !== some.length) break
      ends.push(...answer)
    }
    return ends
  }

  private ownEnds(ids: readonly number[]): Promise<(number | null)[]> {
    return Promise.all(ids.slice(0, endsAtOnce).map((id) => this.options.endOf(id).catch(() => null)))
  }
}
