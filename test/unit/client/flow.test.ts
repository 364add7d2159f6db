/**
 * The steps of a flow, without a broker. test/flow has the rest.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type FlowBuilder, type FlowTest, testFlow } from '#src/client/flow/index.js'
import { UndoLog } from '#src/client/flow/state/store.js'
import { RangeStore } from '#src/client/flow/state/timed-store.js'
import { int32, json, nullable } from '#src/client/index.js'
import { seedOfRun, withSeed } from '../../../bench/support/random.js'

const valuesOf = (test: FlowTest, topic = 'out') => test.read(topic).map(({ value }) => value)
const add = (sum: number, value: number) => sum + value

function sendAt(test: FlowTest, times: number[], topic = 'in', key = 'a'): void {
  for (const timestampMs of times) test.send(topic, { key, value: timestampMs, timestampMs })
}

describe('a flow', () => {
  it('maps, filters, branches and merges, with codecs and headers', () => {
    const test = testFlow((app) => {
      const records = app.records({ name: 'in', value: int32 })
      const even = records.map(({ value }) => value).filter((value) => value % 2 === 0)
      even.merge(records.flatMap(({ headers }) => Object.values(headers))).to('out', { headers: () => ({ b: 'c' }) })
    })
    for (const value of [1, null]) test.send('in', { value })
    test.send('in', { key: 'k', value: 2, timestampMs: 7, headers: { a: 'x' } })
    expect(test.read('out')).to.eql([2, 'x'].map((value) => ({ key: 'k', value, timestampMs: 7, headers: { b: 'c' } })))
  })

  it('writes headers that can be read only once', () => {
    const test = testFlow((app) => app.from('in').to('out', { headers: () => new Map([['b', 'c']]).entries() }))
    test.send('in', { value: 1 })
    expect(test.read('out')[0].headers).to.eql({ b: 'c' })
  })

  it('keeps what JSON would lose through keyBy and state', () => {
    const value = {
      big: 2n ** 63n,
      bytes: Uint8Array.of(0, 255),
      at: new Date(5),
      seen: new Set([new Map([[1, -Infinity]])]),
      forged: JSON.parse('{"$flow":"bigint","value":"1","__proto__":{"a":1}}'),
    }
    const test = testFlow((app) =>
      app
        .from('in')
        .map(() => value)
        .keyBy('by', () => 7)
        .toTable('kept'),
    )
    test.send('in', { value: 1 })
    expect([...test.state('kept')]).to.eql([['7', value]])
  })

  it('undoes the state and output of a record that throws, also after a change in place', () => {
    const define = (app: FlowBuilder) => {
      const lists = app.from<number>('in').aggregate('list', [] as number[], (list, value) => {
        list.push(value)
        return list
      })
      lists.to('out')
      lists.map((list) => expect(list).not.to.include(13))
    }
    const test = testFlow(define, { deadLetters: 'dead' })
    sendAt(test, [1, 13, 14])
    sendAt(test, [15], 'in', 'b')
    expect(valuesOf(test)).to.eql([[1], [1, 14], [15]])
    expect(test.read('dead').map(({ value, headers }) => [value, headers['dead-letter-offset']])).to.eql([['13', '1']])
    expect(() => sendAt(testFlow(define), [1, 13])).to.throw('stopped at offset 1 of in-0')
  })

  it('writes letters without a group, so that they are not sent back and forgotten', () => {
    const test = testFlow((app) => app.from('in').map(() => expect.fail()), { deadLetters: 'dead' })
    sendAt(test, [1])
    expect(test.read('dead')[0].headers['dead-letter-group'] ?? '').to.equal('')
  })

  it('sets a window aside if a later step throws on its result', () => {
    const test = testFlow(
      (app) =>
        app
          .from('in')
          .window({ size: 10 })
          .count('n')
          .map(() => expect.fail()),
      { deadLetters: 'dead' },
    )
    sendAt(test, [11, 12])
    test.advance('1m')
    expect(test.read('dead').map(({ key, value }) => [key, value])).to.eql([['a/10', '2']])
    expect(test.state('n').size).to.equal(0)
  })

  it('closes a window after its grace, and sets later records aside', () => {
    const test = testFlow((app) => app.from('in').window({ size: 10, grace: 5, late: 'late' }).count('n').to('out'))
    sendAt(test, [0, 14, 9])
    expect(valuesOf(test)).to.eql([])
    sendAt(test, [15, 8])
    expect(valuesOf(test)).to.eql([{ startMs: 0, endMs: 10, value: 2 }])
    expect(valuesOf(test, 'late')).to.eql([8])
    expect(test.counts).to.eql({ records: 5, late: 1, deadLetters: 0 })
  })

  it('keeps the late records of each step in a topic of its own, with all that JSON would lose', () => {
    const test = testFlow((app) => {
      const input = app.from<number>('in').map((timeMs) => new Set([timeMs]))
      input.window({ size: 10, grace: 0 }).count('window')
      input.sessions({ gap: 10, grace: 0 }).count('session')
      input.joinStream('join', app.from('other'), { within: 10, grace: 0 }, () => 1)
    })
    test.advance(100)
    sendAt(test, [100], 'other')
    sendAt(test, [100, 8])
    for (const step of ['window', 'session', 'join']) {
      expect(test.read(`test.${step}.late`)).to.eql([{ key: 'a', value: new Set([8]), timestampMs: 8, headers: {} }])
    }
  })

  for (const keyBys of [0, 1, 2]) {
    it(`counts old records that follow a silence, unless it has closed their window: ${keyBys} keyBy`, () => {
      const test = testFlow((app) => {
        let input = app.from('in')
        for (let index = 0; index < keyBys; index++) input = input.keyBy(`by${index}`, () => 'all')
        input.window({ size: 10, grace: 0 }).count('n').to('out')
      })
      for (const times of [[], [1, 2], [3, 10, 11, 12], [50]]) {
        sendAt(test, times)
        test.advance('1d')
      }
      expect(valuesOf(test).map(({ startMs, value }: any) => `${startMs}: ${value}`)).to.eql(['0: 2', '10: 3', '50: 1'])
      expect(valuesOf(test, 'test.n.late')).to.eql([3])
    })
  }

  it("never takes one window's results as late in the next, with or without keyBy", () => {
    const test = testFlow((app) => {
      const counts = app
        .from('in')
        .window({ size: 10, grace: 50 })
        .count('small')
        .map(({ value }) => value)
      for (const [name, stream] of Object.entries({ near: counts, far: counts.keyBy('all', () => 'all') })) {
        stream
          .window({ size: 100, grace: 0 })
          .aggregate(name, 0, add)
          .map(({ value }) => value)
          .to(name)
      }
    })
    sendAt(
      test,
      Array.from({ length: 250 }, (_, index) => index),
    )
    test.advance('1s')
    for (const topic of ['near', 'far']) expect(valuesOf(test, topic)).to.eql([100, 100, 50])
  })

  it('merges two sessions when a record closes their gap', () => {
    const test = testFlow((app) => app.from('in').sessions({ gap: 10 }).count('n').to('out'))
    sendAt(test, [0, 20, 31, 10])
    test.advance('1m')
    expect(valuesOf(test)).to.eql([
      { startMs: 0, endMs: 20, value: 3 },
      { startMs: 31, endMs: 31, value: 1 },
    ])
  })

  it('joins one table before and after a keyBy, and follows its deletions', () => {
    const test = testFlow((app) => {
      const names = app.table('names')
      const sent = app
        .from<string>('in')
        .join(names, (to, from) => ({ from, to }))
        .keyBy('to', ({ to }) => to)
      const both = sent.leftJoin(names, ({ from }, to) => [from, to ?? 'nobody'])
      both.to('out')
      both.window({ size: 10 }).count('n').to('counts')
    })
    for (const key of ['a', 'b']) test.send('names', { key, value: key.toUpperCase() })
    for (const key of ['a', 'unknown']) test.send('in', { key, value: 'b' })
    test.send('names', { key: 'b', value: null })
    test.send('in', { key: 'a', value: 'b', timestampMs: 6000 })
    expect(valuesOf(test)).to.eql([
      ['A', 'B'],
      ['A', 'nobody'],
    ])
    expect(valuesOf(test, 'counts')).to.have.length(1)
  })

  it('passes on a left record either alone or with its partner, never both', () => {
    const test = testFlow((app) =>
      app
        .from('in')
        .leftJoinStream('j', app.from('paid'), { within: 10, grace: 0 }, (a, b) => [a, b])
        .to('out'),
    )
    sendAt(test, [0])
    test.advance(11)
    sendAt(test, [9], 'paid')
    expect(valuesOf(test)).to.eql([[0, null]])
    expect(test.counts.late).to.equal(1)
  })

  it('fires the timers that were not deleted', () => {
    const test = testFlow((app) =>
      app
        .from<number>('in')
        .process<number, string>('silent', {
          eachRecord(timeMs, state) {
            state.deleteTimer(state.get() ?? 0)
            state.set(timeMs + 10)
            state.setTimer(timeMs + 10)
          },
          eachTimer(state) {
            state.emit(`${state.key} at ${state.timestampMs}`)
            state.delete()
          },
        })
        .to('out'),
    )
    sendAt(test, [0, 5, 30], 'in', 'a/1.2')
    test.advance(10)
    expect(valuesOf(test)).to.eql(['a/1.2 at 15', 'a/1.2 at 40'])
    expect(test.state('silent').size + test.state('silent.timers').size).to.equal(0)
  })

  it('delays records, and keeps the order of those that are due together', () => {
    const test = testFlow((app) =>
      app
        .from({ name: 'in', value: nullable(json()) })
        .delay('wait', (value) => (value === null ? '2s' : '1s'))
        .to('out'),
    )
    const values = Array.from({ length: 40 }, (_, index) => index)
    for (const value of [null, ...values]) test.send('in', { value })
    test.advance(999)
    expect(valuesOf(test)).to.eql([])
    test.advance(1001)
    expect(valuesOf(test)).to.eql([...values, null])
  })

  it('keeps a change in place within its branch, and within its pair of a join', () => {
    const test = testFlow((app) => {
      const input = app.from<any>('in')
      input.map((value) => value.tags.push('first'))
      input.to('out')
      input.joinStream('j', app.from('other'), { within: 10 }, (value, tag) => value.tags.push(tag)).to('pairs')
    })
    sendAt(test, [1, 2], 'other')
    test.send('in', { key: 'a', value: { tags: [] } })
    expect([valuesOf(test), valuesOf(test, 'pairs')]).to.eql([[{ tags: [] }], [1, 1]])
  })

  it("deletes a table's key for a tombstone that the steps before it skip", () => {
    const test = testFlow((app) => {
      const input = app.from<any>('in')
      input.toTable('whole')
      input
        .filter(({ after }) => after)
        .map(({ after }) => after)
        .toTable('rows')
      input.count('n').toTable('counts')
      input.to('out')
    })
    for (const key of ['a', 'b']) test.send('in', { key, value: { after: 1 } })
    for (const key of ['a', null]) test.send('in', { key, value: null })
    expect(['whole', 'rows', 'counts'].map((name) => [...test.state(name).keys()].join())).to.eql(['b', 'b', 'a,b'])
    expect(valuesOf(test)).to.have.length(2)
  })

  for (const time of [undefined, (value: number) => value]) {
    it(`doesn't move its time for a tombstone, ${time ? 'with' : 'without'} the option time`, () => {
      const test = testFlow((app) =>
        app
          .from({ name: 'in', value: nullable(int32) }, { time })
          .window({ size: 10, grace: 0 })
          .count('n'),
      )
      sendAt(test, [11])
      test.send('in', { key: 'a', value: null, timestampMs: 5000 })
      sendAt(test, [12])
      expect(test.counts.late).to.equal(0)
      expect(test.state('n').get('a/10')).to.equal(time ? 3 : 2)
    })
  }

  const cyclic: unknown[] = []
  cyclic.push(cyclic)
  const mistakes: Record<string, (app: FlowBuilder) => unknown> = {
    'reads no topic': () => {},
    'reads in twice': (app) => [app.from('in'), app.table('in')],
    'two steps have the name "n"': (app) => app.from('in').count('n').count('n'),
    'the name of a step is "a b"': (app) => app.from('in').count('a b'),
    "test.n, which is a step's own topic": (app) => app.from('in').count('n').to('test.n'),
    'size is "1 minute"': (app) => app.from('in').window({ size: '1 minute' }),
    'every is 1': (app) => app.from('in').window({ size: '1h', every: 1 }),
    'no option "grase"': (app) => app.from('in').window({ size: 1, grase: 1 } as never),
    'needs a table': (app) => app.from('in').join(app.from('other') as never, () => 1),
    'returned a promise': (app) => app.from('in').filter(async () => false),
    'got undefined as the key': (app) => app.from('in').keyBy('k', () => undefined as never),
    'returned NaN': (app) => app.from('in').aggregate('n', 0, () => Number.NaN),
    'contains itself': (app) => app.from('in').aggregate('n', [], () => cyclic),
    'an instance of RegExp': (app) => app.from('in').aggregate('n', {}, () => /a/),
    'stores at most 1000000': (app) => app.from('in').aggregate('n', '', () => 'x'.repeat(1e6)),
    'expected milliseconds': (app) => app.from('in', { time: () => 1_700_000_000_000_000 }),
    "the record's time is NaN": (app) => app.from('in', { time: () => new Date('soon') }),
  }
  for (const [message, define] of Object.entries(mistakes)) {
    it(`says: ${message}`, () => void expect(() => sendAt(testFlow(define), [1])).to.throw(message))
  }

  it('keeps the indexes of its state right through undone records and aborts', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/client/flow.test.ts', (random) => {
      const undoLog = new UndoLog()
      const store = new RangeStore('state', undoLog)
      let [model, committed] = [new Set<number>(), new Set<number>()]
      for (let step = 0; step < 2000; step++) {
        const [timeMs, isKept] = [random.below(20), random.chance(step % 400 < 200 ? 0.8 : 0.1)]
        undoLog.clear()
        store.set(`a/${timeMs}`, isKept || undefined)
        store.oldest()
        if (random.chance(0.2)) undoLog.undo()
        else model[isKept ? 'add' : 'delete'](timeMs)
        if (random.chance(0.1)) {
          store.commit()
          committed = new Set(model)
        } else if (random.chance(0.05)) {
          store.abort()
          model = new Set(committed)
        }
        const times = [...model].sort((a, b) => a - b)
        expect(store.oldest()?.timeMs).to.equal(times[0])
        expect(
          store
            .between('a', 0, 20)
            .map((cell) => cell.timeMs)
            .join(),
        ).to.equal(times.join())
      }
    })
  })
})
