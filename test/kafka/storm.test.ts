/**
 * A rebalance storm: more joins wait than the reply ring could hold, then members leave and crash in waves.
 * Runs on: the test process, a broker in it.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { until } from '../support/cluster-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'
import { batchOf } from '../support/kafka-fixture.js'
import { type KafkaBrokers, oneBroker } from './brokers.js'
import { patienceMs } from './program.js'

const groupId = 'storm'
const memberCount = 1200
const protocols = [{ name: 'numbers', metadata: new Uint8Array(100) }]

/** The leader gives each member a different number. */
class Member {
  share = ''
  readonly client: KafkaClient
  private readonly name = { groupId, memberId: '', generationId: -1 }
  private readonly sessionTimeoutMs: number

  constructor(client: KafkaClient, sessionTimeoutMs: number) {
    this.client = client
    this.sessionTimeoutMs = sessionTimeoutMs
  }

  /** Until its connection is closed. */
  async run(): Promise<void> {
    for (;;) {
      let error = await this.join()
      while (error === 'NONE') {
        await delay(500)
        error = errorNameOf((await this.client.ask('Heartbeat', this.name)).errorCode)
      }
      this.share = ''
      if (error !== 'REBALANCE_IN_PROGRESS') throw new Error(error)
    }
  }

  async join(): Promise<string> {
    const { client, name, sessionTimeoutMs } = this
    const joined = await client.ask('JoinGroup', { ...name, sessionTimeoutMs, protocolType: 'storm', protocols })
    if (joined.errorCode !== 0) return errorNameOf(joined.errorCode)
    name.memberId = joined.memberId
    name.generationId = joined.generationId
    const assignments = joined.members.map(({ memberId }, at) => ({ memberId, assignment: Buffer.from(`${at}`) }))
    const { errorCode, assignment } = await client.ask('SyncGroup', { ...name, assignments })
    this.share = `${name.generationId}/${Buffer.from(assignment).toString()}`
    return errorNameOf(errorCode)
  }

  get memberId(): string {
    return this.name.memberId
  }
}

describe('a rebalance storm', () => {
  let brokers: KafkaBrokers
  let bystander: KafkaClient
  const members = new Set<Member>()
  const failures: unknown[] = []

  before(async () => {
    brokers = await oneBroker({ replyRingBytes: 1 << 20 })
    bystander = await KafkaClient.connect(brokers.bootstrap)
    await bystander.createTopic('orders')
  })

  after(() => brokers?.close())

  const connected = async (sessionMs = 600_000) => new Member(await KafkaClient.connect(brokers.bootstrap), sessionMs)

  function start(member: Member): void {
    members.add(member)
    member.run().catch((error: unknown) => members.has(member) && failures.push(error))
  }

  /** Meanwhile another client writes through the same rings. */
  const untilWhileWriting = (what: string, condition: () => unknown) =>
    until(
      what,
      async () => {
        expect((await bystander.produce('orders', batchOf(['apples']))).errorCode).to.equal(0)
        expect(failures).to.deep.equal([])
        return condition()
      },
      patienceMs,
    )

  const untilShared = () =>
    untilWhileWriting('all have different shares of one generation', () => {
      const shares = new Set(Array.from(members, ({ share }) => share))
      const [generation] = [...shares][0]!.split('/')
      return [...members].every((_, number) => shares.has(`${generation}/${number}`))
    })

  const untilListed = (count: number) =>
    untilWhileWriting(`${count} members`, async () => (await brokers.client.admin().listGroups())[0]?.members === count)

  async function joinBehindSlowMember(): Promise<void> {
    const slow = await connected()
    await slow.join()
    while (members.size < memberCount) start(await connected())
    await untilListed(memberCount + 1)
    start(slow)
    await untilShared()
  }

  it(`keeps serving others while ${memberCount} joins wait`, joinBehindSlowMember)

  it('settles after members have come, left and crashed, and drops none of the others', async () => {
    if (members.size === 0) await joinBehindSlowMember()
    for (const member of [...members].slice(0, 200)) {
      members.delete(member)
      member.client.close()
      await bystander.ask('LeaveGroup', { groupId, memberId: member.memberId }, 2)
      start(await connected())
      const crashing = await connected(3000)
      crashing.run().catch(() => undefined)
      setTimeout(() => crashing.client.close(), 50)
    }
    await untilListed(members.size)
    await untilShared()
  })
})
