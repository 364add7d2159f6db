/**
 * Connect's REST API on two workers, with a broker that requires tokens.
 * Runs on: the test process with a broker and an endpoint, workers.
 */
import { expect } from 'chai'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { connect as connectSocket } from 'node:net'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { type Broker, type Client, connect, startBroker } from '#src/index.js'
import { Store } from '#src/tools/connect/store.js'
import { Postgres } from '../../bench/support/postgres.js'
import { killPrograms } from '../kafka/program.js'
import { root, rootEntry } from '../support/access-fixture.js'
import { Authority } from '../support/certificates.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { skipWithoutPostgres } from './stage.js'
import { Endpoint, secret, TestWorker } from './workers.js'

describe("Connect's REST API", () => {
  const plain = createToken()
  const analyst = createToken()
  const endpoint = new Endpoint()
  let folder: string
  let broker: Broker
  let client: Client
  let one: TestWorker
  let two: TestWorker
  let config: Record<string, string>

  function start(args: string[] = [], connectors = {}, token = root.token): TestWorker {
    const allowed = ['--allow-host', new URL(endpoint.url).host, '--allow-env', 'SECRET']
    const worker = new TestWorker(client.server, connectors, [...allowed, ...args], {
      STREAMBUS_TOKEN: token,
      SECRET: secret,
      OTHER: 'private',
    })
    worker.headers = { authorization: `Bearer ${root.token}` }
    return worker
  }

  before(async () => {
    folder = temporaryFolder()
    const rights = 'roles: [produce, consume], topics: [_connector, shop], groups: [streambus-connect]'
    writeFileSync(
      `${folder}/tokens`,
      `${rootEntry}- {name: plain, ${rights}, tokenHash: "sha256:${plain.tokenHash}"}\n` +
        `- {name: analyst, roles: [consume], topics: ["*"], tokenHash: "sha256:${analyst.tokenHash}"}\n`,
    )
    broker = await startBroker({
      port: 0,
      temporary: true,
      shards: 1,
      pinShards: false,
      tokensFile: `${folder}/tokens`,
    })
    client = await connect({ server: `127.0.0.1:${broker.port}`, token: root.token })
    await client.admin().createTopic({ name: 'events' })
    await endpoint.start()
    config = { 'connector.class': 'webhook', topics: 'events', url: endpoint.url, secret: '${env:SECRET}' }
    one = start()
    two = start()
  })
  after(async () => {
    await killPrograms()
    endpoint.close()
    await client.close()
    await broker.close()
  })

  it('admits only admins, and no web pages', async () => {
    const statusWith = async (headers: Record<string, string>) =>
      (await one.call('GET /connectors', undefined, headers)).status
    expect(await statusWith({})).to.equal(401)
    expect(await statusWith({ authorization: 'Bearer wrong' })).to.equal(401)
    expect(await statusWith({ authorization: `Bearer ${plain.token}` })).to.equal(403)
    expect(await statusWith({ ...one.headers, origin: 'http://localhost' })).to.equal(403)
    expect(await statusWith({ authorization: `Basic ${btoa(`any:${root.token}`)}` })).to.equal(200)
  })

  it('creates, pauses, rewinds and deletes a connector through either worker', async () => {
    const info = {
      name: 'hook',
      config: { ...config, name: 'hook' },
      tasks: [{ connector: 'hook', task: 0 }],
      type: 'sink',
    }
    const created = await Promise.all(
      [one, two].map((worker) => worker.call('POST /connectors', { name: 'hook', config })),
    )
    expect(created.map(({ status }) => status)).to.have.members([201, 409])
    expect(await two.call('PUT /connectors/hook/config', config)).to.deep.equal({ status: 200, body: info })
    await two.reaches('hook', 'RUNNING')
    const { hook } = (await two.call('GET /connectors?expand=status&expand=info')).body
    expect([hook.info, hook.status.tasks[0].id]).to.deep.equal([info, 0])
    expect((await one.call('GET /connectors/hook/topics')).body).to.deep.equal({ hook: { topics: ['events'] } })
    expect((await one.call('PUT /connectors/hook/pause')).status).to.equal(202)
    await two.reaches('hook', 'PAUSED')
    await client.producer().sendBatch(['a', 'b'].map((value) => ({ topic: 'events', key: 'k', value })))
    expect((await one.call('DELETE /connectors/hook/offsets')).body.message).to.contain('is not stopped')
    expect(endpoint.accepted).to.deep.equal([])
    await one.call('PUT /connectors/hook/resume')
    await one.until('both arrive', () => endpoint.accepted.length === 2)
    await two.call('PUT /connectors/hook/stop')
    const offsets = [{ partition: { kafka_topic: 'events', kafka_partition: 0 }, offset: { kafka_offset: 1 } }]
    expect((await one.call('PATCH /connectors/hook/offsets', { offsets })).status).to.equal(200)
    expect((await two.call('GET /connectors/hook/offsets')).body).to.deep.equal({ offsets })
    await one.call('PUT /connectors/hook/resume')
    await one.until('one arrives again', () => endpoint.accepted.join() === 'a,b,b')
    expect(await one.call('DELETE /connectors/hook')).to.deep.equal({ status: 204, body: null })
    expect((await two.call('GET /connectors/hook/status')).body.error_code).to.equal(404)
  })

  it('refuses wrong settings, and hosts and variables that the worker does not allow', async () => {
    for (const [change, message] of [
      [{ url: await two.url() }, '--allow-host 127.0.0.1:'],
      [{ authorization: '${env:OTHER}' }, '--allow-env OTHER'],
      [{ concurrency: '${env:SECRET}' }, 'is "${env:SECRET}"; use 1 to 256'],
      [{ topic: 'events' }, 'did you mean topics?'],
      [{ topics: '_connectors' }, 'no "_" first'],
      [{ secret: 'short' }, 'secret is invalid'],
      [{ secret }, 'secret has a secret'],
      [{ secret: `${secret} \${env:SECRET}` }, 'secret has a secret'],
      [{ authorization: 'Bearer hush' }, 'authorization has a secret'],
      [{ secret: '${file}' }, 'the --config that has it'],
      [{ timeout: 'soon' }, '1s to 60s'],
    ] as const) {
      const { status, body } = await one.call('PUT /connectors/bad/config', { ...config, ...change })
      expect(status).to.equal(400)
      expect(body.message).to.contain(message)
      expect(
        (await one.call('PUT /connector-plugins/webhook/config/validate', { ...config, ...change })).body.error_count,
      ).to.equal(1)
    }
    for (const body of [[], null, { name: 'a/b', config }, { name: 'a' }])
      expect((await one.call('POST /connectors', body)).status).to.equal(400)
    expect((await one.call('GET /connectors')).body).to.deep.equal([])
  })

  it('uses the secrets of its file, and neither stores nor shows them', async () => {
    const own = await new Endpoint().start()
    const hook = { ...config, url: `${own.url}/hush`, secret, authorization: 'Bearer hush', topics: 'private' }
    const shop = { 'connector.class': 'postgres', 'database.url': 'postgres://u:hush@127.0.0.1:1/d', tables: 'items' }
    await client.admin().createTopic({ name: 'private' })
    await client.producer().send({ topic: 'private', value: 'a' })
    const worker = start(['--group', 'file', '--allow-host', '127.0.0.1'], { hook, shop })
    await worker.until('it arrives', () => own.accepted.length > 0).finally(() => own.close())
    expect([own.requests[0].path, own.requests[0].headers.authorization]).to.deep.equal(['/hook/hush', 'Bearer hush'])
    await worker.logs("can't connect to PostgreSQL")
    expect((await worker.call('PATCH /connectors/hook/config', { attempts: 5 })).status).to.equal(200)
    const moved = await worker.call('PATCH /connectors/hook/config', { url: endpoint.url })
    expect(moved.body.message).to.contain('authorization needs a worker with the --config')
    let seen = JSON.stringify(await worker.call('GET /connectors?expand=status&expand=info'))
    for (const topic of ['_connectors-file', '_connector_state-file'])
      for await (const record of client.consumer({ topic, untilEnd: true }).records()) seen += record.text()
    expect(seen + worker.stderr)
      .to.contain('${file}')
      .and.not.contain('hush')
      .and.not.contain(secret)
    await worker.stop()
  })

  it('runs with a secret that an earlier release has stored, and hides it from the API and consumers', async () => {
    const store = await Store.open(client, 'old')
    await store.change('hook', () => ({
      config: { ...config, name: 'hook', secret, from: 'latest' },
      target: 'RUNNING',
    }))
    const worker = start(['--group', 'old'])
    await worker.reaches('hook', 'RUNNING')
    const { body } = await worker.call('GET /connectors/hook/config')
    expect(body.secret).to.equal('${hidden}')
    expect((await worker.call('PUT /connectors/hook/config', body)).status).to.equal(400)
    expect((await worker.call('PATCH /connectors/hook/config', { attempts: 5 })).body.config.secret).to.equal(
      '${hidden}',
    )
    const reader = await connect({ server: client.server, token: analyst.token })
    const refusal = await reader
      .topic(store.connectors.name)
      .get('hook')
      .catch((error: Error) => error.name)
    await Promise.all([reader.close(), worker.stop()])
    expect(refusal).to.equal('TOPIC_AUTHORIZATION_FAILED')
  })

  it('quotes no part of a password that is misplaced or not encoded', async () => {
    for (const change of [
      { 'database.url': 'postgres://u:p@hush/x@127.0.0.1/d' },
      { 'slot.name': 'postgres://u:hush@127.0.0.1/d' },
    ]) {
      const { body } = await one.call('PUT /connectors/bad/config', { 'connector.class': 'postgres', ...change })
      expect(body.message)
        .to.contain(`${Object.keys(change)} is `)
        .and.not.contain('hush')
    }
  })

  it('names the right method, and the group that lacks a connector', async () => {
    expect((await one.call('POST /connectors/none/resume')).body.message).to.contain('Use PUT.')
    expect((await one.call('GET /connectors/none')).body.message).to.match(/in the group \S+ .*--group/)
  })

  it('refuses a body above 64 KiB', async () => {
    expect((await one.call('POST /connectors', { name: 'x'.repeat(65_536) })).status).to.equal(413)
  })

  it('shares connectors between workers, and moves those of a killed one', async () => {
    for (const name of 'abcdefgh') await one.call(`PUT /connectors/${name}/config`, config)
    const runOn = (workers: number) =>
      one.until(`they run on ${workers}`, async () => {
        const all = Object.values((await one.call('GET /connectors?expand=status')).body).map(
          ({ status }) => status.connector,
        )
        return (
          all.every(({ state }) => state === 'RUNNING') &&
          new Set(all.map(({ worker_id }) => worker_id)).size === workers
        )
      })
    await runOn(2)
    await two.stop('SIGKILL')
    await runOn(1)
  })

  it('keeps at most 256 connectors', async () => {
    const worker = start(['--group', 'many'])
    const create = (name: string) => worker.call('POST /connectors', { name, config, initial_state: 'STOPPED' })
    for (let index = 0; index < 256; index++) expect((await create(`c${index}`)).status).to.equal(201)
    expect((await create('more')).body.message).to.contain('256 connectors')
    expect(await worker.stop()).to.equal(0)
  })

  it('serves TLS under its own name only, to at most 64 connections', async () => {
    const authority = await Authority.make()
    for (const [file, text] of Object.entries(await authority.issue())) writeFileSync(`${folder}/${file}`, text)
    const worker = start(['--group', 'tls', '--api-cert', `${folder}/cert`, '--api-key', `${folder}/key`])
    const address = { host: '127.0.0.1', port: Number(new URL(await worker.url()).port) }
    const statusAs = (host: string) =>
      once(
        get({
          ...address,
          agent: false,
          ca: authority.cert,
          servername: 'localhost',
          headers: { ...worker.headers, host },
        }),
        'response',
      ).then(
        ([response]) => response.resume().statusCode,
        () => 'closed',
      )
    expect([await statusAs('localhost'), await statusAs('other.test')]).to.deep.equal([200, 403])
    const sockets = Array.from({ length: 70 }, () => connectSocket(address).on('error', () => {}))
    await worker.until('six are closed', () => sockets.filter(({ closed }) => closed).length >= 6)
    expect(await statusAs('localhost')).to.equal('closed')
    for (const socket of sockets) socket.destroy()
  })

  it('runs both classes with the ordinary token of the guide', async function () {
    skipWithoutPostgres(this)
    const postgres = await Postgres.create()
    try {
      await postgres.query('CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (7)')
      await Store.open(client, 'plain')
      for (const name of ['shop.public.items', 'shop-out.dead']) await client.admin().createTopic({ name })
      const shop = { 'connector.class': 'postgres', 'database.url': postgres.url(), tables: 'items' }
      const worker = start(
        ['--group', 'plain'],
        { shop, 'shop-out': { ...config, topics: 'shop.public.items' } },
        plain.token,
      )
      await worker.until('the row arrives', () => endpoint.accepted.join().includes('"after":{"id":7}'))
      const options = /run streambus topic alter shop.public.items (.*)\./.exec(await worker.reaches('shop', 'GAP'))[1]
      const configs = Object.fromEntries(Array.from(options.matchAll(/(\S+)=(\S+)/g), (match) => match.slice(1)))
      await client.admin().alterTopicConfig('shop.public.items', configs)
      await worker.reaches('shop', 'RUNNING')
    } finally {
      await postgres.close()
    }
  })
})
