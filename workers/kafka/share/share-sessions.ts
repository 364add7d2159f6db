/**
 * The share sessions of this listener. Each has the partitions that a member fetches here, and the epoch of its next
 * request. A session ends with the connection that opened it. The member keeps its records while it sends heartbeats.
 * Runs on: Kafka worker. Touches: coordinators, when a session ends.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import type { Selection } from '#core/coordinators/share/messages.js'
import { anonymous } from '#core/frontend/auth/principal.js'
import type { KafkaConnection } from '../connection.js'
import { kafkaOnly, type KafkaOutcome } from '../kafka-errors.js'
import type { KafkaThread } from '../kafka-thread.js'
import { patiently } from './patience.js'

export const [openingEpoch, closingEpoch] = [0, -1]
const lastEpoch = 2 ** 31 - 1

export interface ShareMember {
  readonly group: string
  /** The member's id. */
  readonly worker: string
}

export interface ShareSession extends ShareMember {
  readonly connection: KafkaConnection
  /** The principal that it counts against. Undefined without logins. */
  readonly payer: string | undefined
  /** The numbers of its partitions, by topic id. */
  readonly topics: Map<string, Set<number>>
  partitionCount: number
  nextEpoch: number
  /** Settles when its latest request has ended. */
  running: Promise<unknown> | undefined
}

const keyOf = ({ group, worker }: ShareMember): string => `${worker.length} ${worker}${group}`

export class ShareSessions {
  private readonly broker: KafkaThread
  private readonly sessions = new Map<string, ShareSession>()
  private readonly byConnection = new Map<KafkaConnection, Set<ShareSession>>()
  /** The sessions that have ended, until their records are released. */
  private readonly endings = new Map<string, Promise<void>>()

  constructor(broker: KafkaThread) {
    this.broker = broker
  }

  /** Replaces the member's session, and leaves it its records. */
  open(member: ShareMember, connection: KafkaConnection): ShareSession {
    const ending = this.replaced(member)
    const asking = this.broker.siblings.ask({ kind: 'shares', member: { group: member.group, worker: member.worker } })
    if (asking !== undefined)
      void this.awaitEnding(
        keyOf(member),
        asking.then(() => ending),
      )
    const payer = connection.principal === anonymous ? undefined : connection.principal.name
    const session = {
      ...member,
      connection,
      payer,
      topics: new Map(),
      partitionCount: 0,
      nextEpoch: 1,
      running: undefined,
    }
    this.sessions.set(keyOf(member), session)
    this.byConnection.set(connection, (this.byConnection.get(connection) ?? new Set<ShareSession>()).add(session))
    this.count(session, 1, 0)
    return session
  }

  /** Call it when the member opens a new session, on this thread or another. Returns `endingOf`. */
  replaced(member: ShareMember): Promise<void> | undefined {
    const session = this.sessions.get(keyOf(member))
    if (session !== undefined) this.delete(session)
    return this.endingOf(member)
  }

  /** Returns the member's session, if `epoch` is the one that it expects. */
  resume(member: ShareMember, epoch: number): ShareSession | KafkaOutcome {
    const session = this.sessions.get(keyOf(member))
    if (session === undefined && epoch !== openingEpoch) {
      return { errorCode: kafkaOnly.SHARE_SESSION_NOT_FOUND, errorMessage: 'there is no such share session; open one' }
    }
    if (session === undefined || (epoch !== session.nextEpoch && epoch !== closingEpoch)) {
      const errorMessage = `the share session's epoch is not ${epoch}; open a new session with a ShareFetch`
      return { errorCode: kafkaOnly.INVALID_SHARE_SESSION_EPOCH, errorMessage }
    }
    session.nextEpoch = epoch === lastEpoch ? 1 : session.nextEpoch + 1
    return session
  }

  add(session: ShareSession, topicId: string, partition: number): void {
    const partitions = session.topics.get(topicId) ?? new Set()
    if (partitions.has(partition)) return
    session.topics.set(topicId, partitions.add(partition))
    session.partitionCount++
    this.count(session, 0, 1)
  }

  forget(session: ShareSession, topicId: string, partition: number): void {
    const partitions = session.topics.get(topicId)
    if (partitions?.delete(partition) !== true) return
    if (partitions.size === 0) session.topics.delete(topicId)
    session.partitionCount--
    this.count(session, 0, -1)
  }

  /** Call it when a session has begun or grown. One that exceeds a limit is deleted, and the refusal returned. */
  enforceLimits(session: ShareSession): KafkaOutcome | undefined {
    const excess = this.excessOf(session)
    if (excess === undefined) return undefined
    this.delete(session)
    return { errorCode: kafkaOnly.SHARE_SESSION_LIMIT_REACHED, errorMessage: excess }
  }

  private excessOf({ payer, partitionCount }: ShareSession): string | undefined {
    const { kafkaShareSessions: sessions, kafkaSharePartitions: partitions } = fixedLimits
    if (partitionCount > queueLimits.partitions) {
      return `a share session may have ${queueLimits.partitions} partitions; subscribe to fewer topics`
    }
    const { counts } = this.broker
    const isOver = (whose: string, part: number): boolean =>
      counts.total(`share sessions${whose}`) > sessions * part ||
      counts.total(`share partitions${whose}`) > partitions * part
    if (!isOver('', 1) && (payer === undefined || !isOver(` of ${payer}`, 1 / 2))) return undefined
    const limits = `${sessions} share sessions with ${partitions} partitions, and half of that for one principal`
    return `a broker keeps ${limits}; close unused consumers`
  }

  /** The release of an earlier session's records must not hit those of the next, so wait for this before a take. */
  endingOf(member: ShareMember): Promise<void> | undefined {
    return this.endings.size === 0 ? undefined : this.endings.get(keyOf(member))
  }

  /** Tells the coordinator how the session has ended. If that fails, the member's locks run out. */
  async close(session: ShareSession, caller: KafkaConnection, how: 'release' | 'lost'): Promise<void> {
    const key = keyOf(session)
    if (this.sessions.get(key) !== session) return
    this.delete(session)
    const { broker } = this
    const { queues } = broker.services
    const { group, worker } = session
    const from = Array.from(session.topics, ([topicId, numbers]): Selection => ({ topicId, partitions: [...numbers] }))
    queues.endWait(session)
    const ending = Promise.allSettled([this.endings.get(key), session.running])
      .then(() => patiently(broker, () => queues.leave(caller, { group, worker, from, how })))
      .catch(() => undefined)
    // It counts until then, so that a client can't pile up endings.
    this.count(session, 1, session.partitionCount)
    await this.awaitEnding(key, ending)
    this.count(session, -1, -session.partitionCount)
  }

  private async awaitEnding(key: string, ending: Promise<void>): Promise<void> {
    this.endings.set(key, ending)
    await ending
    if (this.endings.get(key) === ending) this.endings.delete(key)
  }

  connectionClosed(connection: KafkaConnection): void {
    for (const session of this.byConnection.get(connection) ?? []) void this.close(session, connection, 'lost')
  }

  private delete(session: ShareSession): void {
    const siblings = this.byConnection.get(session.connection)!
    siblings.delete(session)
    if (siblings.size === 0) this.byConnection.delete(session.connection)
    this.sessions.delete(keyOf(session))
    this.count(session, -1, -session.partitionCount)
  }

  private count({ payer }: ShareSession, sessions: number, partitions: number): void {
    for (const whose of payer === undefined ? [''] : ['', ` of ${payer}`]) {
      this.broker.counts.add(`share sessions${whose}`, sessions)
      this.broker.counts.add(`share partitions${whose}`, partitions)
    }
  }
}
