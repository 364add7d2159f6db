/**
 * Closes the connection that a group member has abandoned, once the member commits on a new one.
 * Runs on: Kafka worker. Touches: connections, to close them.
 *
 * After a network fault, TCP still delivers what a client sent before it gave up, up to minutes later. Kafka's commits
 * have no sequence number, so such a late commit would replace newer ones that were acknowledged.
 */
import { createHash } from 'node:crypto'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Siblings } from './siblings/siblings.js'

export interface CommitConnection {
  readonly principal: { readonly name: string }
  readonly openedMs: number
  /** When a request last began to arrive, or was answered. */
  readonly progressMs: number
  readonly isKeptWaiting: boolean
  close(): void
}

/** A client with a pool opens another connection while it waits for an answer, which may just have been sent. */
const answerTravelMs = 500

export class CommitConnections {
  private readonly byMember = new Map<string, CommitConnection>()
  /** The members of each connection, least recent first. */
  private readonly membersOf = new Map<CommitConnection, Set<string>>()
  private readonly siblings: Pick<Siblings, 'ask'> | undefined

  constructor(siblings?: Pick<Siblings, 'ask'>) {
    this.siblings = siblings
  }

  /** Await it before the commit is stored. */
  commits(connection: CommitConnection, group: string, memberId: string): Promise<void> | undefined {
    // Consumers that assign their own partitions have no member id, so nothing identifies them.
    if (memberId === '') return undefined
    // A digest, because the client chooses the length of these names.
    const names = JSON.stringify([connection.principal.name, group, memberId])
    const member = createHash('sha256').update(names).digest('base64')
    const isKnown = this.byMember.get(member) === connection
    const { openedMs } = connection
    this.moved(member, openedMs)
    this.remember(connection, member)
    return isKnown ? undefined : this.siblings?.ask({ kind: 'commits', member, openedMs })
  }

  /** Call it when the member commits on a connection from that time. The threads of a process share their clock. */
  moved(member: string, openedMs: number): void {
    const previous = this.byMember.get(member)
    if (previous === undefined) return
    this.byMember.delete(member)
    this.membersOf.get(previous)!.delete(member)
    if (!previous.isKeptWaiting && previous.progressMs + answerTravelMs < openedMs) previous.close()
  }

  /** Call it when the connection has closed. */
  delete(connection: CommitConnection): void {
    for (const member of this.membersOf.get(connection) ?? []) this.byMember.delete(member)
    this.membersOf.delete(connection)
  }

  private remember(connection: CommitConnection, member: string): void {
    const members = this.membersOf.get(connection) ?? new Set()
    this.membersOf.set(connection, members.add(member))
    this.byMember.set(member, connection)
    if (members.size <= fixedLimits.kafkaMembersPerConnection) return
    const [oldest] = members
    members.delete(oldest!)
    this.byMember.delete(oldest!)
  }
}
