/**
 * The operator's decisions: single situations, whole changes, and seeded histories.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { idsBelow } from '#src/operator/cluster/addresses.js'
import { assertSafe } from '#src/operator/cluster/invariants.js'
import { nextStep } from '#src/operator/cluster/next-step.js'
import { awaitsRestore } from '#src/operator/cluster/restore-steps.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'
import { ModelCluster, textOf } from './model-cluster.js'

describe("the operator's next step", () => {
  /** Sets the values at these paths in the observation of a stable cluster. */
  function observed(changes: object, brokers = 3) {
    const seen = JSON.parse(JSON.stringify(new ModelCluster(brokers).observe()))
    const roots = { spec: seen.cluster.spec, status: seen.cluster.status, document: seen.view.cluster }
    Object.assign(seen, roots)
    for (const [path, value] of Object.entries(structuredClone(changes))) {
      const keys = path.split('.')
      keys.slice(0, -1).reduce((part, key) => part[key], seen)[keys.at(-1)!] = value
    }
    return seen
  }

  const rolling = { 'pods.0.isOutdated': true, 'pods.1.isOutdated': true }
  const lagging = { 'document.sets.0.copies.2.state': 'behind' }
  const oldArchive = {
    'view.topics': 0,
    'view.archive': { problems: [{ code: 'FOREIGN_ARCHIVE', what: 'It is taken.' }] },
  }
  const ownArchive = { 'view.archive': { problems: [], newest: {} } }
  const requested = { 'spec.restore': {}, 'status.restore': { phase: 'Requested', topics: 1 } }
  const leftOver = { id: 3, requested: '1Gi', capacity: '1Gi', isOwned: false, keptStatus: {} }
  const situations: [string, object, string, number?][] = [
    ['the cluster is stable', {}, 'Ready'],
    ['pods are outdated', rolling, 'evict 1'],
    ['a ready broker falls behind', lagging, 'setBudget'],
    ['a roll meets such a broker', { ...rolling, ...lagging, maxUnavailable: 0 }, 'Rolling'],
    ['a roll meets an unready pod', { ...rolling, 'pods.2.state': 'started' }, 'Rolling'],
    ['a roll meets an election', { ...rolling, 'document.sets.0.leader': -1 }, 'Rolling'],
    ['a roll meets a move', { ...rolling, 'document.waitingMoves': 1 }, 'Rolling'],
    ['a roll asks a broker that is cut off', { ...rolling, 'document.isCutOff': true }, 'Rolling'],
    ['the last pod has just started', { ...rolling, 'document.brokers.2.forMs': 900 }, 'Rolling'],
    ['Kubernetes has not seen the template', { ...rolling, isSetCurrent: false }, 'Applying'],
    [
      'an old broker restarts beside an unproven one',
      { ...rolling, 'pods.2.state': 'started', 'pods.1.state': 'starting', 'pods.0.state': 'started', view: undefined },
      'Rolling',
    ],
    ['a roll meets a deleted claim', { ...rolling, 'claims.1.isEnding': true }, 'ClaimDeleted'],
    ['a stop meets a deleted claim', { 'spec.stopped': true, 'claims.1.isEnding': true }, 'ClaimDeleted'],
    ['the spec is wrong', { ...rolling, specFault: 'no' }, 'InvalidSpec'],
    ['another cluster answers', { ...rolling, 'view.clusterId': 'two' }, 'OtherCluster'],
    [
      'a stopped cluster returns to Retain',
      { 'spec.stopped': true, replicas: 0, 'claims.0.isOwned': true },
      'markClaims',
    ],
    ['kept volumes name their image', { 'claims.0.keptStatus.image': 'old' }, 'record'],
    ['kept volumes outnumber the spec', { 'spec.brokers': 3, replicas: 0, pods: [], view: undefined }, 'scale 5', 5],
    ['a claim of no broker is left', { 'claims.3': leftOver }, 'Ready'],
    ['an election meets such a claim', { 'claims.3': leftOver, view: undefined }, 'WaitingForBrokers'],
    ['a founder has no volume yet', { 'spec.brokers': 5, 'claims.2.capacity': undefined }, 'Growing'],
    ['an admin drains a broker by hand', { 'document.brokers.3.state': 'drained' }, 'Ready', 4],
    ['a full disk keeps a broker behind', { ...lagging, maxUnavailable: 0, 'spec.storage.size': '1Ti' }, 'growClaim 0'],
    ['the size is the same in another unit', { 'spec.storage.size': '10240Mi' }, 'Ready'],
    ['an admin has set a setting by hand', { 'view.settings.logLevel': 'debug' }, 'Ready'],
    ["the archive is another cluster's", { ...oldArchive, 'spec.config': { logLevel: 'warn' } }, 'BackupFailing'],
    ['a cluster in use has no backup yet', { 'view.archive': { problems: [] } }, 'WaitingForBackup'],
    ['a restore is asked for', { ...oldArchive, 'spec.restore': {} }, 'restore'],
    ['the operator died before it sent the restore', { ...oldArchive, ...requested }, 'restore'],
    [
      'the restore runs',
      { ...ownArchive, ...requested, 'view.archive.restore': { doneBytes: 1, totalBytes: 2 } },
      'Restoring',
    ],
    ['the restore has ended', { ...ownArchive, ...requested }, 'record'],
    ['the archive to restore was empty', { ...ownArchive, 'view.topics': 0, 'spec.restore': {} }, 'NoBackup'],
  ]
  for (const [what, changes, expected, brokers] of situations) {
    it(`is ${expected} when ${what}`, () => {
      const { action, reason } = nextStep(observed(changes, brokers))
      expect(action ? textOf(action) : reason).to.equal(expected)
    })
  }

  const retired = { 'claims.3.membership': 'retired', replicas: 3 }
  const unsafe: [string, object, (seen) => object, RegExp][] = [
    ['deletes a ready pod', {}, ({ pods }) => ({ type: 'deletePod', pod: pods[0] }), /is evicted/],
    [
      'restarts a second pod',
      { 'pods.2.state': 'ending' },
      ({ pods }) => ({ type: 'evict', pod: pods[0] }),
      /are ready/,
    ],
    ['restarts a pod beside a lagging copy', lagging, ({ pods }) => ({ type: 'evict', pod: pods[0] }), /in sync/],
    ['stops two brokers', {}, () => ({ type: 'scale', replicas: 2 }), /one broker at a time/],
    ['stops a broker with copies', {}, () => ({ type: 'scale', replicas: 3 }), /holds no copies/],
    [
      "deletes a running broker's claim",
      retired,
      ({ claims }) => ({ type: 'deleteClaim', claim: claims[3] }),
      /stopped/,
    ],
  ]
  for (const [what, changes, actionIn, message] of unsafe) {
    it(`breaks an invariant if it ${what}`, () => {
      const seen = observed(changes, 4)
      expect(() => assertSafe(seen, actionIn(seen))).to.throw(message)
    })
  }

  it('breaks no invariant when Kubernetes and the brokers contradict each other', () => {
    const podValues = { state: ['starting', 'started', 'ready', 'ending'], isOutdated: [true], unreadyMs: [0, 99_000] }
    const values: [string, unknown[]][] = [
      ...idsBelow(5).flatMap((id): [string, unknown[]][] => [
        ...Object.entries(podValues).map(([key, some]): [string, unknown[]] => [`pods.${id}.${key}`, some]),
        [`claims.${id}.membership`, [undefined, 'added', 'draining', 'retired']],
        [`document.brokers.${id}.state`, ['up', 'down', 'drained']],
        [`document.brokers.${id}.holds`, [0]],
      ]),
      ['document.sets.0.copies.1.state', ['behind']],
      ['document.sets', [[]]],
      ['document.brokers', [[]]],
      ['document.isCutOff', [true]],
      ['maxUnavailable', [undefined]],
      ['pods', [[]]],
      ['replicas', [0, 3, 4, 6]],
      ['spec.brokers', [3, 4]],
    ]
    for (const seed of idsBelow(3000)) {
      const random = new Random(seed)
      const changes = values.flatMap(([path, some]) => (random.chance(0.25) ? [[path, random.pick(some)]] : []))
      expect(() => nextStep(observed(Object.fromEntries(changes), 5)), `seed ${seed}`).not.to.throw()
    }
  })

  it("suggests spec.restore by a problem's code, not by its words", () => {
    const what = 'x holds the archive of cluster y'
    const suggests = (problem: object): boolean => {
      const archive = { problems: [{ remedy: 'Look.', ...problem }] }
      return nextStep(observed({ 'view.topics': 0, 'view.archive': archive })).message.includes('set spec.restore')
    }
    const problems = [
      { code: 'FOREIGN_ARCHIVE', what: 'other words' },
      { code: 'OTHER', what },
    ]
    expect(problems.map(suggests)).to.deep.equal([true, false])
  })

  it("holds users back for a cluster's restore, but not for a topic's", () => {
    expect(awaitsRestore(observed(oldArchive))).to.equal(true)
    expect(awaitsRestore(observed({ ...ownArchive, 'view.archive.restore': {} }))).to.equal(false)
  })

  it('grows by one pod at a time, and deletes a claim last when it shrinks', () => {
    const model = new ModelCluster()
    model.spec.brokers = 5
    expect(model.settle().join()).to.equal('scale 4,scale 5,add 3,add 4')
    model.spec.brokers = 4
    expect(model.settle().join()).to.equal('drain 4,retire 4,scale 4,remove 4,deleteClaim 4')
  })

  for (const template of ['crashing', 'isolated']) {
    it(`tries a template that is ${template} on one pod, and rolls the metadata's leader last`, () => {
      const model = Object.assign(new ModelCluster(), { template })
      expect(model.settle().join()).to.equal('evict 1')
      model.template = 'second'
      expect(model.settle().join()).to.equal('deletePod 1,evict 0,evict 2')
    })
  }

  it('reaches the last spec safely, through seeded changes, crashes and its own deaths', () => {
    const first = seedOfRun()
    for (const seed of idsBelow(process.env['STREAMBUS_LONG'] ? 20_000 : 40).map((index) => first + index)) {
      expect(() => runHistory(new Random(seed)), `STREAMBUS_SEED=${seed} npm test -- test/unit/operator`).not.to.throw()
    }
  })
})

function runHistory(random: Random): void {
  const model = new ModelCluster()
  for (let count = 0; count < 120; count++) {
    const [pod, member] = [model.pods.get(random.below(6)), model.members.get(random.below(6))]
    if (random.chance(0.08)) model.spec.brokers = random.between(3, 6)
    if (random.chance(0.04)) model.template = ['crashing', 'isolated', 'second', 'third', 'fourth'][random.below(5)]
    if (random.chance(0.1)) model.spec.stopped = random.chance(0.05)
    if (random.chance(0.08) && pod?.state === 'ready') pod.state = random.chance(0.5) ? 'starting' : 'ending'
    if (random.chance(0.1) && member) member.isBehind = true
    for (const id of idsBelow(7)) if (random.chance(0.5)) model.advance(id)
    const { action } = nextStep(model.observe())
    if (action) model.perform(action, random.between(1, 4))
  }
  model.template = 'last'
  model.spec.stopped = false
  model.settle()
  const { reason, message } = nextStep(model.observe())
  expect(reason, message).to.equal('Ready')
  const brokers = [...model.members].map(([id, { holds }]) => `${id} ${holds} ${model.pods.get(id)?.template}`)
  expect(brokers.sort()).to.deep.equal(idsBelow(model.spec.brokers!).map((id) => `${id} true last`))
}
