/**
 * Every name that Kafka takes for a group or a transactional id: over a restart, and in each of our tools.
 * Runs on: the test process, a broker in it, and the command line.
 */
import { expect } from 'chai'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { until } from '../support/cluster-fixture.js'
import { type KafkaClient, readResponse, requestFrame } from '../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../support/kafka-fixture.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const longest = `${'€'.repeat(10_922)}x`
const withControls = 'a\nb\0\u001b[2J'
const names = ['', '..', 'a"b\\', 'a_b_', withControls, longest, '\ufeff🚌'].sort()
const topics = [
  {
    name: 'orders',
    topicId: zeroUuid,
    partitionIndexes: [39],
    partitions: Array.from({ length: 40 }, (_, partitionIndex) => {
      return { partitionIndex, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' }
    }),
  },
]

describe('names of groups', () => {
  let dataFolder: string
  let fixture: KafkaFixture
  let kafka: KafkaClient

  const start = async () => {
    fixture = await KafkaFixture.start({ temporary: false, dataFolder, journalMemoryBytes: 4 << 20 })
    kafka = await fixture.connect()
  }
  const cli = (...args: string[]) => runCli([...args, '--server', `127.0.0.1:${fixture.broker.port}`])
  const http = (path: string, method = 'GET') => fetch(`http://127.0.0.1:${fixture.broker.port}${path}`, { method })
  const listed = async () => (await kafka.ask('ListGroups')).groups.map(({ groupId }) => groupId)

  before(async () => {
    dataFolder = temporaryFolder()
    await start()
    await kafka.createTopic('orders', 40)
    await kafka.produce('orders', batchOf(['a', 'b']))
    for (const groupId of names) await kafka.ask('OffsetCommit', { groupId, topics }, 8)
    await fixture.broker.close()
    await start()
  })

  after(() => fixture.broker.close())

  it('keep their offsets over a restart', async () => {
    expect(await listed()).to.deep.equal(names)
    for (const groupId of names) {
      const [stored] = (await kafka.ask('OffsetFetch', { groupId, topics }, 7)).topics[0]!.partitions
      const [described] = (await kafka.ask('DescribeGroups', { groups: [groupId] })).groups
      expect([stored!.committedOffset, described!.groupState]).to.deep.equal([1, 'Empty'])
    }
  })

  it('have a time series each', async () => {
    let lines: string[] = []
    await until('all groups are in the metrics', async () => {
      lines = (await (await http('/metrics')).text()).match(/^streambus_group_lag_records\{.{1,300}\} 1$/gm) ?? []
      return lines.length === names.length
    })
    expect(new Set(lines).size).to.equal(names.length)
    expect(lines).to.include(String.raw`streambus_group_lag_records{group="a\"b\\"} 1`)
  })

  it('are listed and described over HTTP', async () => {
    const found: string[] = []
    for (let after: string | null = ''; after !== null;) {
      const answer = await http(`/v1/groups?limit=1&after=${encodeURIComponent(after)}`)
      const page = (await answer.json()) as { items: { group: string }[]; aliases?: object; next: string | null }
      for (const { group } of page.items) {
        const [inPath] = Object.entries(page.aliases ?? {}).find(([, name]) => name === group) ?? [group]
        found.push(((await (await http(`/v1/groups/${encodeURIComponent(inPath)}`)).json()) as { group: string }).group)
      }
      after = page.next
    }
    expect(found).to.deep.equal(names)
  })

  it('take members, unless they are empty', async () => {
    const join = { sessionTimeoutMs: 60_000, protocolType: 'any', protocols: [{ name: '', metadata: Buffer.alloc(1) }] }
    const subscription = { memberId: 'm'.repeat(5000), rebalanceTimeoutMs: 1000, subscribedTopicNames: ['orders'] }
    for (const groupId of [withControls, longest]) {
      const { memberId, errorCode } = await kafka.ask('JoinGroup', { ...join, groupId, groupInstanceId: longest })
      await kafka.ask('LeaveGroup', { groupId, memberId }, 2)
      const joined = await kafka.ask('ConsumerGroupHeartbeat', { ...subscription, groupId })
      const left = await kafka.ask('ConsumerGroupHeartbeat', { ...subscription, groupId, memberEpoch: -1 })
      expect([errorCode, joined.errorCode, left.errorCode]).to.deep.equal([0, 0, 0])
    }
    expect(await kafka.ask('JoinGroup', { ...join, groupId: '' })).to.include({ errorCode: 24 })
  })

  it("may be in another encoding, whose bytes are replaced as in Kafka's broker", async () => {
    const frame = requestFrame('FindCoordinator', { coordinatorKeys: ['k?se'] }, 4)
    frame[frame.indexOf('k?se') + 1] = 0xe4
    const { coordinators } = readResponse('FindCoordinator', 4, (await kafka.exchange(frame))!)
    expect(coordinators[0]).to.include({ key: 'k\ufffdse', errorCode: 0 })
  })

  it('are transactional ids as well', async () => {
    for (const transactionalId of [withControls, longest]) {
      const producer = await kafka.ask('InitProducerId', { transactionalId, transactionTimeoutMs: 600_000 })
      await kafka.ask('AddOffsetsToTxn', { ...producer, transactionalId, groupId: longest })
      const { stdout } = await cli('transaction', 'abort', aliasOf(transactionalId), '--yes')
      expect(stdout).to.equal(`aborted the transaction of "${aliasOf(transactionalId)}"\n`)
    }
    for (const line of fixture.logs) expect(line).to.match(/^\P{Cc}{1,2000}$/u)
  })

  it('are deleted by what `group list` shows', async () => {
    const rows = (await cli('group', 'list')).stdout.trimEnd().split('\n').slice(1)
    expect(rows).to.have.lengthOf(names.length)
    for (const row of rows) expect(row).to.match(/^\P{Cc}{1,200}$/u)
    const shown = rows.map((row) => row.split(' ')[0]!).find((name) => name.startsWith(String.raw`a\nb`))!
    expect((await cli('group', 'delete', shown, '--yes')).stdout).to.equal(`deleted group ${shown}\n`)
    await cli('group', 'delete', '', '--yes')
    expect((await http(`/v1/groups/${encodeURIComponent(aliasOf(longest))}`, 'DELETE')).status).to.equal(204)
    expect(await listed()).to.deep.equal(names.filter((name) => !['', withControls, longest].includes(name)))
  })
})
