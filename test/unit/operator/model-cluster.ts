/**
 * A model of Kubernetes and the brokers, for `nextStep`. It fails on any action that could cost records or a majority.
 * Runs on: the test process.
 */
import { ok } from 'node:assert'
import { idsBelow } from '#src/operator/cluster/addresses.js'
import { nextStep } from '#src/operator/cluster/next-step.js'
import type { Action, ClaimFacts, Observation, PodFacts } from '#src/operator/cluster/observation.js'
import type { Cluster, ClusterSpec } from '#src/operator/resources.js'
import { clusterWithout } from '../../support/cluster-documents.js'

export function clusterWith(
  spec: Partial<ClusterSpec> = {},
  status: Cluster['status'] = { clusterId: 'one' },
): Cluster {
  const metadata = {
    name: 'bus',
    namespace: 'shop',
    uid: 'u',
    resourceVersion: '1',
    generation: 1,
    creationTimestamp: '',
  }
  const storage = { size: '10Gi', deletionPolicy: 'Retain' } as const
  const defaults = {
    brokers: 3,
    resources: {},
    storage,
    slots: 8,
    kafka: true,
    grpc: true,
    spread: 'preferred',
  } as const
  return { kind: 'StreamBusCluster', metadata, spec: { ...defaults, ...spec }, status }
}

type Writable<Facts> = { -readonly [Key in keyof Facts]?: Facts[Key] }
const [brokerDefaults] = clusterWithout().brokers

/** The template `crashing` never starts, and `isolated` starts but reaches no other broker. */
export class ModelCluster {
  spec: Writable<ClusterSpec> = { brokers: 3 }
  status: Cluster['status'] = { clusterId: 'one' }
  template = 'first'
  replicas = 3
  budget = 1
  readonly pods = new Map<number, Writable<PodFacts> & { template: string }>()
  readonly claims = new Map<number, Writable<ClaimFacts> & { isRemoved?: boolean }>()
  readonly members = new Map<number, { holds: boolean; wants: boolean; isDraining?: boolean; isBehind?: boolean }>()

  constructor(brokers = 3) {
    this.spec.brokers = brokers
    this.settle()
  }

  /** Lets everything happen, and returns the operator's actions. */
  settle(): string[] {
    const taken: string[] = []
    for (let idle = 0; idle < 6; idle++) {
      for (const id of idsBelow(7)) this.advance(id)
      const { action } = nextStep(this.observe())
      if (action === undefined) continue
      this.perform(action)
      idle = 0
      ok(taken.push(textOf(action)) < 200, `it never ends: ${taken.slice(-6)}`)
    }
    return taken.filter((text) => !text.startsWith('setBudget'))
  }

  /** One thing happens to that broker, its pod or its claim. */
  advance(id: number): void {
    const [pod, claim, member] = [this.pods.get(id), this.claims.get(id), this.members.get(id)]
    if (member && this.hasMajority && (this.isUp(id) || !member.wants))
      Object.assign(member, { holds: member.wants, isBehind: false })
    if (pod === undefined) {
      if (claim?.isEnding) this.claims.delete(id)
      if (id >= this.replicas) return
      if (!this.claims.has(id)) this.claims.set(id, {})
      ok(!this.claims.get(id)!.isRemoved, `pod ${id} starts on the volume of a removed broker`)
      this.pods.set(id, { state: 'starting', template: this.template, unreadyMs: 0 })
    } else if (pod.state === 'ending') this.pods.delete(id)
    else if (id >= this.replicas) pod.state = 'ending'
    else {
      if (this.isUp(id) && member === undefined) this.members.set(id, { holds: id < 3, wants: id < 3 })
      if (pod.template !== 'crashing') pod.state = this.isUp(id) && this.hasMajority ? 'ready' : 'started'
      pod.unreadyMs = pod.state === 'ready' ? 0 : pod.unreadyMs! + 20_000
    }
  }

  /** The operator dies after `calls` of the action's calls. */
  perform(action: Action, calls = 3): void {
    const id = idOf(action)
    const [claim, member] = [this.claims.get(id)!, this.members.get(id)!]
    if (action.type === 'setBudget') this.budget = action.maxUnavailable
    else if (action.type === 'scale') {
      for (const [other, { holds, wants }] of this.members) {
        const isStopped = other >= action.replicas && other < this.replicas && !this.spec.stopped
        ok(!isStopped || !(holds || wants), `broker ${other} is stopped with copies`)
      }
      this.replicas = action.replicas
    } else if (action.type === 'evict' || action.type === 'deletePod') {
      const others = [...this.members].filter(([other, { holds }]) => other !== id && holds)
      const isSafe = others.every(([other, { isBehind }]) => this.isUp(other) && !isBehind)
      ok(isSafe || !member || !this.isUp(id) || !this.hasMajority, `broker ${id} is taken while another is away`)
      this.pods.get(id)!.state = 'ending'
    } else if (action.type === 'add' || action.type === 'drain') {
      claim.membership = undefined
      if (calls > 1) Object.assign(member, { wants: action.type === 'add', isDraining: action.type === 'drain' })
      if (calls > 2) claim.membership = action.type === 'add' ? 'added' : 'draining'
    } else if (action.type === 'retire') claim.membership = 'retired'
    else if (action.type === 'remove') {
      ok(!member.holds && !this.pods.has(id), `broker ${id} is removed too early`)
      claim.isRemoved = this.members.delete(id)
    } else {
      ok(action.type === 'deleteClaim' && claim.isRemoved, `${textOf(action)} is not expected`)
      claim.isEnding = true
    }
  }

  observe(): Observation {
    const sorted = <Item>(items: Map<number, Item>) => [...items].sort(([one], [other]) => one - other)
    const members = sorted(this.members)
    const stateOf = (id: number, { isDraining = false, holds = false }) =>
      !this.isUp(id) ? 'down' : !isDraining ? 'up' : holds ? 'draining' : 'drained'
    const brokers = members.map(([brokerId, member]) => {
      return {
        ...brokerDefaults,
        brokerId,
        state: stateOf(brokerId, member),
        holds: Number(member.holds),
        forMs: 60_000,
      }
    })
    const copyOn = (brokerId: number) => {
      return {
        brokerId,
        state: !this.isUp(brokerId) ? 'down' : this.members.get(brokerId)?.isBehind ? 'behind' : 'in sync',
      }
    }
    const holders = members.flatMap(([id, { holds }]) => (holds && id >= 2 ? id : []))
    const sets = holders.map((setId) => ({ setId, leader: 0, partitions: 1, copies: [0, 1, setId].map(copyOn) }))
    const moving = members.filter(([, { holds, wants }]) => holds !== wants)
    const moves = moving.map(([id, { wants }]) => ({ what: 'a-0', from: [], to: wants ? [id] : [], progress: 0 }))
    const cluster = { metadataLeader: 2, brokers, sets, moves, problems: [], events: [] }
    const claimDefaults = { requested: '10Gi', capacity: '10Gi', isEnding: false, isOwned: false, keptStatus: {} }
    return {
      cluster: clusterWith(this.spec, this.status),
      stale: [],
      surplus: [],
      replicas: this.replicas,
      isSetCurrent: true,
      maxUnavailable: this.budget,
      pods: sorted(this.pods).map(([id, pod]) => ({
        id,
        name: `bus-${id}`,
        isOutdated: pod.template !== this.template,
        ...pod,
      })),
      claims: sorted(this.claims).map(([id, claim]) => ({ id, name: `data-bus-${id}`, ...claimDefaults, ...claim })),
      view: this.hasMajority ? { clusterId: 'one', cluster, topics: 1, uptimeMs: 0, settings: {} } : undefined,
      servicesWithoutAddress: [],
      podsWithOldCertificate: [],
    }
  }

  private isUp(id: number): boolean {
    const { state, template } = this.pods.get(id) ?? {}
    return (state === 'started' || state === 'ready') && template !== 'isolated'
  }

  private get hasMajority(): boolean {
    return 2 * [...this.members.keys()].filter((id) => this.isUp(id)).length > Math.max(3, this.members.size)
  }
}

function idOf(action: Action): number {
  return 'pod' in action ? action.pod.id : 'claim' in action ? action.claim.id : -1
}

export function textOf(action: Action): string {
  if ('replicas' in action) return `${action.type} ${action.replicas}`
  return idOf(action) < 0 ? action.type : `${action.type} ${idOf(action)}`
}
