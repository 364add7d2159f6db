/**
 * What the host promises to whoever asks a coordinator: what an answer said stays true, and everybody gets one.
 * Runs on: the test process, a shard inline on a disk in memory, with a small machine.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { answerEarly, coordinatorMistakes, playCoordinator } from '../../simulation/coordinator-history.js'
import type { Coordinated } from '../../../bench/support/inline-shard.js'
import { CoordinatorFixture } from '../../support/coordinator-fixture.js'
import { seedOfRun } from '../../../bench/support/random.js'

const nameOf = ({ code }: { code: number }): string => (code === 0 ? 'none' : errorNameOf(code))

describe('the host of a coordinator', () => {
  let one: CoordinatorFixture

  beforeEach(() => {
    one = new CoordinatorFixture()
  })

  it('stores what a step changed before it answers, and has it after a crash', () => {
    expect(one.ask({ put: { a: '1', b: '2' } }).code).to.equal(0)
    expect(one.ask({ put: { b: null } }).code).to.equal(0)
    one.restart()
    expect([one.ask({ get: 'a' }).text, one.ask({ get: 'b' }).text]).to.deep.equal(['1', 'nothing'])
    one.cutPower()
    expect(one.ask({ get: 'a' }).text).to.equal('1')
  })

  it('says nothing of a change that could not be stored, not even to readers', () => {
    one.ask({ put: { a: '1' } })
    one.fault = (operation) => (operation === 'durable write' ? 'EIO' : undefined)
    const answers: Coordinated[] = []
    one.send({ put: { a: '2' } }, (answer) => answers.push(answer))
    one.send({ get: 'a' }, (answer) => answers.push(answer))
    one.broker.until(() => answers.length === 2, 'two refusals')
    expect(answers.map(nameOf)).to.deep.equal(['COORDINATOR_NOT_AVAILABLE', 'COORDINATOR_NOT_AVAILABLE'])
    expect(nameOf(one.ask({ get: 'a' }))).to.equal('COORDINATOR_NOT_AVAILABLE')
    one.fault = () => undefined
    one.restart()
    expect(one.ask({ get: 'a' }).text).to.be.oneOf(['1', '2'])
  })

  /** A change goes into the journal at once, a read follows it in the same turn, and the journal can't be written. */
  function readsWhatIsNotStored(): boolean {
    const answers: Coordinated[] = []
    one.fault = (operation) => (operation === 'durable write' ? 'EIO' : undefined)
    one.send({ put: { a: 'x'.repeat(20_000) } }, (answer) => answers.push(answer))
    one.send({ get: 'a' }, (answer) => answers.push(answer))
    one.broker.until(() => answers.length === 2, 'both answers')
    return answers.some(({ code }) => code === 0)
  }

  it('keeps reads back until what they tell of is stored', () => {
    expect(readsWhatIsNotStored()).to.equal(false)
    const takeOut = answerEarly(({ builder }) => builder.isEmpty)
    one = new CoordinatorFixture()
    try {
      expect(readsWhatIsNotStored(), 'without that guard').to.equal(true)
    } finally {
      takeOut()
    }
  })

  it('lets requests wait while it loads, up to a limit', () => {
    one.ask({ put: { a: '1' } })
    one.restart()
    const answers: Coordinated[] = []
    for (let count = 0; count < 3; count++) one.send({ get: 'a' }, (answer) => answers.push(answer))
    expect(one.machine.isLoaded).to.equal(false)
    one.broker.until(() => answers.length === 3, 'all answers')
    expect(answers.map(({ answer }) => Buffer.from(answer).toString())).to.deep.equal(['1', '1', '1'])
  })

  it('refuses more requests than may wait, and serves the others', () => {
    one = new CoordinatorFixture(1, 4 << 20)
    // One batch is a slice: loading takes as many turns.
    const text = 'x'.repeat(100_000)
    for (let index = 0; index < 5; index++) one.ask({ put: { [`k${index}`]: text } })
    one.restart()
    const answers: Coordinated[] = []
    const count = fixedLimits.waitingGroupRequests + 1
    for (let index = 0; index < count; index++) one.send({ get: 'none' }, (answer) => answers.push(answer))
    one.broker.until(() => answers.length === count, 'all answers')
    expect(answers.filter(({ code }) => code !== 0).map(nameOf)).to.deep.equal(['COORDINATOR_NOT_AVAILABLE'])
  })

  it('answers everybody when it stops to lead, and loads again when it leads again', () => {
    one.ask({ put: { a: '1' } })
    const answers: Coordinated[] = []
    one.send({ answerInMs: 1_000_000 }, (answer) => answers.push(answer))
    one.broker.until(() => one.machine.nextDeadlineMs !== Number.POSITIVE_INFINITY, 'the step')
    one.host.unlead()
    one.broker.until(() => answers.length === 1, 'the refusal')
    expect(nameOf(answers[0]!)).to.equal('NOT_COORDINATOR')
    expect(nameOf(one.ask({ get: 'a' }))).to.equal('NOT_COORDINATOR')
    one.host.lead()
    expect(one.ask({ get: 'a' }).text).to.equal('1')
  })

  it('waits for room in a full journal, and loses nothing', () => {
    let produced = 0
    for (let count = 0; count < 4; count++) one.produce(50_000, () => produced++)
    const answers: Coordinated[] = []
    for (let count = 0; count < 8; count++) {
      one.send({ put: { [`k${count}`]: 'x'.repeat(5000) } }, (answer) => answers.push(answer))
      if (count < 3) one.broker.until(() => produced > count, 'a batch')
    }
    one.broker.until(() => answers.length === 8 && produced === 4, 'all answers')
    expect(answers.every(({ code }) => code === 0)).to.equal(true)
    one.restart()
    for (let count = 0; count < 8; count++) expect(one.ask({ get: `k${count}` }).text).to.have.lengthOf(5000)
  })

  it('goes on when the disk is so full that producers are refused', () => {
    one.disk.free = 1000
    one.broker.nowMs += 2000
    let produced = ''
    one.produce(10, ({ code }) => (produced = nameOf({ code })))
    one.broker.until(() => produced !== '', 'the refusal')
    expect(produced).to.equal('DISK_RESERVE_REACHED')
    expect(one.ask({ put: { a: '1' } }).code).to.equal(0)
  })

  it('takes back a change that is too large to store, and goes on', () => {
    one.ask({ put: { a: '1' } })
    expect(nameOf(one.ask({ put: { a: 'x'.repeat(70_000) } }))).to.equal('COORDINATOR_NOT_AVAILABLE')
    expect(one.ask({ get: 'a' }).text).to.equal('1')
    expect(one.lines.join()).to.match(/too large to store/)
  })

  it('answers each waiting request once, also if one of them makes it load again', () => {
    one.restart()
    const answers: Coordinated[] = []
    for (const request of [{ get: 'a' }, { put: null as never }, { get: 'a' }])
      one.send(request, (answer) => answers.push(answer))
    one.broker.until(() => answers.length === 3, 'all answers')
    expect(answers.map(nameOf).sort()).to.deep.equal([
      'COORDINATOR_NOT_AVAILABLE',
      'COORDINATOR_NOT_AVAILABLE',
      'UNKNOWN_SERVER_ERROR',
    ])
    expect(one.ask({ get: 'a' }).text).to.equal('nothing')
  })

  it('hands over answers of any length', () => {
    one = new CoordinatorFixture(1, 1 << 20)
    const text = 'abcdefghij'.repeat(5000)
    one.ask({ put: { a: text } })
    expect(one.ask({ get: 'a' }).text).to.equal(text)
  })

  it('does not count the time in which the shard stood still', () => {
    let isAnswered = false
    one.send({ answerInMs: 5000 }, () => (isAnswered = true))
    one.broker.until(() => one.machine.nextDeadlineMs !== Number.POSITIVE_INFINITY, 'the step')
    one.broker.nowMs += 60_000
    for (let count = 0; count < 20; count++) one.broker.turn()
    expect(isAnswered).to.equal(false)
    for (let count = 0; count < 5; count++) {
      one.broker.nowMs += 900
      for (let turns = 0; turns < 20; turns++) one.broker.turn()
    }
    expect(isAnswered).to.equal(true)
  })

  it('refuses to serve when its records are damaged, and says so', () => {
    for (let index = 0; index < 10; index++) one.ask({ put: { [`k${index}`]: 'x'.repeat(1000) } })
    one.broker.stop()
    const path = '/data/topics/__consumer_offsets-0/00000000000000000000.log'
    const file = one.disk.open(path, 'read-write')
    one.disk.write(file, new Uint8Array(4), 700)
    one.disk.close(file)
    one.start()
    expect(nameOf(one.ask({ get: 'k1' }))).to.equal('COORDINATOR_NOT_AVAILABLE')
    expect(one.lines.join()).to.match(/the groups in __consumer_offsets partition 0 can't be served: .*\.log/)
    // What the log offers as the last resort.
    expect(one.deleteRecords()).to.equal('none')
    expect(one.ask({ get: 'k1' })).to.deep.equal({ code: 0, text: 'nothing' })
    expect(one.ask({ put: { a: '1' } }).code).to.equal(0)
    expect(one.deleteRecords(), 'while they are in use').to.equal('TOPIC_AUTHORIZATION_FAILED')
    one.restart()
    expect(one.ask({ get: 'a' }).text).to.equal('1')
  })

  it('keeps its log small, whatever it holds', () => {
    one = new CoordinatorFixture(1, 1 << 20)
    for (let round = 0; round < 60; round++) {
      const put = Object.fromEntries(Array.from({ length: 40 }, (_, key) => [`k${key}`, `${round} `.repeat(300)]))
      expect(one.ask({ put }).code).to.equal(0)
    }
    one.broker.until(() => one.partition.logStartOffset > 0, 'the log start moves')
    const dump = one.machine.dump()
    one.restart()
    expect(one.ask({ get: 'k1' }).text).to.match(/^59 59/)
    expect(one.machine.dump()).to.equal(dump)
  })

  const seed = seedOfRun()
  it(`loses nothing that it answered, whenever the power goes (STREAMBUS_SEED=${seed})`, () => {
    for (let history = seed; history < seed + 8; history++) {
      expect(playCoordinator(history), `seed ${history}`).to.equal(undefined)
    }
  })

  for (const { about, within, apply } of coordinatorMistakes) {
    it(`would be found to lose something if ${about}`, () => {
      const takeOut = apply()
      try {
        const seeds = Array.from({ length: within }, (_, index) => index + 1)
        expect(seeds.some((one) => playCoordinator(one) !== undefined)).to.equal(true)
      } finally {
        takeOut()
      }
    })
  }
})
