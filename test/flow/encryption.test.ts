/**
 * A flow's own topics never hold in plain text what its source has encrypted.
 * Runs on: the test process, with a broker in it.
 */
import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import * as flows from '#src/client/flow/index.js'
import { int32, json, nullable } from '#src/client/index.js'
import { pipelineOf } from '../support/pipeline.js'
import { until } from '../support/until.js'
import { failureOf, OneBroker } from './one-broker.js'

const flip = (bytes: Uint8Array) => Buffer.from(bytes.map((byte) => byte ^ 0xaa))
const scrambled = {
  encode: (value: unknown) => flip(Buffer.from(JSON.stringify(value))),
  decode: (bytes: Uint8Array | null) => JSON.parse(flip(bytes!).toString()),
}
const source = { name: 'in', value: scrambled }
const secret = randomBytes(32)

describe('a flow with an encrypted source', () => {
  const at = new OneBroker()

  async function send(...visits: [person: string, city: string, timestampMs?: number][]): Promise<void> {
    const producer = at.client.topic('in', { value: scrambled }).producer()
    await producer.sendBatch(
      visits.map(([person, city, timestampMs]) => ({ key: 'a', value: { person, city }, timestampMs })),
    )
  }

  /** Returns the keys, values and headers of each of the flow's topics. */
  async function stored(): Promise<Record<string, string>> {
    const texts: Record<string, string> = {}
    for (const { name } of await at.client.admin().listTopics()) {
      if (!name.startsWith('app.')) continue
      texts[name] = ''
      for await (const { key, value, headers } of at.client.consumer({ topic: name, untilEnd: true }).records()) {
        if (key !== null)
          texts[name] += Buffer.concat(
            [key, value ?? [], ...headers.map((one) => one.value ?? [])].map((part) => Buffer.from(part)),
          )
      }
    }
    return texts
  }

  async function collect(encryption: flows.FlowOptions['encryption']): Promise<unknown[]> {
    const results: unknown[] = []
    const app = flows.flow(at.client, 'app', { encryption })
    app
      .from(source)
      .keyBy('person', ({ person }) => person)
      .aggregate('seen', [], (seen, { city }) => [...seen, city])
      .map((seen, person) => results.push(`${person}: ${seen}`))
    await app.run(at.toEnd)
    return results.sort((one, other) => String(one).localeCompare(String(other)))
  }

  it("doesn't start until it is told how to store values", async () => {
    await at.create({ in: 1 })
    await send(['Zoe', 'Oslo'])
    const { message, remedy } = await failureOf(collect(undefined))
    expect(message).to.equal('app.person would hold in plain text what the codec of in may have decrypted')
    expect(remedy).to.contain('encryption: false')
    expect(await stored()).to.eql({})
    expect(await collect(false)).to.eql(['Zoe: Oslo'])
  })

  it('leaves no key, value or reason readable in any of its topics', async () => {
    await at.create({ in: 1, rows: 1 })
    const fail = (value: unknown) => expect.fail(JSON.stringify(value))
    const app = flows.flow(at.client, 'app', { encryption: { secret }, deadLetters: 'app.dead', idle: false })
    const input = app.from(source)
    const visits = input.keyBy('by', ({ person }) => person)
    input.filter(({ city }) => city === 'Oslo-fails').map(fail)
    visits.filter(({ city }) => city === 'Oslo-fails-later').map(fail)
    visits.toTable('table')
    visits.delay('delay', '100000d')
    visits.process('own', { eachRecord: (visit, state) => [state.set(visit), state.setTimer(9e12)], eachTimer() {} })
    visits.joinStream('pair', visits, { within: 10 }, () => 1)
    visits.sessions({ gap: 10 }).aggregate(
      'session',
      {},
      (_, visit) => visit,
      (a) => a,
    )
    visits
      .window({ size: 10 })
      .aggregate('window', {}, (_, visit) => visit)
      .map(fail)
    const running = app.run(at.live)
    await send(
      ['Zoe-Z', 'Oslo', 1],
      ['Zoe-Z', 'Oslo-fails', 2],
      ['Zoe-Z', 'Oslo-fails-later', 3],
      ['Zoe-Z', 'Oslo', 99_000],
    )
    await until(() => app.counts.deadLetters === 3)
    await send(['Zoe-Z', 'Oslo', 4])
    await until(() => app.counts.late === 4)
    const texts = await stored()
    await app.close()
    await running
    expect(Object.keys(texts)).to.have.length(13)
    for (const [topic, text] of Object.entries(texts))
      expect(text, topic)
        .to.match(/./)
        .and.not.match(/Zoe-Z|Oslo/)
    const late = await at.client.topic('app.window.late', flows.storedCodecs({ secret })).consumer().records().next()
    expect(late.value).to.deep.include({ key: 'Zoe-Z', value: { person: 'Zoe-Z', city: 'Oslo' }, timestampMs: 4 })
  })

  it('joins and is read by key, although its keys are encrypted', async () => {
    await at.create({ in: 1, rows: 4, out: 1 })
    const people = Array.from('abcdefgh')
    await at.send(
      'rows',
      people.map((person) => [person, person, 1]),
    )
    await send(...people.map((person): [string, string] => [person, 'Oslo']))
    const app = flows.flow(at.client, 'app', { encryption: { secret } })
    const visits = app.from(source).keyBy('by', ({ person }) => person)
    visits.join(app.table('rows'), (_, row) => row).to('out')
    visits.count('count')
    await app.run(at.toEnd)
    expect(await at.values('out')).to.have.members(people)
    const counts = at.client.topic('app.count', flows.storedCodecs({ secret }))
    expect(await Promise.all(people.map((person) => counts.get(person)))).to.eql(people.map(() => 1))
  })

  it('continues its state, except that of a key whose secret is deleted', async () => {
    await at.create({ in: 2 })
    const secrets = new Map<string, Uint8Array | null>(['Ann', 'Zoe'].map((person) => [person, randomBytes(32)]))
    const encryption = { secret, secretOf: (person: string) => secrets.get(person) }
    await send(['Ann', 'Rome'], ['Zoe', 'Oslo'])
    await collect(encryption)
    secrets.set('Zoe', null)
    await send(['Ann', 'Bern'], ['Zoe', 'Riga'])
    expect(await collect(encryption)).to.eql(['Ann: Rome,Bern'])
    expect(await at.client.topic('app.seen', flows.storedCodecs(encryption)).get('Zoe')).to.equal(null)
    const guessed = flows.storedCodecs({ secret, secretOf: () => secret })
    expect((await failureOf(at.client.topic('app.seen', guessed).get('Zoe'))).message).to.contain('another secret')
    secrets.delete('Ann')
    expect((await failureOf(collect(encryption))).message).to.contain('secretOf returned no secret for "Ann"')
  })

  const changes = {
    'is switched on': [false, { secret }, 'holds plain text, or was encrypted with another secret'],
    'is switched off': [{ secret }, false, "the flow's topics are encrypted"],
    'has another secret': [{ secret }, { secret: randomBytes(32) }, 'another secret'],
  } as const
  for (const [change, [before, after, message]] of Object.entries(changes)) {
    it(`stops with its state unharmed if the encryption ${change}`, async () => {
      await at.create({ in: 1 })
      await send(['Zoe', 'Oslo'])
      await collect(before)
      await send(['Zoe', 'Riga'])
      expect((await failureOf(collect(after))).message).to.contain(message)
      expect(await collect(before)).to.eql(['Zoe: Oslo,Riga'])
    })
  }

  it("doesn't report to the broker why a record has failed", async () => {
    await at.create({ in: 1 })
    await send(['Zoe', 'Oslo'])
    const app = flows.flow(at.client, 'app')
    app.from(source).map(({ city }) => expect.fail(city))
    expect((await failureOf(app.run(at.toEnd))).message).to.contain('Oslo')
    const pipeline = JSON.stringify(await pipelineOf(at.client, 'summary'))
    expect(pipeline).to.contain("see the program's log").and.not.contain('Oslo')
  })
})

describe('a flow without the option encryption', () => {
  it("trusts the client's own codecs, and no changed copy of them", () => {
    const start = (codecs: object) => () => flows.testFlow((app) => app.from({ name: 'in', ...codecs }).count('n'))
    expect(start({ key: nullable(int32), value: nullable(json()) })).not.to.throw()
    for (const codecs of [{ value: nullable(scrambled) }, { key: scrambled }, { value: { ...json(), ...scrambled } }])
      expect(start(codecs)).to.throw('test.n would hold in plain text')
  })

  it('may store only what comes from other sources', () => {
    const start = (isJoined: boolean) => () =>
      flows.testFlow((app) => {
        const [hidden, open] = [app.from(source), app.from('open')]
        hidden.to({ name: 'out', value: scrambled })
        ;(isJoined ? open.merge(hidden) : open).count('n')
      })
    expect(start(false)).not.to.throw()
    expect(start(true)).to.throw('the codec of in may have decrypted')
  })
})
