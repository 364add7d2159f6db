/**
 * Windows and joins give the same results as Kafka Streams' TopologyTestDriver, on seeded records out of order.
 * Runs on: the test process; a JVM. Touches: Maven's cache, a temporary folder.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { type FlowBuilder, testFlow, type Windowed } from '#src/client/flow/index.js'
import { Random, seedOfRun, withSeed } from '../../bench/support/random.js'
import { compiled, jarsOf, java } from '../kafka/installed.js'

const kinds = ['tumbling', 'hopping', 'sessions', 'join', 'leftJoin', 'joinStream', 'leftJoinStream'] as const
const casesPerKind = 20
type Case = ReturnType<typeof caseOf>

function caseOf(kind: (typeof kinds)[number], random: Random) {
  const [size, grace] = [random.between(2, 30), random.between(1, 30)]
  const hasRight = /join/i.test(kind)
  // From the grace on, Kafka Streams reopens sessions that it has emitted, and its joins follow the faster input.
  const disorder = /sessions|Stream/.test(kind) ? grace : 2 * (size + grace)
  let nowMs = 0
  const records = Array.from({ length: 200 }, (_, index): [string, string, number | null, number] => {
    const topic = hasRight && random.chance(0.5) ? 'right' : 'left'
    const isDeletion = topic === 'right' && random.chance(0.1)
    nowMs += random.below(8)
    return [topic, `k${random.below(4)}`, isDeletion ? null : index, Math.max(0, nowMs - random.below(disorder))]
  })
  for (const topic of hasRight ? ['left', 'right'] : ['left']) records.push([topic, 'last', 0, nowMs + 1000])
  return { kind, size, every: kind === 'hopping' ? random.between(1, size) : size, grace, records }
}

function resultsOf(app: FlowBuilder, { kind, size, every, grace }: Case) {
  const left = app.from<number>('left')
  const add = (a: number, b: number) => a + b
  const pair = (a: number, b?: number) => `${a}+${b ?? null}`
  const text = ({ startMs, endMs, value }: Windowed<number>) => `${startMs} ${endMs} ${value}`
  if (kind === 'sessions') return left.sessions({ gap: size, grace }).aggregate('sum', 0, add, add).map(text)
  if (kind === 'tumbling' || kind === 'hopping')
    return left.window({ size, every, grace }).aggregate('sum', 0, add).map(text)
  if (kind === 'join' || kind === 'leftJoin') return left[kind](app.table<number>('right'), pair)
  return left[kind]('pairs', app.from<number>('right'), { within: size, grace }, pair)
}

/** Kafka Streams may report a record as alone, and then pair it within the grace. A flow reports only the pair. */
function isNotContradicted(line: string, _index: number, lines: string[]): boolean {
  return !line.endsWith('+null') || !lines.some((other) => other !== line && other.startsWith(line.slice(0, -4)))
}

describe('a flow beside Kafka Streams', function () {
  this.timeout(400_000)
  const seed = seedOfRun()
  const random = new Random(seed)
  const cases = kinds.flatMap((kind) => Array.from({ length: casesPerKind }, () => caseOf(kind, random)))
  let verdicts: string[]

  before(async () => {
    const classes = await compiled(
      'test/flow/kafka-streams/Judge.java',
      await jarsOf('test/flow/kafka-streams/pom.xml'),
    )
    const folder = mkdtempSync(`${tmpdir()}/streambus-judge-`)
    try {
      const lines = cases.map((one, id) => [id, one.kind, one.size, one.every, one.grace, ...one.records].join(' '))
      writeFileSync(`${folder}/cases`, lines.join('\n'))
      const [command, ...args] = java(classes, 'Judge', `${folder}/cases`, folder)
      verdicts = execFileSync(command, args, { encoding: 'utf8', maxBuffer: 1 << 26, timeout: 300_000 }).split('\n')
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  for (const kind of kinds) {
    it(`agrees on ${kind}`, () =>
      withSeed(seed, 'npm test -- test/flow/kafka-streams.test.ts', () => {
        for (const [id, one] of cases.entries()) {
          if (one.kind !== kind) continue
          const test = testFlow((app) => resultsOf(app, one).to('out'))
          for (const [topic, key, value, timestampMs] of one.records) test.send(topic, { key, value, timestampMs })
          const ours = test.read<string>('out').map(({ key, value }) => `${id} ${key} ${value}`)
          expect(ours).not.to.be.empty
          const theirs = verdicts.filter((line) => line.startsWith(`${id} `)).filter(isNotContradicted)
          const only = (lines: string[], others: string[]) => lines.filter((line) => !others.includes(line))
          expect([only(ours, theirs), only(theirs, ours)], 'only ours, only theirs').to.eql([[], []])
          expect(ours).to.have.length(theirs.length)
        }
      }))
  }
})
