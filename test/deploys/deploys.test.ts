/**
 * Deploys a worker again and again under load, by each way to stop. Each job must be done once, in its first attempt.
 * Runs on: the test process with a broker in it; workers as processes of their own.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { type Program, WorkerPrograms } from '../support/worker-programs.js'

interface Way {
  readonly before?: string
  readonly inJob?: string
  readonly after?: string
  readonly signal: NodeJS.Signals
  readonly by?: 'npm' | 'cli'
}

const ways: Record<string, Way> = {
  SIGTERM: { signal: 'SIGTERM' },
  'SIGTERM beside signal-exit': { signal: 'SIGTERM', before: "require('signal-exit').onExit(() => {})" },
  'SIGTERM beside a listener': { signal: 'SIGTERM', before: "process.on('SIGTERM', () => {})" },
  'Ctrl-C through npm': { signal: 'SIGINT', by: 'npm' },
  'client.close()': { signal: 'SIGUSR2', before: 'go.then(() => client.close()).then(() => process.exit())' },
  'queue.close()': { signal: 'SIGUSR2', before: 'go.then(() => queue.close()).then(() => process.exit())' },
  'a time limit': { signal: 'SIGUSR2', before: 'go.then(() => client.close({ timeoutMs: 0 }))' },
  'a handler': {
    signal: 'SIGUSR2',
    before: 'let isLast = false; go.then(() => (isLast = true))',
    inJob: 'if (isLast) await queue.close()',
    after: 'await client.close()',
  },
  'Ctrl-C on `queue work`': { signal: 'SIGINT', by: 'cli' },
}

describe('deploys under load', () => {
  const fixture = new QueueFixture()
  const programs = new WorkerPrograms(fixture)
  before(() => fixture.start())
  afterEach(() => programs.killAll())
  after(() => fixture.stop())

  function start(name: string, log: string, { before = '', inJob = '', after = '', by }: Way): Program {
    if (by === 'cli') {
      const script = `echo started; sleep 0.03; echo "$(cat) $JOB_ATTEMPT" >> ${log}`
      return programs.cli('queue', 'work', name, '--concurrency', '4', '--', 'sh', '-c', script)
    }
    const code = `const queue = client.queue('${name}')
      ${before}
      await queue.work({ concurrency: 20 }, async ({ value }, { attempt, signal }) => {
        console.log('started')
        await sleep((value * 7) % 90, undefined, { signal })
        ${inJob}
        require('node:fs').appendFileSync(${JSON.stringify(log)}, value + ' ' + attempt + '\\n')
      })
      ${after}`
    if (by === undefined) return programs.node(code)
    const scripts = { start: `"${process.execPath}" ${programs.write(code)}` }
    writeFileSync(join(fixture.folder, 'package.json'), JSON.stringify({ scripts }))
    // Unlike dash, bash replaces itself with the program, which then gets npm's copy of the signal too.
    const words = ['start', '--script-shell', 'bash', '--offline', '--no-update-notifier']
    return programs.start('npm', words, { cwd: fixture.folder })
  }

  async function deploy(way: Way, deployCount: number): Promise<void> {
    const queue = fixture.newQueue()
    const log = join(fixture.folder, `${queue.name}.log`)
    let addedCount = 0
    const load = async (): Promise<true> => {
      const { waiting } = await queue.describe()
      await Promise.all(Array.from({ length: 100 - waiting }, () => queue.add(addedCount++)))
      return true
    }
    const whileLoaded = (isOver: () => boolean) => until(async () => (await load()) && isOver())
    const stop = ({ child, ended }: Program) => (process.kill(way.by ? -child.pid! : child.pid!, way.signal), ended)
    await queue.create()
    const ends: Promise<unknown>[] = []
    let old: Program | undefined
    for (let round = 0; round < deployCount; round++) {
      const next = start(queue.name, log, way)
      await whileLoaded(() => next.text.includes('started'))
      if (old !== undefined) ends.push(stop(old))
      old = next
    }
    let areAllOver = false
    void Promise.all([...ends, stop(old!)]).then(() => (areAllOver = true))
    await whileLoaded(() => areAllOver)
    expect(await queue.describe()).to.include({ running: 0, retrying: 0 })
    const runs = readFileSync(log, 'utf8').trim().split('\n')
    const working = queue.work({ concurrency: 100, endOnSignal: false }, ({ value }, { attempt }) =>
      runs.push(`${value} ${attempt}`),
    )
    await untilCounts(queue, { done: addedCount })
    await Promise.all([queue.close(), working])
    expect(runs.sort()).to.deep.equal(Array.from({ length: addedCount }, (_, value) => `${value} 1`).sort())
  }

  for (const [name, way] of Object.entries(ways)) {
    it(`repeat no job and cost no attempt: 50 times by ${name}`, () => deploy(way, 50))
  }
})
