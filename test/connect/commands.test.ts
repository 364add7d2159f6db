/**
 * `connect list`, `status`, `pause`, `resume` and `restart`, and what the broker says about the same connectors.
 * Runs on: the test process with a broker and an endpoint, a worker.
 */
import { expect } from 'chai'
import { killPrograms } from '../kafka/program.js'
import { connect } from '#src/client/index.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { edgesAround } from '../support/pipeline.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'
import { Endpoint, secret, TestWorker } from './workers.js'

describe('the commands that operate connectors', () => {
  let fixture: KafkaFixture
  let endpoint: Endpoint

  before(async () => void ([fixture, endpoint] = await Promise.all([KafkaFixture.start(), new Endpoint().start()])))
  after(async () => {
    await killPrograms()
    endpoint.close()
    await fixture.broker.close()
  })

  it('show why a connector fails, and pause, resume and restart it', async () => {
    const server = `127.0.0.1:${fixture.broker.port}`
    const cli = async (...args: string[]) => {
      const { exitCode, stdout, stderr } = await runCli(['connect', ...args, '--server', server])
      return `${exitCode} ${stdout}${stderr}`
    }
    const problems = async () => (await (await fetch(`http://${server}/metrics`)).text()).match(/^.*_problem\{.* 1$/gm)
    expect(await cli('list')).to.match(/^0 .*no connectors/)
    const client = await connect(server)
    await client.admin().createTopic({ name: 'orders' })
    const worker = new TestWorker(server, {
      hook: { 'connector.class': 'webhook', topics: 'orders', url: endpoint.url, secret },
      shop: { 'connector.class': 'postgres', 'database.url': 'postgres://u:hush@127.0.0.1:1/d', tables: 'items' },
    })
    await worker.reaches('hook', 'RUNNING')
    await until(async () => /shop: can't connect to PostgreSQL: .*ECONNREFUSED/.test(await cli('list')))
    expect(await cli('status', 'shop')).to.match(/^1 [^]*keeps failing[^]*items, to shop.public.items/)
    expect(await cli('status', 'shop', '--json')).not.to.contain('hush')
    await until(async () => (await problems())?.join().includes('shop'))

    expect(await cli('pause', 'hook')).to.equal('0 paused connector hook\n')
    await client.producer().send({ topic: 'orders', value: '{}' })
    expect(await cli('restart', 'hook')).to.match(/^2 [^]*is paused[^]*streambus connect resume hook/)
    expect(endpoint.requests).to.eql([])
    endpoint.answer = () => [500]
    expect(await cli('resume', 'hook')).to.match(/^0 resumed connector hook/)
    const ends = 'topic:orders > connector:hook'
    await until(async () => (await edgesAround(client, 'orders', ends))[ends].problem.includes('500'))
    endpoint.answer = () => [200]
    expect(await cli('restart', 'hook')).to.match(/^0 restarted connector hook/)
    await until(async () => endpoint.accepted.length === 1 && (await cli('status', 'hook')).startsWith('0 '))

    expect(await cli('pause', 'hok')).to.match(/^2 [^]*no connector "hok"[^]*connect list/)
    expect(await cli('pause', 'hook', '--group', 'other')).to.contain('Leave out --group')
    worker.child.kill('SIGTERM')
    await worker.ended
    expect(await cli('list')).to.match(/hook +webhook +has no worker/)
    await until(async () => (await problems())?.length === 2)
    await client.close()
  })
})
