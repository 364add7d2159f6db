/**
 * What a socket may carry for a session. Everything else needs a check or a route that only main has.
 * Runs on: main. Touches: nothing.
 */
import { isCompacted } from '#core/base/config/topic-config.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { everyCodec } from '#core/frontend/compression/plain-batches.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import type { ProduceSocketExit } from '#core/threads/mailbox/socket-loans.js'
import type { BinarySession } from '../binary-session.js'
import type { Destination } from './producer-loads.js'

/** The ids of each topic's partitions. */
export type ByTopic = readonly (readonly number[])[]

const subscribeRow = rowOf('Subscribe')
/** Each change of the metadata makes main judge the topics again. */
const maxTopics = 64
const maxPartitions = 4096

export class Scope {
  readonly services: FrontEndServices
  readonly session: BinarySession
  readonly to: Destination

  constructor(services: FrontEndServices, session: BinarySession, to: Destination) {
    this.services = services
    this.session = session
    this.to = to
  }

  /** Returns why the session can't have the socket, whatever its topics. */
  get obstacle(): ProduceSocketExit | undefined {
    const { session, to } = this
    const { context } = this.services
    if (session.isClosed || session.isRejected || context.isStopping()) return 'closed'
    if (session.tap !== undefined || (to !== 'network' && context.router.tracer !== undefined)) return 'watched'
    const rates = session.quota?.rates
    const readRate = to === 'network' ? rates?.consumer_byte_rate : undefined
    return (rates?.producer_byte_rate ?? rates?.request_percentage ?? readRate) === undefined ? undefined : 'quota'
  }

  readonly admitsWrites = (topic: TopicImage): boolean => {
    const { admission, packed } = this.services
    const canCheck = this.to === 'network' || !packed.needsEveryBatch(topic.partitions[0]!.partitionId)
    return canCheck && admission.admitsEveryBatch(this.session, topic)
  }

  /** Main checks whether the reader of a compacted topic has missed deletions. */
  readonly admitsReads = ({ name, configs }: TopicImage): boolean => {
    const { session } = this
    if (session.readableCodecs !== everyCodec || isCompacted(configs)) return false
    return this.services.admission.rights.allows(session, subscribeRow, name)
  }

  readonly readsHere = (id: number): boolean => this.services.context.router.forwarder?.readsHere(id) !== false

  /** Returns the partitions that the destination can write, for each admitted topic among those of `ids`. */
  writes(ids: Iterable<number>): ByTopic {
    const { router } = this.services.context
    const isHere = (id: number): boolean =>
      (this.to === 'network' || router.shardNumberOf(id) === this.to) && router.forwarder?.leads(id) !== false
    return this.widened(ids, this.admitsWrites, isHere)
  }

  reads(ids: Iterable<number>): ByTopic {
    return this.widened(ids, this.admitsReads, this.readsHere)
  }

  private widened(ids: Iterable<number>, admits: Scope['admitsReads'], isHere: Scope['readsHere']): ByTopic {
    const image = this.services.context.cluster.image()
    const judged = new Set<TopicImage>()
    const byTopic: number[][] = []
    let room = maxPartitions
    for (const id of ids) {
      const topic = image.partitionById(id)?.topic
      if (topic === undefined || judged.has(topic) || !isHere(id)) continue
      judged.add(topic)
      if (!admits(topic)) continue
      const all = topic.partitions.map(({ partitionId }) => partitionId).filter(isHere)
      byTopic.push(all.slice(0, room))
      room -= all.length
      if (room <= 0 || byTopic.length === maxTopics) break
    }
    return byTopic
  }
}
