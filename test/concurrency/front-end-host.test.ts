/**
 * The host of a front end in a worker serves a protocol that it has never seen: that of line-front-end.ts.
 * Runs on: the test process, with a broker in it, and a worker. Touches: a temporary folder, loopback ports.
 */
import { expect } from 'chai'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Worker } from 'node:worker_threads'
import { anonymous } from '#core/frontend/auth/principal.js'
import type { FrontEndSettings } from '#core/frontend/workers/front-end-messages.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type TestHooks, workersIn } from '#src/broker/test-hooks.js'
import { type FrontEndHost, FrontEndProxy } from '#src/broker/threads/front-end-proxy.js'
import type { FrontEndRings } from '#src/broker/threads/front-end-workers.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { type Client, connect } from '#src/client/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import type { LineSettings } from './line-front-end.js'

class LineProxy extends FrontEndProxy<number> {
  port = 0
  restarts = 0
  listened: () => void = () => undefined

  constructor(host: FrontEndHost, every: (intervalMs: number, check: () => void) => () => void) {
    super(host, { name: 'line', file: 'line', stuckSeconds: 60, every })
  }

  get gateway(): FrontEndHost['gateway'] {
    return this.host.gateway
  }

  protected rings(): FrontEndRings {
    return { requestBytes: 1 << 20, writesBatches: true, replyBytes: 1 << 20 }
  }

  protected settingsOf(common: FrontEndSettings): LineSettings {
    return { ...common, port: this.port }
  }

  protected onListening(port: number): void {
    this.port = port
    this.listened()
  }

  protected onRestart(): void {
    this.restarts++
  }
}

describe('the host of a front end in a worker', () => {
  const tokens = { admin: createToken(), produce: createToken(), consume: createToken() }
  let folder: string
  let broker: Broker
  let client: Client
  let proxy: LineProxy
  let worker: Worker
  let check: () => void

  const startWorker: TestHooks['startWorker'] = (name, options) =>
    name === 'line'
      ? (worker = new Worker(new URL('./line-front-end.js', import.meta.url), options))
      : workersIn(findWorkers())(name, options)

  function writeTokens(...roles: (keyof typeof tokens)[]): string {
    const entries = roles.map((role) => ({
      name: role,
      tokenHash: `sha256:${tokens[role].tokenHash}`,
      roles: [role],
      ...(role === 'admin' ? {} : { topics: ['orders'] }),
    }))
    const path = join(folder, 'tokens.yaml')
    writeFileSync(path, JSON.stringify(entries), { mode: 0o600 })
    return path
  }

  async function login(role: keyof typeof tokens) {
    const socket = createConnection(proxy.port, '127.0.0.1')
    // A reset is one of the ways in which the tests expect it to close.
    socket.on('error', () => undefined)
    const closed = new Promise((resolve) => socket.once('close', resolve))
    const lines = createInterface(socket)[Symbol.asyncIterator]()
    const ask = async (line: string): Promise<unknown> => {
      socket.write(`${line}\n`)
      return (await lines.next()).value
    }
    expect(await ask(`login ${tokens[role].token}`)).to.equal(role)
    return { ask, closed, socket }
  }

  before(async () => {
    folder = temporaryFolder()
    const tokensFile = writeTokens('admin', 'produce', 'consume')
    const memory = { journalMemoryBytes: 4 << 20, volatileMemoryBytes: 2 << 20, pinShards: false }
    const dataFolder = join(folder, 'data')
    broker = await startBroker({ dataFolder, port: 0, shards: 1, tokensFile, ...memory, testHooks: { startWorker } })
    client = await connect({ server: `127.0.0.1:${broker.port}`, token: tokens.admin.token })
    const every = (_intervalMs: number, task: () => void) => {
      check = task
      return () => undefined
    }
    proxy = await broker.parts.startFrontEnd((host) => new LineProxy(host, every))
    await client.admin().createTopic({ name: 'orders' })
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  it('writes to a topic that was created after its start, if the token has the right', async () => {
    expect(await (await login('consume')).ask('write orders refused')).to.equal('TOPIC_AUTHORIZATION_FAILED')
    expect(await (await login('produce')).ask('write orders hello')).to.equal('0')
    const values = []
    for await (const batch of client.consumer({ topic: 'orders', from: 'earliest', untilEnd: true })) {
      for (const record of batch.records()) values.push(record.text())
    }
    expect(values).to.deep.equal(['hello'])
  })

  it('passes calls to main', async () => {
    const id = Number(await (await login('produce')).ask('producer'))
    expect(await broker.nextProducerId()).to.equal(id + 1)
  })

  it('passes on a change of the configuration', async () => {
    broker.alterConfig({ configs: [{ name: 'maxConnections', value: '77' }], reset: [] }, 'the test')
    expect(await (await login('produce')).ask('limit')).to.equal('77')
  })

  it("lists its connections with main's", async () => {
    await login('admin')
    const wanted = { query: 'lines', onlySlow: false, count: 10 }
    const { items } = await proxy.gateway.services.connections.findHere(anonymous, wanted)
    expect(items.map(({ connection }) => connection.principal)).to.include('admin')
  })

  it('closes the connections of a token that is revoked', async () => {
    const { closed } = await login('consume')
    writeTokens('admin', 'produce')
    await broker.reload('the test changed the tokens')
    await closed
  })

  it('replaces a thread that has ended, on the same port', async () => {
    const { port } = proxy
    const { socket } = await login('produce')
    socket.write('crash\n')
    await once(worker, 'exit')
    const listening = new Promise<void>((resolve) => (proxy.listened = resolve))
    check()
    await listening
    expect(proxy).to.include({ port, restarts: 1 })
    expect(await (await login('produce')).ask('write orders again')).to.match(/^\d+$/)
  })

  it('closes its connections when it is stopped, before the thread ends', async () => {
    const { closed } = await login('produce')
    await proxy.stop()
    await closed
    expect(worker.threadId).to.be.above(0)
  })
})
