/**
 * The machine of streams with its loader: appends, memory, lifetimes and limits.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { lookUpStream } from '#core/frontend/streams/look-up-stream.js'
import { pack } from '#core/coordinators/streams/packing.js'
import { requestLayout } from '#core/coordinators/streams/stream-messages.js'
import { MachineFixture, plain } from './machine-fixture.js'

const head = { kind: 'head', touches: false } as const
const from = (id: string, epoch: number, seq: number) => ({ producer: { id, epoch, seq } })

describe('the machine of streams', () => {
  let streams: MachineFixture

  beforeEach(async () => {
    streams = new MachineFixture(8000)
    await streams.create('a')
  })

  async function crowdOut(): Promise<void> {
    for (let index = 0; index < 30; index++) await streams.head(`other/${index}`)
  }

  const appends = [
    [from('p', 1, 1), 'gap'],
    [from('p', 1, 0), 'appended'],
    [from('p', 1, 0), 'repeated'],
    [from('p', 1, 2), 'gap'],
    [from('p', 0, 1), 'staleEpoch'],
    [from('p', 2, 1), 'epochNotAtZero'],
    [from('p', 2, 0), 'appended'],
    [{ contentType: 'TEXT/plain; charset=utf-8', seq: 'b' }, 'appended'],
    [{ seq: 'b' }, 'staleSeq'],
    [{ contentType: 'text/html' }, 'wrongType'],
    [{ firstOffset: 7 }, 'missing'],
    [{ ...from('p', 2, 1), closes: true }, 'appended'],
    [{ ...from('p', 2, 1), closes: true }, 'repeated'],
    [from('p', 2, 0), 'closed'],
    [{}, 'closed'],
    [{ messages: [], closes: true }, 'repeated'],
  ] as const

  for (const place of ['in memory', 'loaded each time']) {
    it(`judges appends to a stream that is ${place}`, async () => {
      for (const [append, expected] of appends) {
        if (place !== 'in memory') streams.changeLeader()
        expect(await streams.write('a', append), JSON.stringify(append)).to.equal(expected)
      }
      expect(await streams.stateOf('a')).to.include({ position: 8, isClosed: true })
    })
  }

  it('starts a stream of the same name afresh, with another generation', async () => {
    await streams.write('a', from('p', 0, 0))
    const { generation } = await streams.stateOf('a')
    await streams.delete('a')
    await streams.create('a')
    expect(await streams.write('a', from('p', 0, 0))).to.equal('appended')
    expect((await streams.stateOf('a')).generation).to.be.above(generation)
  })

  it('tells a reader where recent appends begin', async () => {
    for (let count = 0; count < 20; count++) await streams.write('a')
    const seeks = { 40: [40, 21], 39: [38, 20], 8: [8, 5], 7: [0, 0] }
    for (const [asked, [position, offset]] of Object.entries(seeks)) {
      const outcome = await streams.steps.run('a', { ...head, position: Number(asked) }, 0)
      expect(outcome).to.deep.include({ seek: { position, offset } })
    }
  })

  it('keeps its memory bounded, but keeps a stream until its last record is agreed', async () => {
    streams.agreesBelow = 0
    await crowdOut()
    expect(streams.machine.step({ key: 'a', command: head }).outcome.kind).to.equal('found')
    streams.agreesBelow = 1
    await crowdOut()
    expect(streams.machine.step({ key: 'a', command: head }).outcome.kind).to.equal('cold')
    expect(streams.cache.usedBytes).to.be.at.most(8000)
  })

  it('ignores a look-up that is older than a later append', async () => {
    const command = await lookUpStream(streams.index, 0, 'a', 0)
    await streams.write('a')
    streams.machine.step({ key: 'a', command })
    await crowdOut()
    streams.machine.step({ key: 'a', command })
    expect((await streams.stateOf('a')).position).to.equal(2)
  })

  it('keeps the order of requests that arrive at any moment of a load', async () => {
    streams.changeLeader()
    const outcomes: Promise<string>[] = []
    for (let seq = 0; seq < 40; seq++) {
      outcomes.push(streams.write('a', from('p', 0, seq)))
      await Promise.resolve()
    }
    expect(new Set(await Promise.all(outcomes))).to.deep.equal(new Set(['appended']))
  })

  it('reports a failed look-up, and never takes it for a missing stream', async () => {
    streams.changeLeader()
    streams.onLookUp = () => Promise.reject(new StreamBusError('SEGMENT_DAMAGED', 'damaged'))
    expect(await streams.create('a')).to.equal('SEGMENT_DAMAGED')
    streams.onLookUp = () => undefined
    expect(await streams.create('a')).to.equal('found')
  })

  it('holds only so many bytes for a stream that loads, and still serves others', async () => {
    streams.changeLeader()
    await streams.create('b')
    streams.onLookUp = () => new Promise(() => undefined)
    const command = { kind: 'append', ...plain, messages: [new Uint8Array(1 << 20)] } as const
    const request = pack(requestLayout, { key: 'a', command })
    const asked = Array.from({ length: 64 }, () => streams.loader.ask(0, 'a', request).catch(({ name }) => name))
    expect(await asked.at(-1)).to.equal('THROTTLING_QUOTA_EXCEEDED')
    expect(await streams.write('b')).to.equal('appended')
  })

  it('remembers many producers cheaply, and forgets only silent ones for a new one', async () => {
    const producer = (index: number) => from(String(index).padStart(232), 0, 0)
    for (let index = 0; index < 192; index++) await streams.write('a', producer(index))
    expect(streams.writtenBytes / 192).to.be.below(1000)
    expect(await streams.write('a', producer(192))).to.equal('TOO_MANY_STREAM_PRODUCERS')
    streams.nowMs += fixedLimits.activeProducerMs
    expect(await streams.write('a', producer(192))).to.equal('appended')
    streams.changeLeader()
    for (let index = 1; index <= 192; index++) expect(await streams.write('a', producer(index))).to.equal('repeated')
  })

  it('refuses long names and large appends', async () => {
    const key = 'k'.repeat(1024)
    const messages = (count: number) => ({ messages: Array<Uint8Array>(count).fill(encodeUtf8('1')) })
    expect(await streams.create(`${key}k`)).to.equal('INVALID_REQUEST')
    expect(await streams.write('a', { seq: 'é'.repeat(129) })).to.equal('INVALID_REQUEST')
    expect(await streams.write('a', messages(100_001))).to.equal('INVALID_REQUEST')
    expect(await streams.create(key, messages(1100))).to.equal('MESSAGE_TOO_LARGE')
    expect(await streams.create(key, messages(1))).to.equal('created')
  })

  for (const [readAfterMs, records, endsAfterMs] of [
    [1000, 0, 11_000],
    [1001, 1, 12_001],
  ] as const) {
    it(`honours a read after ${readAfterMs} ms of a TTL of 10 s under the next leader`, async () => {
      await streams.create('t', { ttlSeconds: 10 })
      const { nowMs, logEndOffset } = streams
      streams.nowMs += readAfterMs
      await streams.ask('t', { kind: 'head', touches: true })
      expect(streams.logEndOffset - logEndOffset).to.equal(records)
      streams.changeLeader()
      streams.nowMs = nowMs + endsAfterMs - 1
      expect(await streams.head('t')).to.equal('found')
      streams.nowMs++
      expect(await streams.head('t')).to.equal('missing')
    })
  }

  it('keeps a stream expired under a leader whose clock is behind', async () => {
    await streams.create('t', { expiresAtMs: streams.nowMs + 5 })
    streams.nowMs += 5
    expect(await streams.write('t')).to.equal('missing')
    streams.changeLeader()
    streams.nowMs -= 5
    expect(await streams.head('t')).to.equal('missing')
  })

  it("limits each principal's streams, also under the next leader", async () => {
    streams.config.maxStreamsPerPrincipal = 2
    await streams.create('b')
    expect([await streams.create('c'), await streams.create('b')]).to.deep.equal(['TOO_MANY_STREAMS', 'found'])
    expect(await streams.create('of another', {}, 1)).to.equal('created')
    streams.changeLeader()
    await streams.sweep()
    expect(await streams.create('c')).to.equal('TOO_MANY_STREAMS')
    await streams.delete('a')
    expect(await streams.create('c')).to.equal('created')
  })

  it('sweeps only when something is due, and finds the dead start of the log', async () => {
    for (let index = 0; index < 50; index++) await streams.create(`t/${index}`, { ttlSeconds: 1 })
    await streams.create('kept')
    await streams.delete('a')
    await streams.sweep()
    expect(streams.machine.streamCounts).to.include({ deadBelow: 1, total: 51, dueMs: streams.nowMs + 1100 })
    expect(streams.machine.step({ key: '', command: { kind: 'beginSweep' } }).outcome.kind).to.equal('ok')
    streams.nowMs += 1100
    await streams.sweep()
    expect(streams.machine.streamCounts).to.include({ deadBelow: 51, total: 1 })
  })

  it("deletes nothing of a stream whose first batch is damaged in the leader's copy", async () => {
    await streams.write('a')
    const sound = await streams.index.fetch(0, 0)
    for (let position = 0; position < sound.length; position++) {
      streams.changeLeader()
      streams.index.fetch = async (_, offset) =>
        offset > 0 ? new Uint8Array(0) : sound.map((byte, at) => (at === position ? byte ^ 2 : byte))
      await streams.sweep().catch(() => undefined)
      expect(streams.machine.streamCounts.deadBelow, `byte ${position}`).to.equal(0)
    }
  })

  it('deletes nothing of a stream that the index has lost', async () => {
    streams.changeLeader()
    streams.index.latest = async () => ({ record: undefined, endOffset: 1, logStartOffset: 0 })
    await streams.sweep()
    expect(streams.machine.streamCounts.deadBelow).to.equal(0)
  })
})
