/**
 * Which queues the metrics and the pipeline show, and how.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { queueMetricsOf } from '#core/frontend/figures/queue-metrics.js'
import { PipelineGraph } from '#core/frontend/pipeline/pipeline-graph.js'
import { queueRowsOf, troubledAmong, troubledOf, visiblePartOf } from '#core/frontend/pipeline/seen-queues.js'

const counts = { waiting: 0, delayed: 0, running: 0, retrying: 0, dying: 0, done: 0, dead: 0, dropped: 0, expired: 0 }
const queueOf = (group: string, fields = {}) => ({
  ...counts,
  group,
  topics: [group],
  deadLetterTopic: `${group}.dead`,
  workers: 1,
  oldest: null,
  isEstimate: false,
  holdsRetention: false,
  problem: '',
  donePerS: 5,
  deadPerS: 1,
  ...fields,
})
const waited = (topic: string, waitedMs: number) => ({ topic, id: '0:0', waitedMs })
const calm = Array.from({ length: 1000 }, (_, index) => queueOf(`a${index}`))

describe('a scrape', () => {
  it('has a limited number of queues, and those that need a look come first', () => {
    const odd = [
      queueOf('z-held', { problem: 'no topic' }),
      queueOf('z-alone', { workers: 0, oldest: waited('z-alone', 60_000) }),
      queueOf('z-old', { holdsRetention: true }),
      queueOf('z-lost', { expired: 1 }),
    ]
    const [leftOut, ...samples] = queueMetricsOf([...calm, ...odd])
    expect(leftOut).to.eql({ name: 'streambus_queues_left_out', value: 1004 - fixedLimits.queuesInMetrics })
    expect(samples).to.have.length(14 * fixedLimits.queuesInMetrics)
    expect(samples.map(({ labels }) => labels.queue)).to.include.members(odd.map(({ group }) => group))
  })

  it('has no series of queues if there are none', () => {
    expect(queueMetricsOf([])).to.eql([])
  })
})

describe('a queue in the pipeline', () => {
  const edgesOf = (queues: object[], writers: object[] = []) => {
    const none = { readings: new Map(), connectors: [], flows: [], flowClients: new Map() }
    const { edges } = new PipelineGraph({ ...none, queues, writers, shows: (topic) => topic !== '' })
    return Object.fromEntries(edges.map(({ from, to, ...rest }) => [`${from} > ${to}`, rest]))
  }

  it('needs a look once a job has waited 30 seconds without a worker, or 5 minutes with one', () => {
    const problemAfter = (waitedMs: number, workers: number) =>
      troubledOf(queueOf('q', { workers, oldest: waited('q', waitedMs) }))[0]?.problem
    expect([problemAfter(30_000, 0), problemAfter(30_001, 0)]).to.eql([undefined, 'has no worker'])
    expect([problemAfter(300_000, 1), problemAfter(300_001, 1)]).to.eql([undefined, 'is behind'])
  })

  it('needs a look while dead letters are pending or not counted, but after those whose jobs are held up', () => {
    const queues = [
      queueOf('sent', { dead: 6, pendingLetters: 0 }),
      queueOf('dead', { dead: 6, pendingLetters: 2 }),
      queueOf('uncounted', { dead: 6 }),
      visiblePartOf(queueOf('hidden', { dead: 6, pendingLetters: 2 }), (_, topic) => topic === 'hidden'),
      queueOf('held', { dead: 1, pendingLetters: 1, problem: 'no topic' }),
    ]
    const troubled = troubledAmong(queues)
    expect(troubled.map(({ name, problem }) => `${name} ${problem}`)).to.eql([
      'held is held up',
      'dead has 2 dead letters',
      'uncounted may have dead letters',
    ])
    expect(troubled[0].reason).to.equal('no topic. It also has 1 dead letter')
  })

  it("gives no topic the rate of all, or the age of another topic's job", () => {
    expect(edgesOf([queueOf('q', { topics: ['a', 'b'], deadLetterTopic: '', oldest: waited('b', 9000) })])).to.eql({
      'topic:a > queue:q': { perS: -1, lagMs: -1, problem: '' },
      'topic:b > queue:q': { perS: -1, lagMs: 9000, problem: '' },
    })
  })

  it('includes the writes of a client that is named after it, except those that add its jobs', () => {
    const writers = ['q', 'out'].map((topic) => ({ topic, user: 'ann', client: 'q-1', perS: 2, refusedAgeMs: -1 }))
    expect(edgesOf([queueOf('q')], writers)).to.have.keys(
      'producer:ann/q-1 > topic:q',
      'topic:q > queue:q',
      'queue:q > topic:q.dead',
      'queue:q > topic:out',
    )
  })

  it('is among the rows that a broker sends, however many others there are', () => {
    const all = [...calm, queueOf('z'), queueOf('held', { problem: 'no topic' })]
    expect(queueRowsOf(all, 'z.dead', 2).map(({ group }) => group)).to.eql(['z', 'held'])
    expect(queueRowsOf(all, null, 2).map(({ group }) => group)).to.eql(['held'])
  })

  it("doesn't name a hidden topic in its problem or its oldest job", () => {
    const queue = queueOf('q', {
      topics: ['q', 'secret'],
      problem: "secret-0 can't be read",
      oldest: waited('secret', 1),
    })
    const { problem, oldest } = visiblePartOf(queue, (_, topic) => topic !== 'secret')
    expect(problem).to.match(/^it can't read a topic/)
    expect(oldest).to.equal(null)
  })
})
