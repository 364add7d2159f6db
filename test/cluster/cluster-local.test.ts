/**
 * `npm run cluster` from its start to Ctrl-C, and what metrics, `top` and `doctor` report of its brokers.
 * Runs on: the test process, the command's process and its brokers.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { freePorts } from '#src/tools/bench/free-port.js'
import { connect } from '#src/client/index.js'
import { killWithParent } from '#src/tools/local-cluster/kill-with-parent.js'
import { until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'

describe('npm run cluster', function () {
  let folder: string
  let port: number
  let child: ChildProcess
  let output = ''

  const options = () => ['--port', String(port), '--data-folder', folder]
  const cli = (...args: string[]) => runCli([...args, '--server', `127.0.0.1:${port}`], { cwd: folder })
  const pids = () => output.match(/(?<=pid )\d+/g)!.map(Number)
  const metrics = async (id = 0) => (await fetch(`http://127.0.0.1:${port + 10 * id}/metrics`)).text()
  const untilMetric = (pattern: RegExp) => until(String(pattern), async () => pattern.test(await metrics()))

  before(async () => {
    folder = temporaryFolder()
    // Three brokers, ten ports apart, and room for the cluster that an error proposes.
    port = await freePorts(123)
    const file = join(folder, 'settings.yaml')
    writeFileSync(file, 'maxConnections: 777\nmaxFetches: 1\n')
    const env = { ...process.env, STREAMBUS_MAX_FETCHES: '888' }
    child = spawn(process.execPath, ['tools/cluster.mjs', '--config', file, ...options()], {
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    killWithParent(child)
    child.stdout!.on('data', (bytes) => (output += bytes))
    await until('the start screen', () => output.includes('Ctrl-C'))
  })

  after(() => {
    child.kill('SIGKILL')
  })

  it('names the process that has taken its port, and another port', async () => {
    const { exitCode, stderr } = await runCli(['cluster', 'local', ...options()])
    expect(exitCode).to.equal(1)
    expect(stderr)
      .to.contain(`port ${port} is taken: a StreamBus broker`)
      .and.contain(`--port ${port + 100}`)
  })

  it('refuses a second cluster on its folder, and leaves its files alone', async () => {
    const file = join(folder, 'broker-1/broker.yaml')
    const before = readFileSync(file, 'utf8')
    const { stderr } = await runCli(['cluster', 'local', '--port', String(port + 100), '--data-folder', folder])
    expect(stderr).to.contain(`the cluster on port ${port} is using`)
    expect(readFileSync(file, 'utf8')).to.equal(before)
  })

  it('gives its brokers the settings of the file and the environment', async () => {
    const { stdout } = await runCli(['broker', 'config', 'get', '--server', `127.0.0.1:${port + 20}`])
    expect(stdout)
      .to.match(/^maxConnections +777 /m)
      .and.match(/^maxFetches +888 /m)
  })

  it('shows a frozen broker in metrics, top and doctor', async () => {
    await cli('topic', 'create', 'orders', '--partitions', '3')
    await untilMetric(/^streambus_elections_won_total\{set="\d+"\} [1-9]/m)
    await untilMetric(/^streambus_peer_round_trip_seconds\{broker="1"\}/m)
    process.kill(pids()[1]!, 'SIGSTOP')
    await untilMetric(/^streambus_cluster_broker_up\{broker="1"\} 0/m)
    await untilMetric(/^streambus_cluster_copies_behind\{broker="1"\} [1-9]/m)
    for (const { stdout } of await Promise.all([cli('top', '--once'), cli('doctor')])) {
      expect(stdout).to.contain('2 of 3 brokers up')
    }
  })

  it('times replicated writes until they are answered', async () => {
    const client = await connect({ server: `127.0.0.1:${port}`, discover: false })
    const producer = client.producer()
    for (let index = 0; index < 30; index++) await producer.send({ topic: 'orders', partition: index % 3, value: 'x' })
    await client.close()
    const timed = /stage_seconds_count\{stage="total".* (\d+)/.exec(await metrics())?.[1]
    expect(Number(timed ?? 0)).to.be.at.least(3)
  })

  it('restarts a broker that was killed, and counts what it catches up on', async () => {
    process.kill(pids()[1]!, 'SIGKILL')
    await until('it is back', () => /broker 1 ended with SIGKILL.*broker 1 is back/s.test(output))
    await untilMetric(/^streambus_cluster_copies_behind\{broker="1"\} 0/m)
    expect(Number(/^streambus_catch_up_bytes_total.* (\d+)/m.exec(await metrics(1))![1])).to.be.above(0)
  })

  it('stops all brokers cleanly at Ctrl-C, even if nobody reads its output any more', async () => {
    child.stdout!.destroy()
    child.kill('SIGINT')
    expect(await once(child, 'exit')).to.deep.equal([0, null])
    for (const pid of pids()) expect(() => process.kill(pid, 0)).to.throw('ESRCH')
    for (const id of [0, 1, 2]) {
      expect(readFileSync(join(folder, `broker-${id}/broker.log`), 'utf8')).to.contain('stopped cleanly')
    }
  })
})
