/**
 * Compressed batches: unpacked and checked before they reach a shard, in the order in which they came.
 * Runs on: the test process; the shard is a fake one that takes everything.
 */
import { expect } from 'chai'
import { anyKeys } from '#core/storage/log/key-rules.js'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { BatchLayout, batchProblems, codecNames, RecordBatchView } from '#core/storage/log/record-batch.js'
import { readFetchResponse } from '#core/wire/protocol/codecs.generated.js'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { nodePacker } from '#src/client/platform/node-packers.js'
import { PackedBatches } from '#core/frontend/compression/packed-batches.js'
import { quicklyChecked } from '#core/frontend/compression/quick-check.js'
import { codecs as realCodecs } from '#src/broker/gateway/unpackers.js'
import { eventLoop } from '#src/broker/gateway/event-loop.js'
import { anonymous, Principal } from '#core/frontend/auth/principal.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import type { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { batchAround, baseTimestamp, recordsOf } from '../../support/faulty-batches.js'
import { faultyPackedBatches } from '../../support/unreadable-batches.js'
import { batchesIn, batchOf, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { ThreadGate, turnMs } from '#core/frontend/fair/thread-gate.js'
import { Random } from '../../../bench/support/random.js'

const MiB = 1024 * 1024
const packs = codecNames.slice(1).map((name) => nodePacker(name as 'gzip')!.pack)

const producedOf = (bytes: Uint8Array, token = 0): ProducedBatch => ({
  token,
  partitionId: 1,
  acks: -1,
  bytes,
  start: 0,
  length: bytes.length,
  startedMs: 0,
})

describe('the broker', () => {
  it('unpacks no more than 64 MiB at a time', async () => {
    const batch = batchAround(packs[0]!(new Uint8Array(30 * MiB)), { count: 3, codec: 1 })
    const owner = { produced: () => undefined, principal: anonymous }
    const proxy = { largestBatchBytes: batch.length } as ShardProxy
    const started: (() => void)[] = []
    const unpacker = () => () => new Promise<never>((_, fail) => started.push(() => fail(new Error('enough'))))
    const codecs = { prepare: () => undefined, unpackerOf: unpacker }
    const batches = new PackedBatches(
      { nowMs: eventLoop.nowMs, turns: new ThreadGate(eventLoop) },
      { usedBytes: 0, maxBytes: MiB },
      () => undefined,
      codecs,
    )
    for (let token = 0; token < 5; token++) {
      expect(batches.produce(proxy, owner, producedOf(batch, token))).to.equal(0)
    }
    for (const expected of [2, 3, 4, 5, 5]) {
      await nextTurn()
      expect(started).to.have.length(expected)
      started[expected - 2]!()
    }
  })

  it("unpacks a small batch before the rest of another principal's large ones", async () => {
    const packed = (sizeBytes: number) => batchAround(packs[0]!(new Uint8Array(sizeBytes)), { count: 3, codec: 1 })
    const proxy = { largestBatchBytes: MiB } as ShardProxy
    const started: { sizeBytes: number; finish: () => void }[] = []
    const unpacker = () => (_: Uint8Array, sizeBytes: number) =>
      new Promise<never>((_resolve, fail) => started.push({ sizeBytes, finish: () => fail(new Error('enough')) }))
    const codecs = { prepare: () => undefined, unpackerOf: unpacker }
    const batches = new PackedBatches(
      { nowMs: eventLoop.nowMs, turns: new ThreadGate(eventLoop) },
      { usedBytes: 0, maxBytes: 8 * MiB },
      () => undefined,
      codecs,
    )
    const accounts = new Accounts()
    const send = (name: string, batch: Uint8Array) => {
      const principal = new Principal({ name, roles: ['produce'], topics: ['*'] }, name)
      const owner = { produced: () => undefined, principal, account: accounts.named(name) }
      expect(batches.produce(proxy, owner, producedOf(batch))).to.equal(0)
    }
    const large = packed(60 * MiB)
    for (let count = 0; count < 20; count++) send('greedy', large)
    for (let count = 0; count < 3; count++) send('modest', packed(5 * MiB))
    for (let index = 0; index < 4; index++) {
      await nextTurn()
      started[index]!.finish()
    }
    const sizes = started.slice(0, 4).map(({ sizeBytes }) => Math.round(sizeBytes / MiB))
    expect(sizes).to.deep.equal([60, 5, 5, 5])
  })

  it("checks small lz4 batches in later steps when their sender's time is up, and keeps their order", async () => {
    let [clockMs, fullCheckCount] = [0, 0]
    const loop = { ...eventLoop, nowMs: () => clockMs }
    const codecs: typeof realCodecs = {
      ...realCodecs,
      unpackerOf(codec) {
        fullCheckCount++
        return realCodecs.unpackerOf(codec)
      },
      unpackAtOnce(codec, bytes) {
        clockMs += turnMs / 2
        return realCodecs.unpackAtOnce!(codec, bytes)
      },
    }
    const budget = { usedBytes: 0, maxBytes: MiB }
    const batches = new PackedBatches({ ...loop, turns: new ThreadGate(loop) }, budget, () => undefined, codecs)
    const sent: Buffer[] = []
    const events: string[] = []
    const owner = { produced: ({ token }: { token: number }) => events.push(`refused ${token}`), principal: anonymous }
    const produce = (_: unknown, { token, bytes }: ProducedBatch): number => {
      events.push(`${sent[token]!.equals(bytes) ? 'stored' : 'damaged'} ${token}`)
      return 0
    }
    for (const [token, offsetDelta] of [0, 0, 0, 7, 0].entries()) {
      const value = { text: new Random(token).hex(6000) }
      const batch = batchAround(packs[2]!(recordsOf([{ offsetDelta, value }])), { count: 1, codec: 3 })
      sent.push(Buffer.from(batch))
      expect(batches.produce({ largestBatchBytes: MiB, produce }, owner, producedOf(batch, token))).to.equal(0)
      batch.fill(0)
    }
    expect(events).to.deep.equal([])
    await nextTurn()
    expect(events, 'one turn').to.deep.equal(['stored 0', 'stored 1'])
    while (batches.isWaiting(owner)) await nextTurn()
    expect(events.slice(2)).to.deep.equal(['stored 2', 'refused 3', 'stored 4'])
    expect([fullCheckCount, budget.usedBytes]).to.deep.equal([1, 0])
  })
})

describe('the quick check of a small batch', () => {
  const limits = { timestampBeforeMaxMs: 1000, timestampAfterMaxMs: 1000 }
  const packedOf = (records: object[]) =>
    new RecordBatchView(batchAround(packs[2]!(recordsOf(records)), { count: records.length, codec: 3 }))
  const check = (batch: RecordBatchView, rules = {}) =>
    quicklyChecked(batch, realCodecs.unpackAtOnce!, { keys: anyKeys, limits, nowMs: baseTimestamp, ...rules })
  const passes = (records: object[], rules = {}) => check(packedOf(records), rules) !== undefined

  it('corrects the max timestamp, but never the CRC of a damaged batch', () => {
    const [sound, damaged] = [0, 1].map(() => packedOf([{}, { timestampDelta: 5 }]))
    damaged.bytes[BatchLayout.baseSequenceAt] ^= 1
    for (const batch of [sound, damaged]) check(batch)
    expect([sound.maxTimestamp, sound.validate(), damaged.validate()]).to.deep.equal([baseTimestamp + 5, 'ok', 'crc'])
  })

  it('passes only what needs no refusal, and little time', () => {
    expect(passes([{}, { timestampDelta: -500 }])).to.equal(true)
    expect(passes([{}], { keys: { ...anyKeys, needsKeys: true } }), 'no key').to.equal(false)
    expect(passes([{}, { timestampDelta: -5000 }]), 'too old').to.equal(false)
    expect(passes([{}], { nowMs: baseTimestamp - 5000 }), 'too new').to.equal(false)
    expect(passes(Array(50_001).fill({})), 'too many').to.equal(false)
    expect(passes(Array(110).fill({ value: { text: 'x'.repeat(10_000) } })), 'too large').to.equal(false)
  })
})

describe('compressed batches', () => {
  let fixture: GatewayFixture
  let client: RawClient
  let partitionId = 0

  before(async () => {
    fixture = await GatewayFixture.open({ partitions: 16 })
    client = await fixture.connect()
  })
  after(() => fixture.close())
  beforeEach(() => partitionId++)

  async function stored(): Promise<Uint8Array> {
    const { body } = await client.fetch({ partitionId, offset: 0, maxBytes: 1 << 20, minBytes: 0, maxWaitMs: 0 })
    return readFetchResponse(new ByteReader(body)).batches
  }

  it('are refused when consumers could not read them', async () => {
    for (const { name, make } of faultyPackedBatches) {
      expect((await client.produce(partitionId, make())).error, name).to.not.equal(undefined)
    }
    expect(await stored()).to.have.length(0)
  })

  it('are refused with what is wrong, and the record', async () => {
    const refusal = async (codec: number, records: Uint8Array, count = 3) => {
      const { error } = await client.produce(partitionId, batchAround(records, { count, codec }))
      return [errorNameOf(error!.code), error!.message.replace(/^t partition \d+: the batch /, '')]
    }
    const wrongDelta = recordsOf([{}, {}, { offsetDelta: 7 }])
    for (const [index, pack] of packs.entries()) {
      const codec = index + 1
      expect(await refusal(codec, pack(wrongDelta))).to.deep.equal([
        'INVALID_RECORD',
        `${batchProblems.offsetDelta[1]} (record 2, counted from 0)`,
      ])
      expect(await refusal(codec, new Uint8Array(40).fill(90))).to.deep.equal([
        'INVALID_RECORD',
        batchProblems.packed[1],
      ])
      expect(await refusal(codec, pack(wrongDelta), 2 ** 31 - 1)).to.deep.equal([
        'INVALID_RECORD',
        batchProblems.packedCount[1],
      ])
      // snappy packs this to 3 MB, more than a ring takes.
      if (codecNames[codec] === 'snappy') continue
      expect(await refusal(codec, pack(new Uint8Array(65 * MiB)))).to.deep.equal([
        'MESSAGE_TOO_LARGE',
        batchProblems.packedSize[1],
      ])
    }
  })

  for (const [index, pack] of packs.entries()) {
    const codec = index + 1
    it(`get the max timestamp of their records (${codecNames[codec]})`, async () => {
      const records = pack(recordsOf([{}, { timestampDelta: 5000 }, { timestampDelta: 10 }]))
      const { error } = await client.produce(partitionId, batchAround(records, { count: 3, codec, maxTimestamp: 0 }))
      expect(error).to.equal(undefined)
      const batch = new RecordBatchView(await stored())
      expect([batch.maxTimestamp, batch.validate()]).to.deep.equal([baseTimestamp + 5000, 'ok'])
    })
  }

  it('of one connection keep their order, also before batches that are not compressed', async () => {
    const large = recordsOf(Array.from({ length: 50_000 }, () => ({})))
    const sent = [
      client.produce(partitionId, batchAround(packs[0]!(large), { count: 50_000, codec: 1 })),
      client.produce(partitionId, batchOf(2)),
      client.produce(partitionId, batchAround(packs[1]!(recordsOf([{}])), { count: 1, codec: 2 })),
      client.produce(partitionId, batchAround(packs[2]!(recordsOf([{}, {}])), { count: 2, codec: 3 })),
    ]
    // Nothing is answered with acks 0.
    void client.produce(partitionId, batchOf(3), 0)
    sent.push(client.produce(partitionId, batchOf(4)))
    for (const { error } of await Promise.all(sent)) expect(error).to.equal(undefined)
    expect(batchesIn(await stored()).map(({ count }) => count)).to.deep.equal([50_000, 2, 1, 2, 3, 4])
  })
})
