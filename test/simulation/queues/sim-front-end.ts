/**
 * A front end with the real services of queues: takes that wait, the cache, the scanner, the letter writer and the
 * feeder. Its reads and its way to the coordinator are models, which delay, lose and repeat.
 * Runs on: the process that simulates. Touches: the timeline, the partitions, the host, the judge.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { shareMessages } from '#core/coordinators/share/messages.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import type { DueQuery } from '#core/frontend/keys/due-query.js'
import { Queues } from '#core/frontend/queues/queues.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { deadLetterPrefix } from '#core/wire/protocol/dead-letter-headers.js'
import { QueueFeeder } from '#src/broker/jobs/queue-feeder.js'
import type { QueueJudge } from './queue-judge.js'
import type { QueueWorld } from './queue-world.js'
import type { SimHost } from './sim-host.js'

interface Fetch {
  readonly partitionId: number
  readonly offset: number
  readonly maxWaitMs: number
  readonly readsUncommitted: boolean
}

interface Sink {
  onBatches(block: { bytes: Uint8Array; start: number; end: number }, endOffset: number, startOffset: number): void
  onFetchError(code: number, endOffset: number, startOffset: number): void
}

const { take, renew, leave, scanned, lettersStored, watch } = shareMessages
/** An operator waits for each answer, and the feeder's request for orders travels over a ring. */
const mayComeLate = new Set([take, renew, leave, scanned, lettersStored, watch].map(({ api }) => api))
const stateTopic = { hasQueues: true, partitions: [{ partition: 0, partitionId: 200 }] }
const nothing = (): void => undefined
const lost = (): Error => new StreamBusError('REQUEST_TIMED_OUT', 'the connection was lost')

export class SimFrontEnd {
  readonly queues: Queues
  private readonly services: FrontEndServices
  private readonly world: QueueWorld
  private readonly host: SimHost
  private readonly judge: QueueJudge

  constructor(world: QueueWorld, host: SimHost, judge: QueueJudge) {
    this.world = world
    this.host = host
    this.judge = judge
    const send = (_caller: unknown, _partitionId: number, api: number, body: Uint8Array) => this.send(api, body)
    const services = {
      context: this.context(),
      admission: { admit: nothing, requireWritable: nothing, rights: { enforce: nothing } },
      groups: { send, sendHere: send },
      transactions: {},
      packed: {},
      questions: this.questions(),
      accounts: { named: () => brokerAccount },
      keys: { of: () => ({ due: (partitionId: number, query: DueQuery) => this.due(partitionId, query) }) },
      schemaChecks: { write: (_sender: unknown, _partitionId: number, batch: Uint8Array) => this.storeLetter(batch) },
      refusalOf: lost,
      errorOf: (code: number) => StreamBusError.fromCode(code, 'simulated'),
    } as unknown as FrontEndServices
    this.queues = new Queues(services)
    this.services = Object.assign(services, { queues: this.queues })
  }

  startFeeder(): void {
    new QueueFeeder(this.services).review()
  }

  private context() {
    const { world } = this
    const { topics, timeline, random } = world
    const image = {
      topicById: (topicId: string) => topics.topicById(topicId),
      topicByName: (name: string) => (name === '__consumer_offsets' ? stateTopic : topics.topicByName(name)),
    }
    const fetches = {
      start: (fetch: Fetch, sink: Sink) => this.fetch(fetch, sink),
      cancel: (cancel: () => void) => cancel(),
    }
    // A letter without content passes no schema check.
    const forwarder = {
      produce: ({ produced }: { produced(outcome: object): void }, { bytes }: { bytes: Uint8Array }) => {
        const report = (code: number) => () => produced({ code, baseOffset: 0 })
        this.storeLetter(bytes).then(report(0), report(errorTable.REQUEST_TIMED_OUT.code))
        return 0
      },
    }
    return {
      loop: { nowMs: () => timeline.nowMs, timeMs: () => world.wallMs, after: timeline.after.bind(timeline) },
      cluster: { image: () => image, newTopicId: () => random.hex(32) },
      router: { fetches, forwarder, flushShards: nothing, blocks: { release: nothing }, turns: { turn: nothing } },
      codecs: { prepare: nothing },
      metrics: { fetched: nothing },
      isStopping: () => false,
    }
  }

  private get delayMs(): number {
    return this.world.random.below(this.world.fails(0.02) ? 1500 : 4)
  }

  private send(api: number, body: Uint8Array): Promise<Uint8Array> {
    const { world, host } = this
    const { timeline, random } = world
    return new Promise((resolve, reject) => {
      const isGivenUp = world.fails(0.01)
      if (mayComeLate.has(api) && (isGivenUp || (api !== watch.api && world.fails(0.01)))) {
        timeline.after(random.below(2500), () => void host.ask(api, body).catch(nothing))
      }
      if (isGivenUp) return timeline.after(random.below(300), () => reject(lost()))
      timeline.after(this.delayMs, () => {
        const deliver = (answer: Uint8Array): void =>
          timeline.after(this.delayMs, () => (world.fails(0.01) ? reject(lost()) : resolve(answer)))
        host.ask(api, body).then(deliver, reject)
      })
    })
  }

  /** Returns what cancels it. */
  private fetch({ partitionId, offset, maxWaitMs, readsUncommitted }: Fetch, sink: Sink): () => void {
    const { world } = this
    const partition = world.partitions[partitionId]!
    let [isOver, mayWait] = [false, maxWaitMs > 0]
    const look = (): void => {
      if (isOver) return
      const [startOffset, endOffset] = [partition.logStartOffset, partition.endOffset(!readsUncommitted)]
      if (offset === endOffset && mayWait) return void partition.waiters.add(look)
      isOver = true
      const isOutside = offset < startOffset || offset > endOffset
      const code = isOutside ? errorTable.OFFSET_OUT_OF_RANGE.code : errorTable.NOT_LEADER_OR_FOLLOWER.code
      const bytes = partition.read(offset, !readsUncommitted, world.random.pick([1, 3, 100]))
      world.timeline.after(this.delayMs, () => {
        if (isOutside || world.fails(0.01)) sink.onFetchError(code, endOffset, startOffset)
        else sink.onBatches({ bytes, start: 0, end: bytes.length }, endOffset, startOffset)
      })
    }
    look()
    if (!isOver) {
      world.timeline.after(maxWaitMs, () => {
        mayWait = false
        look()
      })
    }
    return () => void (isOver = true)
  }

  private async later<Answer>(answer: Answer): Promise<Answer> {
    await this.world.sleep(this.delayMs)
    if (this.world.fails(0.02)) throw lost()
    return answer
  }

  private questions() {
    const boundsOf = (partitionId: number) => {
      const partition = this.world.partitions[partitionId]!
      const [highWatermark, lastStableOffset] = [partition.endOffset(false), partition.endOffset(true)]
      return { logStartOffset: partition.logStartOffset, highWatermark, lastStableOffset }
    }
    return {
      describe: (partitionId: number) => this.later(boundsOf(partitionId)),
      stableEnd: (partitionId: number) => this.later(boundsOf(partitionId).lastStableOffset),
      offsetAt: (partitionId: number, timeMs: number) =>
        this.later({ offset: boundsOf(partitionId)[timeMs === -2 ? 'logStartOffset' : 'highWatermark'] }),
    }
  }

  private due(partitionId: number, query: DueQuery) {
    const { random, partitions } = this.world
    const partition = partitions[partitionId]!
    const coverOffset = random.chance(0.5) ? query.belowOffset : partition.endOffset(true)
    return this.later(partition.due(query, coverOffset, random.pick([3, 1000])))
  }

  private async storeLetter(batch: Uint8Array): Promise<void> {
    await this.later(undefined)
    const reader = new RecordReader().over(new RecordBatchView(batch))
    reader.next()
    const textOf = (bytes: Uint8Array | null) => (bytes === null ? undefined : decodeUtf8(bytes, 0, bytes.length))
    const fact = (name: string) =>
      Number(textOf(reader.headers.find(({ key }) => key === deadLetterPrefix + name)!.value))
    const [partition, offset, value] = [fact('partition'), fact('offset'), textOf(reader.value)]
    // The writer would take a violation for a failed write.
    this.world.timeline.after(0, () => this.judge.letterStored(partition, offset, value))
    await this.later(undefined)
  }
}
