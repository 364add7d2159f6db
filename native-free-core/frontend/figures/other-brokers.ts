/**
 * Asks the other brokers of a cluster for figures to display, and reports which of them didn't answer.
 * Runs on: main. Touches: the peers.
 *
 * A broker answers from its own figures and asks nobody else. Brokers trust each other, so the caller's name, roles and
 * prefixes travel with the question, and the broker that answers applies the same rights. It has its own copy of the
 * ACLs, and doesn't answer while that is older than the caller's.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { BrokerReport } from '#core/cluster/reports/broker-report.js'
import { isCount, isText, listOf, maybe, objectOf, oneOf, type Shape } from '#core/base/text/json-shape.js'
import type { Peers } from '#core/cluster/reports/peers.js'
import type { FrontEndServices } from '../front-end-services.js'
import { anonymous, Principal, type PrincipalFacts, roleNames } from '../auth/principal.js'

/** Request and answer are JSON. The request must limit the size of the answer. */
export interface BrokerQuery<Request = never, Answer = unknown> {
  readonly subject: string
  readonly isRequest: Shape
  readonly isAnswer: Shape
  answer(services: FrontEndServices, principal: Principal, request: Request): Answer | Promise<Answer>
}

export interface MissingBroker {
  readonly brokerId: number
  readonly reason: 'down' | 'no answer'
}

export interface BrokerAnswers<Answer> {
  /** Keyed by broker id, excluding this broker. */
  readonly answers: ReadonlyMap<number, Answer>
  readonly missing: readonly MissingBroker[]
}

export interface ClusterPeers {
  readonly services: FrontEndServices
  readonly peers: Pick<Peers, 'ask' | 'handle'>
  isUp(brokerId: number): boolean
  /** Returns undefined if the broker is down. */
  reportOf(brokerId: number): Pick<BrokerReport, 'uptimeMs'> | undefined
}

interface Envelope<Request> {
  /** `aclVersion` is absent if the caller has no ACLs. */
  readonly caller: PrincipalFacts & { readonly aclVersion?: number }
  readonly request: Request
}

/** Pages ask once a second, so a later answer is of no use. */
const timeoutMs = 1000
/** The most open queries to one broker. Beyond that, it counts as not answering. */
export const maxOpenQueries = 64
const isPrefixes = listOf((prefix) => typeof prefix === 'string')
const isCaller = objectOf({
  name: isText,
  roles: listOf(oneOf(...roleNames)),
  topics: isPrefixes,
  groups: maybe(isPrefixes),
  memberOf: maybe(isPrefixes),
  aclVersion: maybe(isCount),
})

function callerOf({ name, roles, topics, groups, memberOf, acls }: Principal): Envelope<never>['caller'] {
  if (acls.length === 0) return { name, roles, topics, groups }
  return { name, roles, topics, groups, memberOf, aclVersion: Math.max(...acls.map(({ version }) => version)) }
}

function principalOf(caller: Envelope<never>['caller'], { context }: FrontEndServices): Principal {
  if (caller.name === anonymous.name && caller.roles.includes('admin')) return anonymous
  const principal = new Principal(caller, '')
  if (caller.aclVersion === undefined) return principal
  const { rows } = context.cluster.image()
  if (rows.acls.version >= caller.aclVersion) return principal.withAcls(rows)
  throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', "this broker hasn't received the newest ACLs yet")
}

export class OtherBrokers {
  private clusterPeers: ClusterPeers | undefined
  /** Unanswered questions, by broker. */
  private readonly open = new Map<number, number>()

  /** In a cluster: from now on this broker asks the others, and answers these questions of theirs. */
  join(clusterPeers: ClusterPeers, questions: readonly BrokerQuery[]): void {
    this.clusterPeers = clusterPeers
    for (const question of questions) {
      const isEnvelope = objectOf({ caller: isCaller, request: question.isRequest })
      clusterPeers.peers.handle(question.subject, (message) => {
        if (!isEnvelope(message)) throw new StreamBusError('INVALID_REQUEST', `"${question.subject}" is malformed`)
        // The shape was checked in the line above.
        const { caller, request } = message as Envelope<never>
        return question.answer(clusterPeers.services, principalOf(caller, clusterPeers.services), request)
      })
    }
  }

  /** Returns -1 if the broker is down. */
  uptimeMsOf(brokerId: number): number {
    return this.clusterPeers?.reportOf(brokerId)?.uptimeMs ?? -1
  }

  /** Resolves within a second, and never rejects. On a standalone broker, both `answers` and `missing` are empty. */
  async ask<Request, Answer>(
    question: BrokerQuery<Request, Answer>,
    principal: Principal,
    request: Request,
  ): Promise<BrokerAnswers<Answer>> {
    const answers = new Map<number, Answer>()
    const missing: MissingBroker[] = []
    const { clusterPeers } = this
    if (clusterPeers === undefined) return { answers, missing }
    const { cluster } = clusterPeers.services.context
    const envelope: Envelope<Request> = { caller: callerOf(principal), request }
    const others = cluster.image().brokers.filter(({ brokerId }) => brokerId !== cluster.brokerId)
    const outcomes = await Promise.all(
      others.map(({ brokerId }) => this.askOne(clusterPeers, brokerId, question, envelope)),
    )
    for (const [index, outcome] of outcomes.entries()) {
      const { brokerId } = others[index]!
      if (typeof outcome === 'string') missing.push({ brokerId, reason: outcome })
      else answers.set(brokerId, outcome.answer)
    }
    return { answers, missing }
  }

  private async askOne<Request, Answer>(
    clusterPeers: ClusterPeers,
    brokerId: number,
    { subject, isAnswer }: BrokerQuery<Request, Answer>,
    envelope: Envelope<Request>,
  ): Promise<{ readonly answer: Answer } | MissingBroker['reason']> {
    if (!clusterPeers.isUp(brokerId)) return 'down'
    const openCount = this.open.get(brokerId) ?? 0
    if (openCount >= maxOpenQueries) return 'no answer'
    this.open.set(brokerId, openCount + 1)
    try {
      const answer = await clusterPeers.peers.ask(brokerId, subject, envelope, timeoutMs)
      // `isAnswer` checks what the type promises.
      return isAnswer(answer) ? { answer: answer as Answer } : 'no answer'
    } catch {
      return clusterPeers.isUp(brokerId) ? 'no answer' : 'down'
    } finally {
      this.open.set(brokerId, this.open.get(brokerId)! - 1)
    }
  }
}
