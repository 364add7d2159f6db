/**
 * What keeps pauses for garbage collection short and rare. Each case has a process of its own, with a fresh heap.
 * Runs on: the test process and its children.
 */
import { expect } from 'chai'
import { execFileSync } from 'node:child_process'

const spaceOf = "((name) => require('node:v8').getHeapSpaceStatistics().find((space) => space.space_name === name))"

/** Runs `body` with the exports of the file at `path` as `subject`, and returns the JSON that it prints. */
function run<Result>(path: string, body: string): Result {
  const program = `import('${new URL(`../../../${path}`, import.meta.url)}').then(async (subject) => { ${body} })`
  const options = { encoding: 'utf8', timeout: 50_000 } as const
  return JSON.parse(execFileSync(process.execPath, ['--expose-gc', '-e', program], options)) as Result
}

describe("a thread's garbage", () => {
  it('grows the old generation little with each wait for a doorbell, and the process still ends', () => {
    const body = `
      const alive = setInterval(() => {}, 1000)
      const bell = new subject.Doorbell(subject.createDoorbell())
      const usedAfter = async (waits) => {
        while (waits-- > 0) { bell.park(); const rung = bell.wait(); bell.ring(); await rung }
        return ${spaceOf}('old_space').space_used_size
      }
      await usedAfter(10000)
      gc(); gc()
      const before = await usedAfter(1000)
      console.log(JSON.stringify(((await usedAfter(20000)) - before) / 20000))
      clearInterval(alive)`
    expect(run<number>('native-free-core/threads/ring/doorbell.js', body)).to.be.lessThan(85)
  })

  it('has no survivors from the values of a scrape', () => {
    const body = `
      const samples = Array.from({ length: 5000 }, () => ({ name: 'streambus_ring_used_bytes', value: 0 }))
      const survivors = (first) => {
        for (const sample of samples) sample.value = first++
        gc(); gc()
        subject.renderPrometheus([], samples)
        gc({ type: 'minor' })
        return ${spaceOf}('new_space').space_used_size
      }
      console.log(JSON.stringify(Math.min(...[1e6, 2e6, 3e6].map(survivors))))`
    expect(run<number>('native-free-core/threads/metrics/prometheus.js', body)).to.be.lessThan(50_000)
  })

  it('gets a larger young generation in threads that start after the tuning', () => {
    const inWorker = `require('node:worker_threads').parentPort.postMessage(${spaceOf}('new_space'))`
    const body = `
      const capacity = () => new Promise((resolve) => {
        const worker = new (require('node:worker_threads').Worker)(${JSON.stringify(inWorker)}, { eval: true })
        worker.on('message', (space) => resolve(Math.round((space.space_used_size + space.space_available_size) / 1e6)))
      })
      const early = await capacity()
      subject.tuneYoungGeneration()
      console.log(JSON.stringify([early, await capacity()]))`
    const [early, late] = run<number[]>('src/broker/process/young-generation.js', body)
    expect(early).to.be.lessThan(4)
    expect(late).to.equal(4)
  })
})
