/**
 * A member that speaks the protocol of groups and reads no records, so that one process can run a thousand.
 * Runs on: main. Touches: a connection.
 */
import { randomUUID } from 'node:crypto'
import { Api, type GroupPartition, readGroupChangedPush } from '#core/wire/protocol/codecs.generated.js'
import type { Connection } from '#src/client/connection.js'
import { commitOffsets, heartbeat, joinGroup, leaveGroup, syncGroup } from '#src/client/processing/group-calls.js'

/** The defaults of the client. */
const settings = {
  instanceId: '',
  pattern: '',
  assignor: 'uniform',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 300_000,
  leaseMs: 300_000,
  clientName: 'bench-groups',
  labels: [],
}

export class BareMember {
  owned: readonly GroupPartition[] = []
  heartbeatMs = 0
  /** When the broker last announced a change. */
  notifiedAtMs = 0
  /** Why a heartbeat or a sync failed. */
  failure: Error | undefined
  private readonly connection: Connection
  private readonly identity: { readonly group: string; readonly memberId: string; memberEpoch: number }
  private steps: Promise<void> = Promise.resolve()
  private isSyncDue = false
  private timer: NodeJS.Timeout | undefined

  /** The member needs the connection for itself. */
  constructor(connection: Connection, group: string) {
    this.connection = connection
    this.identity = { group, memberId: randomUUID(), memberEpoch: 0 }
    const ignore = (): void => undefined
    connection.addUser({
      ready: ignore,
      lost: ignore,
      refused: ignore,
      tick: ignore,
      pushed: (api, body) => {
        if (api !== Api.GroupChanged || readGroupChangedPush(body).memberId !== this.identity.memberId) return
        this.notifiedAtMs = performance.now()
        this.syncSoon()
      },
    })
  }

  join(topic: string): Promise<void> {
    const request = joinGroup({ ...settings, ...this.identity, topics: [topic] })
    this.steps = this.connection.request(request).then(({ memberEpoch, heartbeatMs, assigned }) => {
      this.identity.memberEpoch = memberEpoch
      this.heartbeatMs = heartbeatMs
      this.owned = assigned
      // Members of a real group don't beat in step.
      this.beatIn(Math.random() * heartbeatMs)
    })
    return this.steps
  }

  /** Commits offset 1 of the member's first partition. */
  async commit(): Promise<void> {
    const { topicId, partition } = this.owned[0]!
    const { group, memberId, memberEpoch } = this.identity
    const offsets = [{ topicId, partition, offset: 1, leaderEpoch: -1, metadata: '' }]
    const { problems } = await this.connection.request(commitOffsets({ group, memberId, memberEpoch, offsets }))
    if (problems.length > 0) throw new Error(problems[0]!.message)
  }

  /** Leaves the group and closes the connection. */
  async leave(): Promise<void> {
    await this.steps
    clearTimeout(this.timer)
    await this.connection.request(leaveGroup(this.identity))
    this.connection.close()
  }

  private beatIn(delayMs: number): void {
    this.timer = setTimeout(() => {
      if (this.failure === undefined) this.beatIn(this.heartbeatMs)
      this.enqueue(async () => {
        const { mustSync } = await this.connection.request(heartbeat({ ...this.identity, idleMs: 0 }))
        if (mustSync) this.syncSoon()
      })
    }, delayMs).unref()
  }

  private syncSoon(): void {
    if (this.isSyncDue) return
    this.isSyncDue = true
    this.enqueue(async () => {
      this.isSyncDue = false
      const answer = await this.connection.request(syncGroup({ ...this.identity, owned: this.owned }))
      const revoked = new Set(answer.revoked.map(({ partition }) => partition))
      this.identity.memberEpoch = answer.memberEpoch
      this.owned = answer.assigned.filter(({ partition }) => !revoked.has(partition))
      if (revoked.size > 0) this.syncSoon()
    })
  }

  private enqueue(step: () => Promise<void>): void {
    this.steps = this.steps.then(step).catch((error: Error) => {
      this.failure ??= error
    })
  }
}
