/**
 * Batches for clients that lack their codec: unpacked by the broker, in order, within the credit.
 * Runs on: the test process, over a fake shard.
 */
import { expect } from 'chai'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { BatchLayout, codecNames, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { PlainBatches } from '#core/frontend/compression/plain-batches.js'
import { UnpackingBudget } from '#core/frontend/compression/unpacking-budget.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { nodePacker } from '#src/client/platform/node-packers.js'
import { codecs as brokerCodecs } from '#src/broker/gateway/unpackers.js'
import { GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'
import { Account } from '#core/frontend/fair/account.js'

/** A batch of one codec whose values begin with the codec's name. */
function packed(codec: number, count = 3, valueBytes = 100): Uint8Array {
  const builder = new RecordBatchBuilder()
  const name = codecNames[codec]!
  for (let index = 0; index < count; index++) {
    builder.append(null, Buffer.from(`${name} ${index} `.padEnd(valueBytes, 'x')), 1000 + index)
  }
  const pack = codec === 0 ? undefined : nodePacker(name as 'gzip')!.pack
  const compress =
    pack === undefined
      ? undefined
      : (_: number, bytes: Uint8Array, start: number, end: number) => pack(bytes.subarray(start, end))
  return builder.finish({ codec, compress }).slice()
}

/** Codec and values of each batch; checks that they are whole. */
function contentOf(bytes: Uint8Array): string[] {
  const found: string[] = []
  for (let at = 0; at < bytes.length;) {
    const batch = new RecordBatchView(bytes, at)
    expect(batch.validate()).to.equal('ok')
    const name = codecNames[batch.codec]!
    const unpack = (_: number, all: Uint8Array, start: number, end: number, most: number) =>
      nodePacker(name as 'gzip')!.unpack(all.subarray(start, end), most)!
    const reader = new RecordReader().over(batch, unpack)
    while (reader.next()) {
      const [codec, index] = Buffer.from(reader.value!).toString().split(' ')
      found.push(`${reader.offset} ${name}: ${codec} ${index}`)
    }
    at += batch.sizeBytes
  }
  return found
}

describe('a client that lacks codecs', () => {
  let fixture: GatewayFixture
  let client: RawClient

  beforeEach(async () => {
    fixture = await GatewayFixture.open()
    client = await fixture.connect()
    await client.ask('AcceptCodecs', (body) => codecs.writeAcceptCodecsRequest(body, { codecs: ['gzip', 'brotli'] }))
    for (const codec of [0, 1, 2, 3, 4, 0, 4])
      expect((await client.produce(0, packed(codec, 1))).error).to.equal(undefined)
  })

  afterEach(() => fixture.close())

  const expected = [
    '0 none: none 0',
    '1 gzip: gzip 0',
    '2 none: snappy 0',
    '3 none: lz4 0',
    '4 none: zstd 0',
    '5 none: none 0',
    '6 none: zstd 0',
  ]

  it('fetches batches that it can read', async () => {
    const { body } = await client.fetch({ partitionId: 0, offset: 0, maxBytes: 1 << 20, minBytes: 0, maxWaitMs: 0 })
    expect(contentOf(codecs.readFetchResponse(new ByteReader(body)).batches)).to.deep.equal(expected)
  })

  it('is sent batches that it can read, in their order', async () => {
    const request = { subscriptionId: 1, partitionId: 0, offset: 0, creditBytes: 1 << 20 }
    await client.subscribe(request)
    await client.produce(0, packed(2, 1))
    await client.produce(0, packed(0, 1))
    const received = () => client.deliveries().flatMap(({ batches }) => contentOf(batches))
    await client.until(() => received().length === 9)
    expect(received()).to.deep.equal([...expected, '7 none: snappy 0', '8 none: none 0'])
  })

  it('pays with its credit for what it gets, not for what is in the log', async () => {
    const large = packed(2, 100, 1000)
    await client.produce(1, large)
    const request = { subscriptionId: 1, partitionId: 1, offset: 0, creditBytes: 20_000 }
    expect(large.length).to.be.lessThan(20_000)
    await client.subscribe(request)
    await client.until(() => client.deliveries().length === 1)
    const { batches } = client.deliveries()[0]!
    expect(batches.length).to.be.greaterThan(100_000)
    await client.produce(1, packed(0, 1))
    client.grant(1, batches.length - 20_000)
    await client.ask('Ping')
    expect(client.deliveries()).to.have.length(1)
    client.grant(1, 1)
    await client.until(() => client.deliveries().length === 2)
  })
})

describe('a batch stays packed', () => {
  const options = {
    readable: 1,
    codecs: brokerCodecs,
    turns: { turn: () => undefined },
    unpackingBudget: new UnpackingBudget(() => 0),
    account: new Account('reader'),
    maxBytes: 10_000,
  }

  it('when it is damaged, too large, or of a codec that the broker lacks', async () => {
    const damaged = packed(4)
    damaged.fill(255, 70, 90)
    const large = packed(2, 20, 1000)
    const unknown = packed(1)
    unknown[22] = 6
    // This one unpacks, so only its CRC reveals the damage.
    const misdated = packed(1)
    misdated[BatchLayout.baseTimestampAt + 7] ^= 1
    for (const batch of [damaged, misdated, large, unknown]) {
      const part = (await new PlainBatches(batch, options).next())!
      expect(Buffer.concat(part.chunks)).to.deep.equal(Buffer.from(batch))
    }
  })

  it('and others around it are unpacked, a quarter of a megabyte at a time', async () => {
    const batches = Buffer.concat(Array.from({ length: 100 }, () => packed(3, 9, 1000)))
    const plain = new PlainBatches(batches, { ...options, maxBytes: 1 << 20 })
    const sizes: number[] = []
    let packedBytes = 0
    for (let part = await plain.next(); part !== undefined; part = await plain.next()) {
      sizes.push(part.sizeBytes)
      packedBytes += part.packedBytes
    }
    expect(packedBytes).to.equal(batches.length)
    expect(sizes.length).to.be.within(4, 5)
    expect(Math.max(...sizes)).to.be.lessThan(256 * 1024 + 1)
  })
})
