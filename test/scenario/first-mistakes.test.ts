/**
 * Mistakes of people who are new to StreamBus, and what the errors tell them.
 * Runs on: the test process, with a broker of its own.
 */
import { rejects } from 'node:assert/strict'
import { expect } from 'chai'
import { configFileOf } from '#src/broker/config/config-file.js'
import { startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { runCli } from '../support/run-cli.js'

describe('first mistakes', () => {
  let broker: Awaited<ReturnType<typeof startBroker>>
  let client: Client
  let server: string

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, logLevel: 'silent' })
    server = `127.0.0.1:${broker.port}`
    client = await connect(server)
    await client.admin().createTopic({ name: 'small' })
  })
  after(async () => {
    await client.close()
    await broker.close()
  })

  it('options after an address count', () => {
    expect(() => client.producer({ lingerMS: 1 } as never)).to.throw('lingerMS')
  })

  it('a missing name is refused, and the connection stays usable', async () => {
    const usage = { name: 'USAGE' }
    await rejects(client.admin().createTopic({} as never), usage)
    await rejects(client.admin().deleteTopic({ topic: 'small' } as never), usage)
    await rejects(client.producer().send({ value: 'x' } as never), usage)
    expect(await client.producer().send({ topic: 'small', value: 'x' })).to.include({ offset: 0 })
  })

  it('a copy into fewer partitions names the option that helps', async () => {
    const stdin = '{"partition":5,"value":"x"}\n'
    const { stderr } = await runCli(['produce', 'small', '--format', 'ndjson', '--server', server], { stdin })
    expect(stderr).to.contain('--ignore-partition')
  })

  it("a Windows path in double quotes gets YAML's remedy", () => {
    const { problems } = configFileOf('broker.yaml', String.raw`dataFolder: "C:\streambus"`)
    expect(problems[0]!.message).to.contain('single quotes')
  })
})
