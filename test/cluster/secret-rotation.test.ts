/**
 * The documented steps of a rotation of the cluster's secret, on three brokers under load.
 * Runs on: the test process with three brokers in it. Touches: a temporary folder.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'

describe("a rotation of the cluster's secret", () => {
  const [old, fresh, third] = ['the secret that has leaked', 'the secret that replaces it', 'yet another long secret']
  const ids = [0, 1, 2]
  let folder: string
  let cluster: TestCluster
  const write = (id: number, ...lines: string[]) => writeFileSync(`${folder}/${id}`, lines.join('\n'), { mode: 0o600 })
  const problems = () => JSON.stringify(cluster.broker(0).member!.control.document().problems)
  const shows = (text: string) => until(`the status says "${text}"`, () => problems().includes(text))
  const logged = (id: number, text: string) => cluster.logs(id).filter((line) => line.includes(text)).length
  const channels = () => cluster.running.map(({ member }) => [...member!.peers['channels'].keys()])

  async function change(id: number, ...lines: string[]): Promise<void> {
    const before = logged(id, 'a file changed')
    write(id, ...lines)
    await until(`broker ${id} reads its file`, () => logged(id, 'a file changed') > before)
  }

  before(async () => {
    folder = temporaryFolder()
    for (const id of ids) write(id, old)
    const config = (id: number) => ({
      clusterSecret: '',
      clusterSecretFile: `${folder}/${id}`,
      electionTimeoutMs: 1500,
    })
    cluster = await TestCluster.start({ config })
  })
  after(() => cluster.close())

  it('fails no write, loses no record, and closes no connection', async () => {
    await runCli(['topic', 'create', 'orders', '--server', cluster.url(0)])
    await until('all have dialled each other', () => channels().every(({ length }) => length === 4))
    const before = channels()
    const acknowledged: string[] = []
    const failures: string[] = []
    let isDone = false
    // HTTP doesn't retry, and two of the three brokers have to forward.
    const writers = cluster.running.map(async ({ port }) => {
      for (let index = 0; index < 50_000 && !isDone; index++) {
        const value = `${port}-${index}`
        const request = {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ value }),
        }
        const answer = await fetch(`http://127.0.0.1:${port}/v1/topics/orders/records`, request)
        const text = await answer.text()
        if (answer.ok) acknowledged.push(JSON.stringify(value))
        else failures.push(text)
      }
    })
    try {
      for (const lines of [[old, fresh], [fresh, old], [fresh]]) {
        for (const id of ids) {
          await change(id, ...lines)
          const count = acknowledged.length
          await until('writes go on', () => acknowledged.length > count + 20 || failures.length > 0)
          if (id < 2) await shows('are not confirmed by')
        }
        if (lines.length === 2) await shows('All brokers have the same two lines')
      }
      await until('the rotation is over', () => !problems().includes('rotated'))
    } finally {
      isDone = true
      await Promise.all(writers)
    }
    expect(failures.slice(0, 3)).to.deep.equal([])
    expect(channels()).to.deep.equal(before)
    const { stdout } = await runCli(['consume', 'orders', '--until-end', '--server', cluster.url(1)])
    expect(stdout.trim().split('\n').sort()).to.deep.equal(acknowledged.sort())
  })

  it('keeps the secret if the file is damaged', async () => {
    await change(0, 'too short')
    expect(logged(0, 'left as it was: line 1 of')).to.equal(1)
    expect(channels()[0]).to.have.length(4)
  })

  it('admits a broker by the second line, and ends its connections when that line is deleted', async () => {
    await cluster.stop(2)
    for (const id of [0, 1]) await change(id, third, fresh)
    await cluster.start(2, { clusterSecret: fresh, clusterSecretFile: '' })
    await cluster.ready(2)
    await shows('not confirmed by broker 2')
    for (const id of [0, 1]) await change(id, third)
    await shows('runs with another clusterSecret')
    await until('it has no connection', () => channels()[2]!.length === 0)
    for (const id of ids) for (const secret of [old, fresh, third]) expect(logged(id, secret)).to.equal(0)
  })
})
