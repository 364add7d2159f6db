/**
 * Bad disks on one of three broker processes, and `streambus chaos run` from end to end.
 * Runs on: the test process, with a local cluster.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect } from 'chai'
import type { ChaosReport } from '#src/tools/chaos/chaos-report.js'
import { waitUntilHealthy } from '#src/tools/chaos/cluster-health.js'
import { Testbed } from '#src/tools/chaos/testbed.js'
import { Workload } from '#src/tools/chaos/workload.js'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { until } from '../chaos/cluster/arena.js'
import { runCli } from '../support/run-cli.js'

const program = [fileURLToPath(new URL('../../../bin/streambus.js', import.meta.url))]
const load = { partitions: 1, recordsPerSecond: 100, recordBytes: 100 }

describe('chaos on three broker processes', () => {
  let cluster: LocalCluster
  let testbed: Testbed
  let workload: Workload | undefined

  before(async () => {
    cluster = await LocalCluster.start({ program, config: { chaos: true, shards: 1 }, restartAfterMs: 10 })
    testbed = await Testbed.open({ servers: cluster.servers })
  })

  afterEach(() => workload?.stop(0))

  after(async () => {
    await testbed?.close()
    await cluster?.close()
  })

  async function survives(kind: 'full-disk' | 'failing-disk' | 'hanging-disk'): Promise<void> {
    const running = new Workload(testbed.client, testbed.brokerConnections, await testbed.createTopic(1), load)
    workload = running
    await until('nothing is acknowledged', () => running.acknowledged > 0)
    const brokerConnection = testbed.brokerConnection((await testbed.layout()).own.leader)
    const broker = cluster.brokers[brokerConnection.brokerId]!
    const { pid } = broker
    await brokerConnection.inject({ kind, durationMs: 120_000, amountMs: 0 })
    const sinceMs = running.nowMs
    await until('writes have not resumed', () => running.answeredUntilMs > sinceMs + 200)
    // After a failed write the broker ends, perhaps before it answers.
    await brokerConnection.heal().catch(() => undefined)
    if (kind !== 'hanging-disk') await until('the broker has not ended', () => broker.pid !== pid)
    expect(await waitUntilHealthy(testbed.brokerConnections, 60_000)).to.equal(undefined)
    await running.stop(30_000)
    expect(running.firstFailure).to.equal(undefined)
    expect(await running.verify()).to.deep.equal({ lost: 0, duplicated: 0, reordered: 0, differing: 0 })
    await testbed.deleteTopic()
  }

  it('goes on and loses nothing with a full disk on the leader', () => survives('full-disk'))
  it('goes on and loses nothing with a failing disk on the leader', () => survives('failing-disk'))
  it('goes on and loses nothing with a hanging disk on the leader', () => survives('hanging-disk'))

  function run(scenario: object, ...flags: string[]) {
    const patient = { ...load, steadyMs: 200, p99Ms: '30s', longestWaitMs: '30s' }
    writeFileSync(join(cluster.folder, 'own.yaml'), JSON.stringify({ ...patient, ...scenario }))
    return runCli(['chaos', 'run', 'own.yaml', '--server', cluster.servers[0]!, ...flags], { cwd: cluster.folder })
  }

  it('runs a scenario, writes report and histories, and deletes its topic', async () => {
    const steps = [{ fault: 'freeze', on: 'leader', durationMs: 600 }]
    const { exitCode, stdout, stderr } = await run({ steps }, '--history', 'history')
    expect(exitCode, stdout + stderr).to.equal(0)
    expect(stdout).to.include('The cluster held')
    expect(readFileSync(join(cluster.folder, 'chaos-own.html'), 'utf8')).to.include('(leader) is frozen for 600 ms')
    expect(readdirSync(join(cluster.folder, 'history'))).to.deep.equal(['partition-0.jsonl'])
    expect(await testbed.client.admin().listTopics()).to.deep.equal([])
  })

  const outage = { fault: 'cut-off', on: 'majority', durationMs: '200s' }

  it('refuses to harm a majority unless it is asked to', async () => {
    const { exitCode, stderr } = await run({ steps: [outage] })
    expect(exitCode, stderr).to.equal(2)
    expect(stderr).to.include('--allow-outage')
  })

  it('stops by itself when the objective is missed, and ends the fault early', async () => {
    const { exitCode, stdout } = await run({ steps: [outage, outage], longestWaitMs: '2s' }, '--allow-outage', '--json')
    const { stopped, faults, checks } = JSON.parse(stdout) as ChaosReport
    expect([exitCode, stopped, faults.length]).to.deep.equal([1, 'a record waited for more than 2 s', 1])
    expect(checks[0]).to.include({ what: 'Acknowledged records lost', verdict: 'held' })
  })
})
