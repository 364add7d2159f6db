/**
 * `streambus queue` against a real broker in this process.
 * Runs on: the test process, with commands as processes of their own.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'
import { runCli } from '../support/run-cli.js'

describe('queues on the command line', () => {
  const fixture = new QueueFixture()
  before(() => fixture.start())
  after(() => fixture.stop())

  function run(line: string | string[], stdin?: string | Uint8Array) {
    const env = { STREAMBUS_SERVER: fixture.server, XDG_CONFIG_HOME: fixture.folder, TZ: 'UTC' }
    return runCli(typeof line === 'string' ? line.split(' ') : line, { env, cwd: fixture.folder, stdin })
  }

  it('adds a job for each line of a file as people save it', async () => {
    const saved = Buffer.from('\ufeff{"to":"Zoë"}\r\n\r\n{"to":"Ann"}\r\n', 'utf16le')
    const { stdout, stderr, exitCode } = await run('queue add lines', saved)
    expect({ stdout, stderr, exitCode }).to.deep.equal({
      stdout: '0:0\n0:1\n',
      stderr: 'left out 1 empty line\n',
      exitCode: 0,
    })
    const jobs = await fixture.take(fixture.client.queue('lines'), { maxJobs: 5 })
    expect(jobs.map(({ text }) => text)).to.deep.equal(['{"to":"Zoë"}', '{"to":"Ann"}'])
  })

  it('says when lines look like JSON and are none', async () => {
    for (const document of ['[\n{"n":1}\n]\n', '\r\n{\r\n"n":1\r\n}', '[{"n":1},\n{"n":2}]']) {
      const { stdout, stderr, exitCode } = await run('queue add pretty', document)
      expect(stderr).to.contain('JSON on several lines, but each line is one job; nothing was added')
      expect([stdout, exitCode === 0]).to.deep.equal(['', false])
    }
    const { stdout, stderr } = await run('queue add pretty', '{"n":1}\n{n:2}\n')
    expect(stdout).to.equal('0:0\n0:1\n')
    expect(stderr).to.contain('added 1 job without valid JSON, beginning with job 2; each line is one job\n')
    expect((await run('queue add pretty {to:ann}')).stderr).to.contain('added 1 job without valid JSON\n')
    expect((await run('queue add pretty', Buffer.from('Zoë\n', 'latin1'))).stderr).to.contain('without valid UTF-8')
    expect((await run('queue add pretty', 'a.png\nb.png\n')).stderr).to.equal('')
  })

  it('runs a command for each job, keeps its last words as the reason, and sends the letter back', async () => {
    const queue = fixture.client.queue('shell')
    await run(['queue', 'add', 'shell', '$(touch x)', '--key', 'a; b'])
    const script = 'echo first >&2; echo "$JOB_KEY $(cat) $JOB_ATTEMPT" >&2; [ $JOB_ATTEMPT = 2 ] && exit 65; exit 3'
    const worked = await run([...'queue work shell --backoff 0 -n 2 -- sh -c'.split(' '), script])
    expect(worked.stderr).to.contain('attempt 1 of job 0:0 failed: exit code 3: a; b $(touch x) 1')
    await untilCounts(queue, { dead: 1 })
    expect((await fixture.letters(queue))[0]!.reason).to.equal('Error: exit code 65: a; b $(touch x) 2')
    expect((await run('dead-letters show shell.dead --group shell')).stdout).not.to.contain('__dlq')
    const sent = await run('dead-letters redrive shell.dead --yes')
    expect(sent.stdout + sent.stderr)
      .to.contain('sent 1 dead letter back to shell')
      .and.contain('queue shell has no worker now')
    expect((await run('queue why shell')).stdout).to.equal('0:0: the queue has no worker\n')
    expect((await run('queue list sh')).stdout).to.match(/QUEUE +WORKERS +WAITING.*\nshell +0 +1 +0 +0 +0 +0 +1 /)
    expect((await run('queue describe shell')).stdout).to.match(/oldest +0:0 has waited .*: the queue has no worker/)
    expect((await run('group list')).stdout).to.equal('')
  })

  it("says where a job's letter is", async () => {
    await run('queue add ids', '1\n2\n')
    await run([...'queue work ids -n 2 -- sh -c'.split(' '), '[ $(cat) = 1 ] || exit 65'])
    await untilCounts(fixture.client.queue('ids'), { dead: 1 })
    expect((await run('dead-letters show ids.dead 0:1')).stderr).to.contain('0:1 has its dead letter at 0:0')
  })

  it("stops, and costs no attempt, if a script can't be started", async () => {
    writeFileSync(join(fixture.folder, 'crlf.sh'), '#!/bin/sh\r\ntrue\r\n', { mode: 0o755 })
    await run('queue add unstarted 1')
    const { stderr, exitCode } = await run('queue work unstarted -- ./crlf.sh')
    expect(stderr).to.contain(`"./crlf.sh" can't be started: ENOENT`).and.contain('CRLF')
    expect(exitCode).not.to.equal(0)
    expect((await fixture.take(fixture.client.queue('unstarted')))[0]).to.include({ attempt: 1 })
  })

  it('ends a command at its time limit', async () => {
    await run('queue add slow 1')
    const { stderr } = await run('queue work slow --time-limit 50ms --attempts 1 -n 1 -- sleep 600')
    expect(stderr).to.contain('took longer than')
    await untilCounts(fixture.client.queue('slow'), { dead: 1 })
  })

  it('discards jobs with a reset, and deletes only a queue without workers', async () => {
    const queue = fixture.client.queue('old')
    await Promise.all([queue.add(1), queue.add(2), queue.add(3, { delay: '1d' })])
    await fixture.take(queue)
    expect((await run('queue delete old --yes')).stderr).to.contain('queue "old" has 1 worker')
    await fixture.settle(queue, [], { isLeaving: true })
    expect((await run('queue reset old --to latest --yes')).exitCode).to.equal(0)
    expect(await queue.describe()).to.include({ waiting: 0, delayed: 0, running: 0 })
    await run('queue reset old --to earliest --yes')
    await untilCounts(queue, { waiting: 2, delayed: 1 })
    expect((await run('queue delete old --yes')).stdout).to.equal('deleted queue old\n')
    expect((await run('queue describe old')).stderr).to.contain('there is no queue "old"')
  })

  it('names each mistake, and changes nothing', async () => {
    await run('queue create mails')
    const cases = [
      ['queue add mails 1 --delay 5', 'Expected a duration with a unit'],
      ['queue add mails 1 --at 2030-02-30T09:00Z', 'Expected a time with its zone'],
      ['queue add mails 1 --at 2030-05-01T09:00', 'Expected a time with its zone'],
      ['queue add mails 1 --delay 400d', 'Use at most 366 days'],
      ['queue work mails -- ./missing.sh', 'there is no program "./missing.sh"'],
      ['queue work mails sh -c cat', 'Put -- before the command'],
      ['queue delete mails.dead', 'queue list'],
      ['queue describe mail', 'Did you mean "mails"?'],
      ['queue set mail queue.backoff=1s', 'add --create'],
      ['queue set mails queue.order=customer', 'expected none or key'],
      ['queue why mails 5', 'expected PARTITION:OFFSET'],
      ['group describe mails', 'is a queue or share group'],
    ]
    for (const [line, text] of cases) {
      const { stderr, exitCode } = await run(line!)
      expect(stderr, line).to.contain(text)
      expect(exitCode, line).not.to.equal(0)
    }
    expect(await fixture.client.queue('mails').describe()).to.include({ waiting: 0, delayed: 0, workers: 0 })
  })
})
