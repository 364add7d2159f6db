/**
 * Streams on a simulated cluster. Shards, raft, disks, loaders, fork steps and sweeps are real. The key index and the
 * way between main threads are models.
 * Runs on: the test process.
 */
import { setImmediate } from 'node:timers/promises'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { ForkSteps } from '#core/frontend/streams/fork-steps.js'
import { lookUpStream } from '#core/frontend/streams/look-up-stream.js'
import { pack } from '#core/coordinators/streams/packing.js'
import { StreamExpirySweep } from '#core/frontend/streams/stream-expiry-sweep.js'
import { StreamCache } from '#core/coordinators/streams/stream-cache.js'
import type * as commands from '#core/coordinators/streams/stream-commands.js'
import { StreamLoader } from '#core/frontend/streams/stream-loader.js'
import { requestLayout } from '#core/coordinators/streams/stream-messages.js'
import { streamPartitionOf } from '#core/frontend/streams/stream-proxy.js'
import { LogReplay } from '#workers/shard/log-replay.js'
import type { Random } from '../../../bench/support/random.js'
import type { Coordinated, InlineBroker } from '../../../bench/support/inline-shard.js'
import { SetCluster } from '../sets/set-cluster.js'
import { AgreedLogs } from './agreed-logs.js'
import { StreamJudge } from './stream-judge.js'

/** The main thread of one run of a broker. */
interface Main {
  readonly loader: StreamLoader
  readonly unanswered: Set<(error: Error) => void>
  readonly arrived: (() => void)[]
}

const startMs = 1_700_000_000_000
const unreachable = new StreamBusError('NOT_LEADER_OR_FOLLOWER', "the leader can't be reached")

export class StreamCluster {
  readonly sets: SetCluster
  readonly judge = new StreamJudge()
  readonly topic: TopicImage
  readonly logStarts: number[] = []
  readonly counts = { appended: 0, repeated: 0, forks: 0, loads: 0 }
  /** That a step of a fork is lost, late, or sent twice. */
  troubleChance = 0.1
  private readonly random: Random
  private readonly logs = new AgreedLogs(() => this.pause(this.random.pick([0, 0, 20, 200])))
  private readonly steps = new ForkSteps((key, command) => this.route(key, command))
  private readonly mains = new Map<InlineBroker, Main>()
  private readonly sleepers = new Set<{ readonly untilMs: number; wake(): void }>()
  private lastId = 0

  constructor(random: Random) {
    this.random = random
    this.sets = new SetCluster(random, 3, random.pick([128, 256]) * 1024)
    this.topic = this.sets.createTopic('streams', 4, { kind: 'streams', 'segment.bytes': '65536', 'segment.ms': '300' })
    for (const { partitionId } of this.topic.partitions) {
      this.sets.judge.ledgerOf(partitionId).mayStartAt = Number.POSITIVE_INFINITY
    }
  }

  /** For up to `maxMs`, and at least until the next step. */
  pause(maxMs: number): Promise<void> {
    return new Promise((wake) => this.sleepers.add({ untilMs: this.sets.nowMs + this.random.between(0, maxMs), wake }))
  }

  /** Undefined: it may or may not have taken effect. */
  async ask(key: string, command: commands.StreamCommand): Promise<commands.StreamOutcome | undefined> {
    const check = this.judge.asked(key, command, startMs + this.sets.nowMs)
    const outcome = await this.steps.run(key, command, 0).catch(unlessRetriable)
    if (outcome !== undefined) check(outcome)
    if (outcome?.kind === 'appended' || outcome?.kind === 'repeated') this.counts[outcome.kind]++
    if (outcome?.kind === 'created' && outcome.state.source !== undefined) this.counts.forks++
    return outcome
  }

  async sweep(partitionId: number): Promise<void> {
    const loader = this.loaderFor(partitionId)
    if (loader === undefined) return
    const { steps, logs: index } = this
    const fetch = (offset: number) => index.fetch(partitionId, offset)
    const clock = { timeMs: () => startMs + this.sets.nowMs, rest: () => this.pause(0) }
    await new StreamExpirySweep({ partitionId, loader, steps, index, fetch, ...clock }).run().catch(unlessRetriable)
  }

  async step(): Promise<void> {
    this.sets.step()
    this.readAgreed()
    this.judge.check((partitionId) => this.logStarts[partitionId] ?? 0)
    for (const [run, { arrived, unanswered }] of this.mains) {
      if (this.sets.brokers.some((broker) => broker.run === run)) for (const deliver of arrived.splice(0)) deliver()
      else if (this.mains.delete(run)) for (const reject of unanswered) reject(unreachable)
    }
    for (const sleeper of this.sleepers) {
      if (sleeper.untilMs <= this.sets.nowMs && this.sleepers.delete(sleeper)) sleeper.wake()
    }
    await setImmediate()
  }

  private readAgreed(): void {
    for (const [id, partition] of this.sets.brokers.flatMap(({ partitions }) => [...partitions])) {
      if (partition.isIncoming) continue
      this.logStarts[id] = Math.max(this.logStarts[id] ?? 0, partition.logStartOffset)
      const replay = new LogReplay(partition, this.logs.endOf(id), partition.highWatermark)
      while (replay.step(1 << 20, (batch) => this.judge.agreed(id, this.logs.add(id, batch))));
    }
  }

  private async route(key: string, command: commands.KeyCommand): Promise<commands.StreamReply> {
    const isForkStep = command.kind.endsWith('Fork') || 'grant' in command
    const hasTrouble = () => isForkStep && this.random.chance(this.troubleChance)
    if (hasTrouble() || ('grant' in command && this.random.chance(0.3))) await this.pause(1000)
    const { partitionId } = streamPartitionOf(this.topic, key)
    const loader = this.loaderFor(partitionId)
    if (loader === undefined || hasTrouble()) throw unreachable
    const request = pack(requestLayout, { key, command }).slice()
    if (hasTrouble()) await loader.ask(partitionId, key, request)
    return loader.ask(partitionId, key, request)
  }

  /** Of any broker that thinks it leads. Within a step it is the same one, as on a real channel. */
  private loaderFor(partitionId: number): StreamLoader | undefined {
    const leaders = this.sets.brokers.filter(({ partitions }) => (partitions.get(partitionId)?.servingEpoch ?? -1) >= 0)
    const run = leaders[(this.sets.nowMs / 10) % leaders.length]?.run
    return run && (this.mains.get(run) ?? this.startMain(run)).loader
  }

  private startMain(run: InlineBroker): Main {
    for (const { shard } of run.shards) {
      const cache = new StreamCache(this.random.pick([2000, 6000, 1 << 20]))
      Object.assign(shard.streams, { cache, newId: () => ++this.lastId })
    }
    const loader = new StreamLoader({
      send: (partitionId, request) => this.send(run, partitionId, request),
      lookUp: (partitionId, key, endOffset) => {
        this.counts.loads++
        return lookUpStream(this.logs, partitionId, key, endOffset)
      },
    })
    this.mains.set(run, { loader, unanswered: new Set(), arrived: [] })
    return this.mains.get(run)!
  }

  private send(run: InlineBroker, partitionId: number, request: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const main = this.mains.get(run)
      if (main === undefined || run.waitingBytes > 64 * 1024) throw unreachable
      const deliver = ({ code, answer }: Coordinated): void => {
        main.unanswered.delete(reject)
        if (code === 0) resolve(answer)
        else reject(StreamBusError.fromCode(code, decodeUtf8(answer)))
      }
      main.unanswered.add(reject)
      run.askStream(partitionId, request, (reply) => main.arrived.push(() => deliver(reply)))
    })
  }
}

function unlessRetriable(error: unknown): undefined {
  if (!StreamBusError.is(error) || !error.retriable) throw error
}
