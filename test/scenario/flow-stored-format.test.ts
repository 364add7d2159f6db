/**
 * A flow continues from what format 1 has stored for each kind of step, and from the encrypted format 2.
 * Runs on: the test process, with a broker in it. Touches: test/vectors/flow-v1.json and -v2.json, which never change.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { flow } from '#src/client/flow/index.js'
import { commitOffsets } from '#src/client/processing/group-calls.js'
import { failureOf, OneBroker } from '../flow/one-broker.js'

describe("a flow's stored format", () => {
  const at = new OneBroker()
  const vector = JSON.parse(readFileSync('test/vectors/flow-v1.json', 'utf8'))

  async function run(): Promise<unknown[]> {
    const seen: unknown[] = []
    const app = flow(at.client, 'v1', { idle: false })
    const input = app.from('in')
    const streams = {
      count: input.count('count'),
      window: input.window({ size: 10, grace: 0 }).count('window'),
      session: input.sessions({ gap: 10, grace: 0 }).count('session'),
      timer: input.process('own', { eachRecord() {}, eachTimer: (state) => state.emit(state.get()) }),
      table: input.join(app.table('rows'), (_, row) => row),
      pair: input.leftJoinStream(
        'pair',
        input.filter(() => false),
        { within: 10, grace: 0 },
        (a, b) => [a, b],
      ),
      delay: input.filter(() => false).delay('delay', 1),
      rekeyed: input.filter(() => false).keyBy('by', () => 1),
    }
    for (const [name, stream] of Object.entries(streams))
      stream.map((value, key) => key === 'a' && seen.push([name, value]))
    await app.run(at.toEnd)
    return [...seen, ['late', app.counts.late]]
  }

  async function store(metadata: string): Promise<void> {
    await at.create({ in: 1, rows: 1 })
    await run()
    for (const [topic, records] of Object.entries(vector.topics)) await at.send(topic, records as never)
    const { topicId } = await at.client.admin().describeTopic('in')
    const offsets = [{ topicId, partition: 0, offset: 0, leaderEpoch: -1, metadata }]
    await at.client.connection.request(commitOffsets({ group: 'v1', memberId: '', memberEpoch: -1, offsets }))
  }

  it('is continued', async () => {
    await store(JSON.stringify(vector.offsetMetadata))
    await at.send('in', [
      ['late', 0, 50],
      ['a', 'new', 108],
      ['last', 0, 1000],
    ])
    expect(await run()).to.have.deep.members([
      ['count', 8],
      ['window', { startMs: 100, endMs: 110, value: 4 }],
      ['session', { startMs: 90, endMs: 108, value: 6 }],
      ['timer', [2n, new Date(5), Uint8Array.of(255), new Set([Infinity]), new Map([[1, 2]]), { $flow: 1 }]],
      ['table', 'row'],
      ['pair', ['alone', undefined]],
      ['pair', ['new', 'right']],
      ['delay', 'delayed'],
      ['rekeyed', undefined],
      ['late', 3],
    ])
  })

  it('is continued if it is encrypted', async () => {
    const { secret, secretOfA, offsetMetadata, topics } = JSON.parse(readFileSync('test/vectors/flow-v2.json', 'utf8'))
    const encryption = { secret: Buffer.from(secret, 'hex'), secretOf: () => Buffer.from(secretOfA, 'hex') }
    const counts: unknown[] = []
    const runEncrypted = () => {
      const app = flow(at.client, 'v2', { encryption })
      app
        .from<number>('in')
        .keyBy('by', () => 'a')
        .aggregate('sum', 0, (sum, value) => sum + value)
        .map((sum, key) => counts.push([key, sum]))
      return app.run(at.toEnd)
    }
    await at.create({ in: 1 })
    await runEncrypted()
    const producer = at.client.producer()
    for (const [topic, [key, value]] of Object.entries<string[]>(topics))
      await producer.send({ topic, key, value: Buffer.from(value, 'base64') })
    const { topicId } = await at.client.admin().describeTopic('in')
    const offsets = [{ topicId, partition: 0, offset: 0, leaderEpoch: -1, metadata: JSON.stringify(offsetMetadata) }]
    await at.client.connection.request(commitOffsets({ group: 'v2', memberId: '', memberEpoch: -1, offsets }))
    await runEncrypted()
    expect(counts).to.eql([['a', 42]])
  })

  it('is refused if a later release wrote it', async () => {
    await store('{"flow":3}')
    expect((await failureOf(run())).message).to.contain('has format 3')
  })
})
