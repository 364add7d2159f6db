/**
 * The conformance run finds what a client does wrong: the same small client passes without a mistake, and fails the
 * right check with each one.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { clientRules } from '#src/tools/conformance/client-rules.js'
import { type ConformanceReport, runConformance } from '#src/tools/conformance/run-conformance.js'
import { countingOnlyPauses, stretchTimeouts } from '../../support/patient-time.js'
import { type Mistake, mistakes, SimpleClient } from '../../support/simple-client.js'

/** The program that docs/reference/writing-a-client.md has. */
async function copyTasks(server: string): Promise<void> {
  const client = await connect({ server, token: 'conformance' })
  const producer = client.producer()
  for await (const { key, value, headers } of client.consumer({ topic: 'tasks' }).records()) {
    if (String(key) === 'stop') break
    producer.write({ topic: 'results', key, value, headers: headers.map((header) => [header.key, header.value]) })
  }
  await client.close()
}

async function judgeOurs(): Promise<ConformanceReport> {
  let ended: Promise<void> | undefined
  const report = await runConformance({
    port: 0,
    idleTimeoutMs: 5000,
    onListening: (port) => {
      ended = copyTasks(`127.0.0.1:${port}`)
    },
  })
  await ended
  return report
}

/** Rules are judged all the time, so something has to go on. */
function checksFor(id: string): readonly string[] {
  return id in clientRules ? ['records', 'order'] : [id]
}

async function judge(mistake?: Mistake): Promise<ConformanceReport> {
  let client: SimpleClient | undefined
  const report = await runConformance({
    port: 0,
    idleTimeoutMs: mistake === undefined ? 5000 : 2000,
    timeoutMs: mistake === undefined ? 5000 : 1000,
    ...(mistake === undefined ? {} : { only: checksFor(mistakes[mistake]) }),
    onListening: (port) => (client = new SimpleClient(`ws://127.0.0.1:${port}`, mistake)),
  })
  client!.close()
  return report
}

describe('a client', () => {
  describe('that makes no mistake', () => {
    let reports: readonly ConformanceReport[]

    before(async () => {
      reports = await Promise.all([judgeOurs(), judge()])
    })

    for (const [index, name] of ['our own', 'one that does what the documentation says'].entries()) {
      it(`passes: ${name}`, () => {
        const { checks, isPassed } = reports[index]!
        expect(checks.filter(({ status }) => status !== 'passed')).to.deep.equal([])
        expect(isPassed).to.equal(true)
      })
    }
  })

  describe('that makes one mistake', () => {
    const names = Object.keys(mistakes) as Mistake[]
    const reports = new Map<Mistake, ConformanceReport>()
    const run = async (name: Mistake): Promise<void> => void reports.set(name, await judge(name))

    before(async () => {
      // At the same time: most of it is waiting for what never comes. Those that are too fast need the processor.
      const hasty = names.filter((name) => name.endsWith('without a pause'))
      await Promise.all(names.filter((name) => !hasty.includes(name)).map(run))
      // By the real clock, a busy machine can make them slow enough to pass.
      for (const name of hasty) {
        const undo = stretchTimeouts()
        await countingOnlyPauses(() => run(name)).finally(undo)
      }
    })

    for (const name of names) {
      it(`fails: it ${name}`, () => {
        const { checks, isPassed } = reports.get(name)!
        const verdict = checks.find(({ id }) => id === mistakes[name])!
        expect(verdict.status, JSON.stringify(checks)).to.equal('failed')
        expect(verdict.came).to.be.a('string').and.not.equal('')
        expect(isPassed).to.equal(false)
      })
    }
  })
})
