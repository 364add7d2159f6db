/**
 * What `cluster status` says when the broker that it asks is the one in trouble.
 * Runs on: the test process with three brokers in it.
 */
import { expect } from 'chai'
import { freePort } from '#src/tools/bench/free-port.js'
import { addressChecks } from '#src/cli/doctor/address-check.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'

describe('cluster status', () => {
  let cluster: TestCluster
  const status = async (): Promise<string> => {
    const { stdout, stderr } = await runCli(['cluster', 'status', '--server', cluster.url(0)])
    return stdout + stderr
  }
  const hasSeen = (id: number, text: string) =>
    cluster
      .broker(id)
      .member!.control.document()
      .events.some((one) => one.text === text)

  before(async () => {
    cluster = await TestCluster.create()
  })
  after(() => cluster.close())

  it('says that a broker may be waiting for its cluster', async () => {
    const first = cluster.start(0)
    await until('it says so', async () => (await status()).includes('waiting for its cluster'))
    await Promise.all([first, cluster.start(1), cluster.start(2)])
  })

  it("is joined by doctor, which tries each broker's address", async () => {
    await cluster.ready()
    const { stdout } = await runCli(['doctor', '--server', cluster.url(0)])
    expect(stdout).to.match(/ok +addresses +3 of 3 let this machine in/)
    const [first, second] = cluster.broker(0).member!.control.document().brokers
    const findings = await addressChecks([first!, { ...second!, port: await freePort() }], {
      servers: [cluster.url(0)],
    })
    expect(findings.map(({ status, found }) => `${status} ${found.slice(0, 9)}`)).to.deep.equal(['warn broker 1:'])
  })

  it('tells of the death of the broker that it asks', async () => {
    await until('the others know it', () => [1, 2].every((id) => hasSeen(id, 'broker 0 is up')))
    await cluster.abandon(0)
    await until('the others miss it', () => [1, 2].every((id) => hasSeen(id, 'broker 0 went down')))
    await cluster.start(0)
    await until('it has asked them', () => hasSeen(0, 'broker 0 went down'))
    expect(await status()).to.contain('broker 0 went down')
  })
})
