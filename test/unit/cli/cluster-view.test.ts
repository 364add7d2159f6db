/**
 * What `cluster status` says of a broker that is well, of one that is not, and of an older one.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { clusterLines } from '#src/cli/cluster-view.js'
import { coloursFor } from '#src/terminal/colours.js'

const GiB = 2 ** 30
const healthy = {
  version: '0.5.0',
  node: 'v24.1.0',
  pid: 4711,
  uptimeMs: 3 * 86_400_000 + 4 * 3_600_000,
  timeMs: 1_800_000_000_000,
  dataFolder: '/var/lib/streambus',
  topics: 12,
  partitions: 480,
  connections: 31,
  maxConnections: 10_000,
  subscriptions: 1,
  residentBytes: 300 * 2 ** 20,
  problem: null,
  diskFreeBytes: 120 * GiB,
  diskReserveBytes: GiB,
  damagedSegments: 0,
  shardDetails: [
    {
      shard: 0,
      partitions: 240,
      busyRatio: 0.123,
      journalUsedBytes: 5,
      journalCapacityBytes: 100,
      settleLagBytes: 2048,
    },
    { shard: 1, partitions: 240, busyRatio: 0.004, journalUsedBytes: 0, journalCapacityBytes: 100, settleLagBytes: 0 },
  ],
}

function shown(changes: object = {}): string {
  return clusterLines({ ...healthy, ...changes }, '127.0.0.1:9400', coloursFor({}, {})).join('\n')
}

describe('cluster status', () => {
  it('says in the first line that a broker is healthy, and shows its levels', () => {
    expect(shown()).to.equal(`StreamBus 0.5.0 at 127.0.0.1:9400 is healthy

  running for  3 d 4:00:00
  topics       12 with 480 partitions
  connections  31 of at most 10,000, 1 subscription
  disk         120 GiB free
  data folder  /var/lib/streambus
  process      pid 4711, 300 MiB of memory, Node.js v24.1.0

  SHARD  PARTITIONS   BUSY  JOURNAL  SETTLE LAG
      0         240   12 %      5 %       2 KiB
      1         240  0.4 %      0 %         0 B`)
  })

  it('says what is wrong and what to do, in 80 columns', () => {
    const journal = { ...healthy.shardDetails[1], journalUsedBytes: 95 }
    const cases: readonly (readonly [changes: object, first: RegExp, what: RegExp])[] = [
      [{ problem: { message: 'shard 1 is offline', remedy: 'Restart.' } }, /does not work/, /shard 1.*\n {2}Restart/],
      [{ diskFreeBytes: GiB / 2 }, /does not work/, /The disk is full: 512 MiB are free/],
      [{ diskFreeBytes: 1.5 * GiB }, /needs attention/, /nearly full: 1.5 GiB are free/],
      [{ transactionWaitMs: 120_000 }, /needs attention/, /waited 2 m for an open transaction/],
      [{ damagedSegments: 1 }, /does not work/, /1 damaged segment: /],
      [{ tlsExpiresAtMs: healthy.timeMs + 5.5 * 86_400_000 }, /needs attention/, /expires in 5 days/],
      [{ tlsExpiresAtMs: healthy.timeMs - 1 }, /does not work/, /has expired/],
      [{ connections: 9500 }, /needs attention/, /9,500 of at most 10,000 connections are open/],
      [{ shardDetails: [journal] }, /needs attention/, /journal of shard 1 is nearly full/],
    ]
    for (const [changes, first, what] of cases) {
      const text = shown(changes)
      expect(text.split('\n')[0]).to.match(first)
      expect(text).to.match(what)
      for (const line of text.split('\n')) expect(line.length, line).to.be.at.most(80)
    }
  })

  it('names the consumers that are behind', () => {
    const slow = { topic: 'orders', partition: 3, principal: 'shop', address: '10.0.0.7', nextOffset: 5, lag: 12_345 }
    const text = shown({ slowestSubscriptions: [slow, { ...slow, partition: 12, lag: 7, topic: 'x'.repeat(200) }] })
    expect(text).to.match(/CONSUMER +ADDRESS\n +12,345 +orders +3 +shop +10\.0\.0\.7\n/)
    for (const line of text.split('\n')) expect(line.length, line).to.be.at.most(80)
  })
})
