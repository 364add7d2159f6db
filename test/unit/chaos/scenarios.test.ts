/**
 * Scenarios, the limit for their damage, and how a run is judged.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { faultKinds, faultProblem } from '#core/base/chaos/fault-table.js'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { configFileOf } from '#src/broker/config/config-file.js'
import { builtInScenarios } from '#src/tools/chaos/built-in-scenarios.js'
import { checksOf, timelineOf } from '#src/tools/chaos/chaos-report.js'
import { firstProblemIn } from '#src/tools/chaos/cluster-health.js'
import { brokersOf, refuseOutage } from '#src/tools/chaos/damage-limit.js'
import { damageOf, type Operation } from '#src/tools/chaos/history.js'
import { scenarioOf } from '#src/tools/chaos/scenario-file.js'

const parse = (text: string) => scenarioOf(configFileOf('own.yaml', text), 'own')

describe('chaos scenarios', () => {
  const guide = readFileSync(new URL('../../../../docs/operating/chaos.md', import.meta.url), 'utf8')

  it('that are built in use every fault, within its limits, and are in the guide', () => {
    const steps = builtInScenarios.flatMap((scenario) => scenario.steps)
    expect([...new Set(steps.map(({ kind }) => kind))]).to.have.members([...faultKinds])
    expect(steps.filter(faultProblem)).to.deep.equal([])
    const names = [...faultKinds, ...builtInScenarios.map(({ name }) => name)]
    expect(names.filter((name) => !guide.includes(`\`${name}\``))).to.deep.equal([])
  })

  it("are read from the guide's example", () => {
    const { steps } = parse(/```yaml\n([^`]*)/.exec(guide)![1]!)
    expect(steps[0]).to.deep.equal({ kind: 'delay', on: 'leader', peer: 'follower', durationMs: 10_000, amountMs: 80 })
  })

  it('are refused with the place of the mistake', () => {
    expect(() => parse('steps:\n- {fault: melt, on: 1}')).to.throw(
      'own.yaml:2:11: steps[0].fault is "melt"; expected one of',
    )
    expect(() => parse('steps:\n- {fault: freeze, on: 1}')).to.throw('the duration of freeze is 0 ms')
    expect(() => parse('steps:\n- {fault: kill}')).to.throw('on is missing')
    expect(() => parse('partitions: 0')).to.throw('own.yaml:1:13: partitions is 0; expected a whole number of 1 to 64')
    expect(() => parse('rate: 5')).to.throw('own.yaml:1:1: rate is unknown; expected one of description, steps')
    expect(() => parse('steps:\n- {fault: kill, on: 1, peer: 2}')).to.throw('own.yaml:2:3: kill takes no peer')
  })

  it('are refused with every mistake at once, whatever the values are', () => {
    const text = 'description:\np99Ms: &loop [*loop]\nsteps:\n- {fault: kill, on: [{toString: 1}]}\n- 5\n'
    expect(() => parse(text)).to.throw(/is null.*\n.*is a list or a map.*\n.*\.on is \[.*\n.*steps\[1\] is 5/)
  })

  it('may not take the majority of the cluster, or of any topic', () => {
    const own = { leader: 2, replicas: [0, 1, 2] }
    const topics = [{ name: 'pair', partitions: [{ leader: 0, replicas: [0, 1] }] }]
    const layout = { brokers: [0, 1, 2], metadataLeader: 0, own, topics }
    refuseOutage(brokersOf('leader', layout), layout)
    expect(() => refuseOutage(brokersOf('majority', layout), layout)).to.throw('brokers 0 and 2 would make the cluster')
    expect(() => refuseOutage([1], layout)).to.throw('the topic "pair" unavailable')
  })

  it('need every copy in sync', () => {
    const troubleWith = (state: string) => {
      const sets = [{ setId: 4, leader: 0, copies: [{ brokerId: 1, state }] }]
      return firstProblemIn({
        brokers: [],
        metadataLeader: 0,
        sets,
        moves: [],
        problems: [],
      } as unknown as ClusterDocument)
    }
    expect(troubleWith('in sync')).to.equal(undefined)
    expect(troubleWith('behind')).to.equal('the copy of set 4 on broker 1 is behind')
  })

  it('count what is lost, doubled, out of order or different', () => {
    const history = [1, 0, 2].map((offset, id): Operation => ({ op: 'append', id, call: 0, return: 1, offset }))
    history.push({ op: 'fetch', broker: 1, call: 2, return: 3, offset: 1, ids: [0, 2] })
    expect(damageOf([history], [[1, 0, 0]])).to.deep.equal({ lost: 1, duplicated: 1, reordered: 1, differing: 1 })
  })

  const load = { latenciesMs: [1, 1, 110, 60, 1, undefined], dueMs: (id: number) => 50 * id }

  it('show a pause in latency and in throughput', () => {
    const timeline = timelineOf(load)
    expect(timeline.map(({ slowestMs }) => slowestMs)).to.deep.equal([1, 110, 1])
    expect(timeline.map(({ acknowledgedPerSecond }) => acknowledgedPerSecond)).to.deep.equal([20, 0, 30])
  })

  it('hold nothing that was not measured', () => {
    const measured = { beforeP99Ms: 1, afterP99Ms: Number.NaN, damage: undefined, faults: [] }
    const held = checksOf(builtInScenarios[0]!, load, measured).filter(({ verdict }) => verdict === 'held')
    expect(held.map(({ what }) => what)).to.deep.equal(['P99 before the faults'])
  })
})
