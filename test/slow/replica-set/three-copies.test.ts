/**
 * Three brokers' storage with real raft: rare orders of events one by one, and some seeded histories.
 * Runs on: the test process, everything inline. The judge of the simulation checks every step.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { InlineBroker } from '../../../bench/support/inline-shard.js'
import type { SetBroker } from '../../simulation/sets/set-broker.js'
import { runSetHistory } from '../../simulation/sets/set-history.js'
import { batchOf, forEver, holds, journalBytes } from '../../unit/replica-set/three.js'

const { NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER } = errorTable

describe('a partition with three copies', () => {
  holds('takes writes at its leader while one follower is frozen, and serves reads at the other', [], (three) => {
    const [frozen, follower] = three.followers as [SetBroker, SetBroker]
    frozen.frozenUntilMs = forEver
    expect(three.produce(follower, batchOf(0)).code).to.equal(NOT_LEADER_OR_FOLLOWER.code)
    expect(three.fetch(follower, 1)).to.include({ code: 0, highWatermark: 0 })
    expect(three.produce(three.leader, batchOf(0))).to.deep.equal({ code: 0, offset: 0 })
    three.wait(50)
    const { partitionLeaderEpoch } = new RecordBatchView(three.fetch(follower, 0).bytes)
    expect(partitionLeaderEpoch).to.equal(three.leader.sets.get(0)!.leadingTerm)
    expect(three.produce(three.leader, batchOf(7))).to.deep.equal({
      code: OUT_OF_ORDER_SEQUENCE_NUMBER.code,
      offset: 1,
    })
  })

  holds(
    'forgets what its leader accepted alone',
    ['leader-keeps-its-log-end', 'leader-keeps-its-sequences'],
    (three) => {
      const { leader } = three
      three.cutOff(leader, forEver)
      expect(three.produce(leader, batchOf(0)).code).to.equal(NOT_LEADER_OR_FOLLOWER.code)
      three.wait(1500)
      three.elect(leader)
      expect(three.fetch(leader, 0).highWatermark).to.equal(0)
      expect(three.produce(leader, batchOf(0))).to.deep.equal({ code: 0, offset: 0 })
      expect(three.fetch(leader, 0).highWatermark).to.equal(1)
    },
  )

  holds("doesn't let a replaced leader call a good sequence wrong", ['replaced-leader-refuses'], (three) => {
    const { leader } = three
    leader.frozenUntilMs = forEver
    three.wait(2000)
    const next = three.leadersOf(0).find((broker) => broker !== leader)!
    expect(three.produce(next, batchOf(0)).code).to.equal(0)
    leader.frozenUntilMs = 0
    expect(three.produce(leader, batchOf(1)).code).to.equal(NOT_LEADER_OR_FOLLOWER.code)
  })

  holds('tells a producer id that it may not know yet from one that nobody has', [], (three) => {
    const codeFor = (id: number) => three.produce(three.leader, batchOf(0, 20, id)).code
    expect([1_000_000, 2 ** 40].map(codeFor)).to.deep.equal([
      NOT_LEADER_OR_FOLLOWER.code,
      errorTable.UNKNOWN_PRODUCER_ID.code,
    ])
  })

  holds('keeps an entry without a majority while others turn the journal over', [], (three) => {
    const { leader, followers } = three
    three.produce(leader, batchOf(0))
    for (const follower of followers) follower.crash('power cut', forEver)
    expect(three.produce(leader, batchOf(1)).code).to.equal(NOT_LEADER_OR_FOLLOWER.code)
    three.fill(leader, 3 + leader.id)
    expect(three.fetch(leader, 0)).to.include({ code: 0, highWatermark: 1 })
    leader.crash('power cut', 0)
    followers[0]!.heal()
    three.wait(3000)
    expect(three.fetch(followers[0]!, 0).highWatermark).to.equal(2)
  })

  holds('refuses more than it can keep while its followers answer heartbeats only', [], (three) => {
    const { leader, network } = three
    const send = network.send.bind(network)
    network.send = (message, nowMs) =>
      (message.content.kind === 'raft' && message.content.bodies.length > 0) || send(message, nowMs)
    leader.run!.produce(0, batchOf(0, 40_000), () => undefined)
    expect(three.produce(leader, batchOf(1, 40_000)).code).to.equal(NOT_ENOUGH_REPLICAS.code)
    expect(three.produce(leader, batchOf(0), 3 + leader.id).code).to.equal(0)
  })

  holds('brings back a copy that ends below the log start, with its producers', ['gaps-forget-producers'], (three) => {
    const { leader } = three
    const away = three.followers[0]!
    away.crash('power cut', forEver)
    three.produce(leader, batchOf(0))
    three.fill(leader, 0)
    three.judge.ledgerOf(0).mayStartAt = 20
    three.ask((done) => leader.run!.deleteRecords(0, 20, done))
    three.becomeWell()
    away.crash('power cut', 0)
    three.elect(away)
    expect(three.fetch(away, 20)).to.include({ code: 0, logStartOffset: 20, highWatermark: 27 })
    expect(three.produce(away, batchOf(0))).to.deep.equal({ code: 0, offset: 0 })
  })

  holds("refuses a batch that fits its leader's journal, but not a follower's", [], (three) => {
    const { leader } = three
    leader.journalBytes *= 2
    leader.crash('kill', 0)
    three.elect(leader)
    expect(three.produce(leader, batchOf(0, 80_000)).code).to.equal(errorTable.MESSAGE_TOO_LARGE.code)
    expect(three.produce(leader, batchOf(0, 60_000)).code).to.equal(0)
  })

  holds('waits for its metadata before a copy counts as caught up', ['snapshot-ignores-old-image'], (three) => {
    const { leader } = three
    const away = three.followers[0]!
    away.crash('power cut', forEver)
    away.oldImageUntilMs = forEver
    const { partitionId } = three.createTopic('newer', 1).partitions[0]!
    three.fill(leader, partitionId)
    away.downUntilMs = 0
    three.wait(3000)
    three.becomeWell()
    expect(away.partitions.get(partitionId)!.highWatermark).to.equal(26)
  })

  holds('is not opened as a partition with one copy', [], ({ leader, image, random }) => {
    leader.crash('kill', forEver)
    const alone = {
      disk: leader.disk,
      random,
      image: MetadataImage.empty(image.clusterId),
      holder: leader.holder,
      shardCount: 1,
      journalBytes,
    }
    expect(() => new InlineBroker(alone, 0)).to.throw('replica set')
  })
})

describe('histories of replica sets', () => {
  it('lose nothing, and are the same for the same seed', () => {
    const counts = runSetHistory(10)
    expect(Math.min(counts.acknowledged, counts.crashes, counts.pulls)).to.be.above(0)
    expect(runSetHistory(10)).to.deep.equal(counts)
  })
})
