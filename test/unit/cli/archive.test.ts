/**
 * `backup`, `restore` and `region` against a fake broker, and what other commands show of the archive.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { setImmediate } from 'node:timers/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { timeText } from '#src/cli/archive/archive-lines.js'
import { clock } from '#src/cli/archive/archive-session.js'
import { asPoint, asTime } from '#src/cli/arguments.js'
import { clusterLines, isBroken } from '#src/cli/cluster-view.js'
import { archiveChecks } from '#src/cli/doctor/archive-check.js'
import { coloursFor } from '#src/terminal/colours.js'
import { clusterWithout } from '../../support/cluster-documents.js'
import { FakeArchive, healthy, point } from './fake-archive.js'

const problem = { severity: 'error', what: 'The store has been down for 5 s.', remedy: 'Start it.' } as const
const topic = { name: 'orders', as: 'orders', partitions: 3, replicationFactor: 1, sizeBytes: 2048, leap: 1000 }
const facts = { point, isReplacing: false, count: { records: 9, isExact: true }, changes: [], fullerPoints: [] }
const plan = { point, topics: [{ ...topic, ...facts }], notes: [], warningCount: 0, waitMs: 0 }
const restore = { point, topics: ['orders'], partitions: 3, donePartitions: 1, totalBytes: 2048, doneBytes: 1024 }
const peerUrl = 'file:///mnt/other'
const primary = { role: 'primary', term: 1, peerUrl } as const
const standby = { role: 'standby', term: 1, peerUrl, followedMs: point.timeMs } as const
const fenced = { role: 'fenced', term: 1, peerUrl } as const
const switched = { ...standby, peer: { role: 'primary', term: 1, seenMs: 0 } } as const

describe('the commands of the archive', () => {
  const realClock = { ...clock }
  let fake: FakeArchive
  let sleptMs = 0

  beforeEach(async () => {
    sleptMs = 0
    Object.assign(clock, { nowMs: () => sleptMs, sleep: (ms: number) => setImmediate(void (sleptMs += ms)) })
    fake = await FakeArchive.start()
    fake.broker.addTopic('orders')
    const list = {
      points: [point],
      count: 1,
      named: [{ ...point, name: 'old' }],
      deleted: [],
      replaced: [],
      leftOut: [],
    }
    fake.answers = {
      planRestore: () => plan,
      restore: () => plan,
      list: () => list,
      planStartOver: () => ({ tiered: [] }),
    }
  })
  afterEach(() => {
    Object.assign(clock, realClock)
    return fake.broker.stop()
  })

  it('backup status fails on an error, and says how to turn backups on', async () => {
    expect(await fake.run('backup status')).to.include({ code: 0 })
    fake.statuses = [{ problems: [{ ...problem, what: 'A \u001b[2J name.' }] }]
    const failing = await fake.run('backup status')
    expect(failing.code).to.equal(1)
    expect(failing.stdout).to.contain('is 4 s old').and.contain('Start it.').and.not.contain('\u001b[2J')
    fake.statuses = []
    expect((await fake.run('backup status')).stderr).to.match(/backups are off\n {2}Set archiveUrl/)
  })

  it('backup now waits while the backlog shrinks, and gives up when it stalls or has an error', async () => {
    fake.answers['now'] = () => {
      sleptMs += 25_000
      return { ...point, isWhole: fake.requests.length === 5 }
    }
    fake.statuses = [4, 3, 2, 1].map((backlogBytes) => ({ backlogBytes }))
    expect((await fake.run('backup now')).stdout).to.contain('point 412')
    expect((await fake.run('backup now')).stderr).to.contain('no progress for 1 m')
    fake.statuses = [{ problems: [problem] }]
    expect((await fake.run('backup now')).stderr).to.match(/whole point\n {2}The store has been down/)
  })

  it('backup verify polls its verification, and fails on faults', async () => {
    const check = { id: 7, point, totalBytes: 9, doneBytes: 1, records: 2 }
    fake.answers['verify'] = ({ id }) => ({
      ...check,
      isDone: id === 7,
      faults: id === 7 ? ['orders-0 is short.'] : [],
    })
    const { code, stdout } = await fake.run('backup verify --at old')
    expect([code, fake.requests[0]]).to.deep.equal([1, { action: 'verify', at: { name: 'old' } }])
    expect(stdout).to.contain('orders-0 is short.')
  })

  it("splits the broker's refusal into what failed and the remedy", async () => {
    fake.broker.plan = () => new StreamBusError('ARCHIVE_REFUSED', 'orders exists. Use --as. Or --replace.')
    const { error } = JSON.parse((await fake.run('topic undelete orders --json')).stderr)
    expect(error).to.include({ message: 'orders exists', remedy: 'Use --as. Or --replace.' })
  })

  it('destroy nothing without --yes', async () => {
    fake.statuses = [{ restore, region: standby }]
    fake.answers['planRejoin'] = () => ({ pointName: 'unsent', unsent: [], recreated: [] })
    const lines = [
      ...['forget old', 'forget --before 1d', 'reset orders', 'start-over'].map((line) => `backup ${line}`),
      ...['--topics orders --replace', '--all --take-over', '--cancel'].map((line) => `restore ${line}`),
      ...['promote --force', 'rejoin'].map((line) => `region ${line}`),
    ]
    for (const line of lines) {
      const { code, stdout, stderr } = await fake.run(line)
      expect([code, stdout !== '', stderr.includes('add --yes')], line).to.deep.equal([2, true, true])
    }
    expect([...new Set(fake.actions)]).to.deep.equal(['list', 'planStartOver', 'planRestore', 'planRejoin'])
  })

  it('refuse options that contradict each other', async () => {
    for (const line of ['restore', 'restore --all --as b', 'restore --all --cancel', 'region promote --yes']) {
      expect(await fake.run(line), line).to.include({ code: 2 })
    }
    expect(fake.actions).to.deep.equal([])
  })

  it('restore uses the planned point, outlasts a broker that is unavailable, and prints a problem once', async () => {
    const later = { ...problem, what: 'The store has been down for 1 m 5 s.' }
    fake.statuses = [{ restore, problems: [problem] }, { restore, problems: [later] }, {}]
    const faults = ['answer', 'drop before', new StreamBusError('NO_MAJORITY', 'alone')] as const
    let count = 0
    fake.broker.plan = (api) => (api === Api.ClusterStatus && faults[count++]) || 'answer'
    const { code, stdout, stderr } = await fake.run('restore --topics orders --at 10m --config a=b --json')
    const request = { action: 'restore', topics: ['orders'], at: { number: 412 }, configs: { a: 'b' } }
    expect([code, count, fake.requests[1]]).to.deep.equal([0, 5, request])
    expect(JSON.parse(stdout)).to.deep.equal({ ...plan, done: true })
    expect(stderr.match(/The store/g)).to.have.length(1)
  })

  it('restore --wait fails if the restore was cancelled', async () => {
    fake.statuses = [{ restore: { ...restore, topics: ['gone'] } }, {}]
    expect((await fake.run('restore --wait')).stderr).to.contain('the restore ended without gone')
  })

  it('a takeover waits for the old cluster to stay silent', async () => {
    const waitsMs = [30_000, 1, 30_000, 0]
    fake.answers['planRestore'] = () => ({ ...plan, waitMs: waitsMs.shift() })
    expect((await fake.run('restore --all --take-over --yes')).stderr).to.contain('still writes to the archive')
    expect(sleptMs).to.be.above(30_000)
    expect(await fake.run('restore --all --take-over --yes')).to.include({ code: 0 })
    expect(fake.actions).to.deep.equal([...Array(4).fill('planRestore'), 'restore'])
  })

  it('topic delete mentions undelete only with backups', async () => {
    const { stdout, stderr } = await fake.run('topic delete orders --yes')
    expect([stdout, stderr.endsWith('topic undelete orders\n')]).to.deep.equal(['deleted topic orders\n', true])
    fake.statuses = []
    fake.broker.addTopic('orders')
    expect(await fake.run('topic delete orders --yes')).to.include({ code: 0, stderr: '' })
  })

  it('region switch waits until the other region is the primary of the same term', async () => {
    fake.statuses = [fenced, { ...switched, term: 2 }, switched].map((region) => ({ region }))
    expect((await fake.run('region switch')).stdout).to.contain('paused for at most 400 ms')
  })

  it('region rejoin prints the unsent offsets, and the command that reads them', async () => {
    const unsent = [{ topic: 'orders', partition: 1, fromOffset: 40, endOffset: 43 }]
    fake.answers['planRejoin'] = fake.answers['rejoin'] = () => ({ pointName: 'unsent', unsent, recreated: ['orders'] })
    fake.statuses = [fenced, fenced, standby].map((region) => ({ region }))
    expect((await fake.run('region rejoin --yes')).stdout)
      .to.match(/orders +1 +40 +42/)
      .and.contain('--server PRIMARY restore --from file:///mnt/backup --at unsent --topics orders --as orders-unsent')
  })

  describe('region drill', () => {
    let other: FakeArchive

    beforeEach(async () => {
      clock.nowMs = realClock.nowMs
      other = await FakeArchive.start()
      Object.assign(other.broker, { topics: fake.broker.topics, nextProducerId: 5000 })
      const lead = (leader: FakeArchive, follower: FakeArchive) => {
        leader.statuses = [{ region: primary }]
        follower.statuses = [{ region: switched }]
        leader.broker.plan = () => 'answer'
        follower.broker.plan = (api) => (api === Api.Produce ? new StreamBusError('NOT_PRIMARY', 'standby') : 'answer')
        leader.answers['switch'] = () => lead(follower, leader)
        return {}
      }
      lead(fake, other)
    })
    afterEach(() => other.broker.stop())

    it('switches there and back, and deletes its topic', async () => {
      const { code, stdout, stderr } = await fake.run(`region drill --standby ${other.broker.address} --yes --json`)
      expect(code, stderr).to.equal(0)
      expect(JSON.parse(stdout)).to.include({ isPassed: true, primary: fake.broker.address })
      expect([fake.actions, other.actions]).to.deep.equal([['switch'], ['switch']])
      expect([...fake.broker.topics.keys()]).to.deep.equal(['orders'])
    })

    it('says when it is the standby that refuses', async () => {
      other.broker.plan = () => new StreamBusError('CLUSTER_AUTHORIZATION_FAILED', 'this token may only read')
      const { stderr } = await fake.run(`region drill --standby ${other.broker.address} --yes`)
      expect(stderr).to.contain('the standby: this token may only read')
      expect(fake.actions).to.deep.equal([])
    })

    it('fails if an acknowledged record is missing', async () => {
      let count = 0
      fake.broker.keep = (bytes) => (count++ === 0 ? [] : [bytes])
      const { code, stdout } = await fake.run(`region drill --standby ${other.broker.address} --yes --stay`)
      expect([code, other.actions]).to.deep.equal([1, []])
      expect(stdout)
        .to.match(/: \d+ records? lost/)
        .and.not.contain(': 0 records lost')
    })
  })
})

describe('a point on the command line', () => {
  it('is a number, a name or a time', () => {
    expect(['412', '#412', 'a-1', '2027-01-08 09:14', timeText(point.timeMs)].map(asPoint)).to.deep.equal([
      { number: 412 },
      { number: 412 },
      { name: 'a-1' },
      { timeMs: new Date(2027, 0, 8, 9, 14).getTime() },
      { timeMs: point.timeMs },
    ])
    for (const text of ['10m', '-10m']) expect(asTime(text)).to.be.closeTo(Date.now() - 600_000, 60_000)
    for (const text of ['1798761600', '09:14', '-5', '']) expect(() => asPoint(text), text).to.throw('Expected')
  })
})

describe('the archive in cluster status and doctor', () => {
  const late = { ...healthy, nowMs: point.timeMs + 301_000 }

  it('is a warning when it is late, and never makes the broker count as broken', () => {
    for (const cluster of [undefined, clusterWithout()]) {
      const document = { cluster, archive: { ...late, problems: [problem] } }
      const text = clusterLines(document, 'here', coloursFor({}, {})).join('\n')
      expect(text).to.contain('needs attention').and.contain('is 5 m 1 s old').and.contain('no whole point for')
      expect(isBroken(document)).to.equal(false)
    }
  })

  it('is late after five minutes and ten intervals', () => {
    const never = { ...healthy, wholeMs: undefined }
    const archives = [healthy, late, { ...late, intervalMs: 60_000 }, { ...late, region: standby }, never]
    const statusOf = (archive: object) =>
      archiveChecks({ archive: { archive, uptimeMs: 400_000 } } as any, 'here')[0]!.status
    expect(archives.map(statusOf)).to.deep.equal(['ok', 'warn', 'ok', 'warn', 'warn'])
    expect(statusOf({ ...late, problems: [problem] })).to.equal('fail')
  })
})
