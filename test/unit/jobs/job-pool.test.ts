/**
 * The pool that all jobs share: no kind of job waits for another, and a job that can't run fails.
 * Runs on: the test process, and job workers with a stand-in for their entry.
 */
import { rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { MessageChannel } from 'node:worker_threads'
import { expect } from 'chai'
import { JobPool } from '#src/broker/jobs/job-pool.js'

/** A job with a port reports that it runs, and then blocks its thread for ever. */
const entry = `module.exports = ({ kind, port }) => {
  if (port === undefined) return kind
  port.postMessage('running')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
}`

describe('the job pool', () => {
  let folder: string
  let pool: JobPool

  beforeEach(() => {
    folder = mkdtempSync(`${tmpdir()}/streambus-job-pool-`)
    writeFileSync(`${folder}/jobs.js`, entry)
    pool = new JobPool(folder)
  })

  afterEach(async () => {
    await pool.stop()
    rmSync(folder, { recursive: true })
  })

  it('makes a second stop wait for the threads too', async () => {
    await startEndless('compact')
    const order: number[] = []
    await Promise.all([1, 2].map((call) => pool.stop().then(() => order.push(call))))
    expect(order).to.deep.equal([1, 2])
  })

  async function startEndless(kind: 'scrub' | 'compact') {
    const { port1, port2: port } = new MessageChannel()
    const controller = new AbortController()
    const state = { hasEnded: false }
    const job = pool.run({ kind, port }, { transferList: [port], signal: controller.signal })
    const ended = rejects(job).then(() => (state.hasEnded = true))
    await once(port1, 'message')
    port1.close()
    return { controller, state, ended }
  }

  it('compacts during a long scrub, and aborts the scrub alone', async () => {
    const scrub = await startEndless('scrub')
    expect(await pool.run({ kind: 'compact' })).to.equal('compact')
    const compaction = await startEndless('compact')
    scrub.controller.abort()
    await scrub.ended
    expect(await pool.run({ kind: 'scrub' })).to.equal('scrub')
    expect(compaction.state.hasEnded).to.equal(false)
  })

  it('ends running jobs when it stops, and starts no more', async () => {
    const { ended } = await startEndless('compact')
    await pool.stop()
    await ended
    await rejects(pool.run({ kind: 'scrub' }), /the broker is stopping/)
  })

  it('fails a job whose thread does not start, with the cause, and runs the next', async () => {
    writeFileSync(`${folder}/jobs.js`, "throw new Error('no start')")
    await rejects(pool.run({ kind: 'compact' }), /no start/)
    writeFileSync(`${folder}/jobs.js`, entry)
    expect(await pool.run({ kind: 'compact' })).to.equal('compact')
  })
})
