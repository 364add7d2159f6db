/**
 * A registry that teams share: what they see of each other, and the limits that keep one from stopping the rest.
 */
import { execFileSync } from 'node:child_process'
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { runTask } from '#workers/schemas/tasks.js'
import { loggedIn, rootToken, withRoot } from '../support/kafka-access.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { runCli } from '../support/run-cli.js'
import { avroValue, BareRegistry, bundleOf, order } from '../support/schema-fixture.js'

describe('a shared registry', () => {
  let fixture: KafkaFixture
  let root: BareRegistry
  let shop: BareRegistry
  let token: string
  const run = async (line: string) =>
    (
      await runCli(line.split(' '), { env: { STREAMBUS_SERVER: fixture.broker.url, STREAMBUS_TOKEN: rootToken } })
    ).stdout.trim()
  const http = (path: string, body?: any, authorization = `Bearer ${token}`) =>
    fetch(`http://127.0.0.1:${fixture.broker.port}/v1/topics/${path}`, {
      method: body ? 'POST' : 'GET',
      body,
      headers: { authorization },
    })

  before(async () => {
    fixture = await KafkaFixture.start(withRoot)
    token = await run('user create shop')
    await run('acl add shop --team shop.')
    root = new BareRegistry(fixture.broker.port, rootToken)
    shop = new BareRegistry(fixture.broker.port, token)
  })
  after(() => fixture.broker.close())

  it("hides another team's schema in lists, by id, in references and in decoded records", async () => {
    const { id } = await root.add('vault-value', order)
    await run('topic create shop.a')
    await http('shop.a/records', avroValue(id, { id: 'a', total: 1 }))
    expect(await (await http('shop.a/records?decode=true', undefined, `Bearer ${rootToken}`)).text()).to.include(
      '"total":1',
    )
    expect(await (await http('shop.a/records?decode=true')).text())
      .to.include('"offset":0')
      .and.not.include('total')
    for (const path of ['/subjects', '/schemas']) expect(await shop.ask(`GET ${path}`)).to.deep.equal([])
    expect(await shop.code(`GET /schemas/ids/${id}`)).to.equal(40403)
    const references = [{ name: 'shop.Order', subject: 'vault-value', version: 1 }]
    expect(await shop.add('shop.a-value', ['shop.Order'], { references })).to.include({ error_code: 40301 })
    expect((await http('__streambus_schemas/records')).status).to.equal(403)
    await shop.add('shop.a-value', order)
    expect(await shop.ask(`GET /schemas/ids/${id}/subjects`)).to.deep.equal(['shop.a-value'])
    expect(await run('consume __streambus_audit --until-end')).to.match(/"shop".*RegisterSchema.*shop\.a-value/)
  })

  it('takes Basic only on its own routes, and chosen ids only from those who may alter the cluster', async () => {
    expect((await http('shop.a', undefined, `Basic ${btoa(`shop:${token}`)}`)).status).to.equal(401)
    await shop.ask('PUT /mode/shop.b', { mode: 'IMPORT' })
    expect(await shop.add('shop.b', '"int"', { id: 2 ** 31 - 1 })).to.include({ error_code: 40301 })
  })

  it('gives up on a check that takes too long, stores nothing, and goes on', async () => {
    await run('topic create shop.slow --config schema.validation=value')
    await shop.add('shop.slow-value', { pattern: '^(a+)+$' }, { schemaType: 'JSON' })
    const answer = await (await http('shop.slow/records', `"${'a'.repeat(60)}!"`)).json()
    expect(answer).to.include({ retriable: true }).and.property('detail').that.includes('more than 2000 ms')
    await http('shop.slow/records', '"a"')
    expect(await run('consume shop.slow --until-end')).to.equal('"a"')
  })

  it('gives up on a comparison with too many cases', () => {
    const writer = { allOf: Array.from({ length: 40 }, () => ({ anyOf: [{ minimum: 1 }, { minimum: 2 }] })) }
    const task = { reader: bundleOf('JSON', { minimum: 0 }), writer: bundleOf('JSON', writer), isLenient: false }
    expect(runTask({ name: 'compare', task }, 50)).to.include({ isLate: true })
  })

  it('refuses a value that is too large to check', async () => {
    await run('topic create shop.large --config schema.validation=value')
    await shop.add('shop.large-value', {}, { schemaType: 'JSON' })
    const builder = new RecordBatchBuilder()
    builder.append(null, Buffer.from(`"${'a'.repeat(4 << 20)}"`), Date.now())
    const batch = builder.finish({
      codec: 1,
      compress: (_codec, bytes, from, to) => gzipSync(bytes.subarray(from, to)),
    })
    const kafka = await loggedIn(fixture.broker.kafkaAddress)
    const { errorMessage } = await kafka.produce('shop.large', batch)
    kafka.close()
    expect(errorMessage).to.include('at most 4194304 are checked')
  })

  it('limits the requests of one user that wait', async () => {
    const registry = await fixture.broker.gateway.services.context.loadRegistry()
    await registry.holding(registry.services.accounts.named('shop'), 16 << 20, async () => {
      expect([await shop.code('GET /subjects'), await root.code('GET /subjects')]).to.deep.equal([429, undefined])
    })
  })

  it('limits the versions of a subject', async () => {
    const { log } = await fixture.broker.gateway.services.context.loadRegistry()
    const put = Array.from({ length: 10_000 }, (_, index) => ({
      kind: 'version',
      subject: 'long',
      version: index + 1,
      id: 1,
    }))
    await log.write(() => ({ result: 0, put }))
    expect((await root.add('long', { ...order, doc: 'new' })).message).to.include('has 10000 versions')
  })

  it('gives one user a quarter of its space, and frees what is deleted permanently', async () => {
    const add = (registry, number) => registry.add(`shop.${number}`, { ...order, doc: `${number}`.padEnd(1_000_000) })
    for (let number = 0; number < 16; number++) expect(await add(shop, number)).to.include({ version: 1 })
    expect((await add(shop, 16)).message).to.include('a quarter of that for one user')
    expect(await add(root, 17)).to.include({ version: 1 })
    for (const query of ['', '?permanent=true']) await shop.ask(`DELETE /subjects/shop.0${query}`)
    expect(await add(shop, 16)).to.include({ version: 1 })
  })

  it('turns no schema into code', () => {
    const tests = ['protobuf', 'json-schema', 'stored-registry'].map(
      (name) => `build/test/unit/schemas/${name}.test.js`,
    )
    const mocha = ['node_modules/mocha/bin/mocha.js', '--no-config', '--timeout', '60000']
    const args = ['--disallow-code-generation-from-strings', ...mocha, ...tests]
    expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).to.match(/\d\d passing/)
  })
})
