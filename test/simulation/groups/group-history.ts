/**
 * One history of a group, decided by a seed: members come and go, freeze, hang and die, the coordinator crashes, topics
 * change. Then the faults end, and everything has to be read within bounded time.
 * Runs on: the process that simulates. Touches: nothing outside.
 */
import { Pace } from '#core/coordinators/group/pace.js'
import { FakeTopics, type GroupApi, type RequestOf } from '../../support/group-fixture.js'
import { Random } from '../../../bench/support/random.js'
import { patch } from '../canaries.js'
import { GroupJudge, keyOf } from './group-judge.js'
import { SimClassicMember } from './sim-classic-member.js'
import { SimConsumerMember } from './sim-consumer-member.js'
import { type GroupWorld, SimCoordinator } from './sim-coordinator.js'
import { SimGrpcMember } from './sim-grpc-member.js'
import { recordsPerPartition, SimMember } from './sim-member.js'
import { Timeline } from './timeline.js'

export interface GroupHistory {
  readonly steps: number
  readonly crashes: number
  readonly checkpoints: number
  readonly replays: number
  /** Virtual time from the end of faults until everybody was settled. */
  readonly settledMs: number
}

/** Only our own members, mostly Kafka's, or mostly those of the SDKs. */
export type Clients = 'streambus' | 'kafka' | 'grpc'

type MemberClass = typeof SimMember | typeof SimClassicMember | typeof SimConsumerMember | typeof SimGrpcMember
type AnyMember = InstanceType<MemberClass>

const kafkaMixes: readonly (readonly MemberClass[])[] = [
  [SimClassicMember],
  [SimClassicMember, SimClassicMember, SimConsumerMember],
  [SimClassicMember, SimClassicMember, SimMember],
  [SimClassicMember, SimConsumerMember, SimMember],
]
const grpcMix = [SimGrpcMember, SimGrpcMember, SimGrpcMember, SimMember]

const keptEvents = 60
const names = ['orders', 'refunds', 'audit']
/** Sessions, leases and rebalance timeouts of whoever is gone have ended by then. */
const quietMs = { streambus: 40_000, kafka: 65_000, grpc: 40_000 }
const maxMembers = 8

/** Throws what is wrong, with the last events. `mistake`: of the host or the members, for canaries. */
export function runGroupHistory(seed: number, mistake = '', clients: Clients = 'streambus'): GroupHistory {
  const events: string[] = []
  const timeline = new Timeline()
  const tell = (event: string): void => {
    events.push(`${String(timeline.nowMs).padStart(6)} ms  ${event}`)
    if (events.length > keptEvents) events.shift()
  }
  const random = new Random(seed)
  const assignor = random.pick(['uniform', 'uniform', 'range'])
  const shared = { topics: new FakeTopics(), judge: new GroupJudge(), hasFaults: true }
  const world = { timeline, random, tell, mistake, assignor, ...shared }
  // Groups as small as these would never pause: the seed decides where they do.
  const pauses = random.pick([0, 0.3, 0.9])
  const takeOut = patch(Pace.prototype, 'isDue', () => () => random.chance(pauses))
  try {
    return new History(world, clients).run()
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
    throw new Error(`seed ${seed}: ${text}\n${events.join('\n')}`, { cause: error })
  } finally {
    takeOut()
  }
}

class History {
  private readonly world: GroupWorld
  private readonly coordinator: SimCoordinator
  private readonly members: AnyMember[] = []
  private readonly clients: Clients
  private readonly mix: readonly MemberClass[] | undefined
  private memberCount = 0

  constructor(world: GroupWorld, clients: Clients) {
    this.world = world
    const { random, topics } = world
    this.clients = clients
    this.mix = clients === 'kafka' ? random.pick(kafkaMixes) : clients === 'grpc' ? grpcMix : undefined
    for (const name of names.slice(0, random.between(1, 3))) topics.set(name, random.between(1, 5))
    this.coordinator = new SimCoordinator(world, (owner, memberId) => {
      if (world.hasFaults && random.chance(0.3)) return
      for (const member of this.members) if (member.number === owner) member.hint(memberId)
    })
  }

  run(): GroupHistory {
    const { timeline, random, tell } = this.world
    for (let count = random.between(1, 4); count > 0; count--) this.addMember()
    this.planFault()
    const faultsEndMs = random.between(10_000, 60_000)
    timeline.runUntil(faultsEndMs)
    // Some stay as they are: the others have to get their partitions.
    for (const member of this.living()) {
      if (random.chance(0.1)) member.stop(random.pick(['frozen', 'hung']), Number.POSITIVE_INFINITY)
    }
    this.world.hasFaults = false
    tell('faults end')
    timeline.runUntil(faultsEndMs + 100)
    if (this.living().length === 0) this.addMember()
    timeline.runUntil(faultsEndMs + quietMs[this.clients])
    const settledMs = this.waitUntilSettled()
    this.checkAllIsRead()
    this.coordinator.checkReplay()
    return { ...this.coordinator.counts, settledMs }
  }

  private living(): AnyMember[] {
    return this.members.filter(({ isLost }) => !isLost)
  }

  private addMember(): void {
    const { random } = this.world
    if (this.living().length >= maxMembers) return
    const instanceId = random.chance(0.3) ? `i${random.below(3)}` : ''
    const topics = random.chance(0.8) ? names : names.filter(() => random.chance(0.7)).concat('orders')
    const Kind = this.mix === undefined ? SimMember : random.pick(this.mix)
    this.members.push(new Kind(this.world, this.coordinator, { number: ++this.memberCount, instanceId, topics }))
  }

  private planFault(): void {
    const { timeline, random } = this.world
    timeline.after(random.between(50, 4000), () => {
      if (!this.world.hasFaults) return
      this.causeFault()
      this.planFault()
    })
  }

  private causeFault(): void {
    const { random, topics } = this.world
    const living = this.living()
    const faults: readonly (() => void)[] = [
      () => this.addMember(),
      () => this.coordinator.crash(),
      () => this.coordinator.crashSoon(),
      () => this.coordinator.stall(random.between(100, 8000)),
      () => this.coordinator.beginCheckpoint(),
      () => this.changeTopic(),
      () => this.administer(),
      () => living.length > 0 && random.pick(living).stop('frozen', random.between(100, 15_000)),
      () => living.length > 0 && random.pick(living).stop('hung', random.between(100, 25_000)),
      () => living.length > 0 && random.pick(living).kill(),
      () => living.length > 0 && random.pick(living).leave(),
    ]
    // Groups change their kind only when members come and go.
    if (this.clients === 'kafka' && random.chance(0.2)) this.addMember()
    if (this.clients === 'grpc' && random.chance(0.3)) this.visit()
    random.pick(faults)()
    if (topics.topics.length === 0) topics.set('orders', 2)
  }

  /** A member comes, goes, and another comes, so that partitions move back and forth while old calls are open. */
  private visit(): void {
    const { timeline, random } = this.world
    this.addMember()
    const visitor = this.members.at(-1)!
    timeline.after(random.below(1500), () => this.world.hasFaults && visitor.leave())
    timeline.after(random.between(1000, 3000), () => this.world.hasFaults && this.addMember())
  }

  private changeTopic(): void {
    const { random, topics, tell } = this.world
    const name = random.pick(names)
    const count = topics.topicByName(name)?.partitions.length ?? 0
    if (random.chance(0.3)) topics.delete(name)
    else topics.set(name, count + random.between(1, 2))
    tell(`topic ${name} has ${topics.topicByName(name)?.partitions.length ?? 'no'} partitions`)
    this.coordinator.topicsChanged()
  }

  /** Somebody looks at the group, and changes it if it lets him. */
  private administer(): void {
    const { random, topics, judge, tell } = this.world
    const onReply = (name: string) => (): void => tell(`${name} is answered`)
    const ask = <Name extends GroupApi>(name: Name, request: RequestOf<Name>): void =>
      this.coordinator.receive({ name, request, owner: 0, onReply: onReply(name) })
    const group = 'shop'
    const [topic] = topics.topics
    const requests: readonly (() => void)[] = [
      () => ask('DescribeGroup', { group }),
      () => ask('ListGroups', { prefix: '', after: '', limit: 0 }),
      () => ask('FetchOffsets', { group, topicIds: [] }),
      () => ask('DeleteGroup', { group }),
      () => {
        if (topic === undefined) return
        const { topicId } = topic
        const offset = random.below(judge.finishedOf(keyOf(topicId, 0)) + 1)
        const offsets = [{ topicId, partition: 0, offset, leaderEpoch: -1, metadata: '' }]
        ask('CommitOffsets', { group, memberId: '', memberEpoch: 0, offsets })
      },
    ]
    random.pick(requests)()
  }

  /** Members that are heard of their assignment by heartbeats need two of them at most. */
  private waitUntilSettled(): number {
    const { timeline } = this.world
    const startMs = timeline.nowMs
    while (!this.living().every(({ isStable }) => isStable)) {
      if (timeline.nowMs > startMs + 10_000) {
        const waiting = this.living().filter(({ isStable }) => !isStable)
        throw new Error(`${waiting.map(({ memberId }) => memberId).join()}: not settled long after the last fault`)
      }
      timeline.runUntil(timeline.nowMs + 100)
    }
    return timeline.nowMs - startMs
  }

  private checkAllIsRead(): void {
    const { topics, judge, timeline } = this.world
    timeline.runUntil(timeline.nowMs + 10_000)
    for (const { topicId, name, partitions } of topics.topics) {
      for (let partition = 0; partition < partitions.length; partition++) {
        const key = keyOf(topicId, partition)
        const readers = this.living().filter(({ held }) => held.has(key))
        const mayRead = this.living().some((member) => member.reads(name))
        if (!mayRead) continue
        if (readers.length !== 1) throw new Error(`${name} ${partition} has ${readers.length} readers in the end`)
        const finished = judge.finishedOf(key)
        if (finished < recordsPerPartition) throw new Error(`${name} ${partition}: ${finished} records are read`)
      }
    }
  }
}
