/**
 * `streambus schema`, `consume --decode` and `migrate --registry`.
 */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { resolve } from 'node:path'
import { expect } from 'chai'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { runCli } from '../support/run-cli.js'
import { avroValue, BareRegistry, order, orderWith, orderWithNote, record, textOf } from '../support/schema-fixture.js'
import { temporaryFolder } from '../support/temporary-folder.js'

describe('commands for schemas', () => {
  let folder: string
  let own: KafkaFixture
  let other: KafkaFixture

  async function run(line: string, exitCode = 0, { broker } = own): Promise<string> {
    const outcome = await runCli(line.split(' '), { env: { STREAMBUS_SERVER: broker.url } })
    expect(outcome.exitCode, outcome.stdout + outcome.stderr).to.equal(exitCode)
    return exitCode === 0 ? outcome.stdout : outcome.stdout + outcome.stderr
  }

  function saved(name: string, content: unknown, encoding: BufferEncoding = 'utf8'): string {
    writeFileSync(`${folder}/${name}`, textOf(content), encoding)
    return `${folder}/${name}`
  }

  before(async () => {
    folder = temporaryFolder()
    ;[own, other] = await Promise.all([KafkaFixture.start(), KafkaFixture.start()])
  })
  after(() => Promise.all([own.broker.close(), other.broker.close()]))

  it('migrate keeps ids, references, levels and deletions, and stops at an id that is taken', async () => {
    const [source, target] = [other, own].map(({ broker }) => new BareRegistry(broker.port))
    await source.add('z', record('Z'))
    await source.add('a', ['Z'], { references: [{ name: 'Z', subject: 'z', version: 1 }] })
    const { id } = await source.add('orders-value', order)
    await source.ask('PUT /mode/flawed', { mode: 'IMPORT' })
    await source.add('flawed', orderWith({ n: { type: 'int', default: null } }), { id: 500, version: 7 })
    await source.ask('PUT /config/a', { compatibility: 'NONE' })
    await run('topic create orders', 0, other)
    await fetch(`http://127.0.0.1:${other.broker.port}/v1/topics/orders/records`, {
      method: 'POST',
      body: avroValue(id, { id: 'a', total: 120 }),
    })
    const route = `--from ${other.broker.kafkaAddress} --registry ${source.url}`
    await run(`migrate plan ${route}`)
    expect(await target.add('z', record('Mine'))).to.include({ id: 1 })
    expect(await run(`migrate copy ${route} --until-caught-up`, 1)).to.include(
      'z, version 1: the target has another schema',
    )
    await target.add('mine', record('Mine'))
    await run('schema delete z --permanent --yes')
    expect(await run(`migrate plan ${route}`, 1)).to.include('z, version 1: its id 1 belongs to mine')
    await run('schema delete mine --permanent --yes')
    await run(`migrate copy ${route} --until-caught-up`)
    await source.add('orders-value', orderWithNote)
    for (const path of ['a', 'z', 'orders-value/versions/1']) await source.ask(`DELETE /subjects/${path}`)
    expect(await run(`migrate verify ${route}`, 1)).to.include('lacks 1 version')
    await run(`migrate finish ${route} --idle 0s`)
    for (const line of ['GET /schemas?deleted=true', 'GET /config/a'])
      expect(await target.ask(line)).to.deep.equal(await source.ask(line))
    expect(await target.add('a', '"int"')).to.include({ id: 502 })
    for (const group of ['', ' --group readers --from earliest'])
      expect(await run(`consume orders --decode --until-end --filter value.total>100${group}`)).to.equal(
        '{"id":"a","total":120}\n',
      )
  })

  it('migrate asks for GUIDs, compares them, and sets one that an earlier copy has lost', async () => {
    const target = new BareRegistry(own.broker.port)
    const version = { subject: 'cloud', version: 1, id: 100_001, schema: textOf(record('Cloud')) }
    let guid: string | undefined
    const cloud = createServer(({ url, headers }, response) => {
      const answer = {
        '/subjects': ['cloud'],
        '/subjects/cloud/versions': [1],
        '/subjects/cloud/versions/1': { ...version, guid: headers['confluent-accept-unknown-properties'] && guid },
      }[url.split('?')[0]]
      response.writeHead(answer ? 200 : 404).end(JSON.stringify(answer ?? { message: 'not found' }))
    })
    await once(cloud.listen(0, '127.0.0.1'), 'listening')
    const [source, empty] = await Promise.all([KafkaFixture.start(), KafkaFixture.start()])
    try {
      await run('topic create sales', 0, source)
      const route = `--from ${source.broker.kafkaAddress} --registry http://127.0.0.1:${cloud.address().port}`
      await run(`migrate copy ${route} --until-caught-up`)
      const derived = (await target.ask('GET /schemas/ids/100001')).guid
      guid = '0d1c2b3a-4f5e-6d7c-8b9a-a1b2c3d4e5f6'
      expect(await run(`migrate verify ${route}`, 1)).to.include(`its GUID is ${guid}, but ${derived} in the target`)
      for (const fixture of [own, empty]) {
        await run(`migrate copy ${route} --until-caught-up`, 0, fixture)
        await run(`migrate verify ${route}`, 0, fixture)
        for (const one of [guid, derived])
          expect(await new BareRegistry(fixture.broker.port).ask(`GET /schemas/guids/${one}`)).to.include({ guid })
      }
    } finally {
      cloud.close()
      await Promise.all([source.broker.close(), empty.broker.close()])
    }
  })

  it('check fails with the reason, and reads a file as Windows saves it', async () => {
    const windows = saved('order.json', `\uFEFF${JSON.stringify(order, null, 2).replaceAll('\n', '\r\n')}`, 'utf16le')
    expect(await run(`schema check sales ${windows}`)).to.include('nothing was compared')
    await run(`schema add sales ${windows}`)
    expect(await run(`schema check orders ${windows}`)).to.include('Did you mean orders-value?')
    expect(JSON.parse(await run('schema get sales'))).to.deep.equal(order)
    expect(await run(`schema check sales ${saved('next.avsc', orderWith({ n: 'int' }))}`, 1)).to.include(
      'Order.n: the writer lacks',
    )
  })

  it('types compile, fit the values, and keep what a schema says as text', async () => {
    const line = { type: 'object', properties: { n: { type: ['integer', 'null'] } }, required: ['n'] }
    const doc = '*/ throw 1 /*'
    const avro = orderWith({
      next: ['null', 'Order'],
      what: ['null', record('Paid'), record('Refunded')],
      tags: { type: 'array', items: ['null', { type: 'enum', name: 'other.Order', symbols: ['A'], doc }] },
    })
    const properties = {
      'a"b': { enum: ['x', 1], description: doc },
      lines: { type: 'array', items: { $ref: 'line.json' } },
    }
    await run(`schema add avro ${saved('a.avsc', avro)}`)
    await run(`schema add line ${saved('line.json', line)}`)
    await run(`schema add cart-value ${saved('cart.json', { properties })} --reference line.json=line`)
    const types = (await run('schema types avro')) + (await run('schema types cart-value'))
    expect(types).not.to.include(doc)
    const uses = [
      "export const one: Order = { id: 'a', total: 1, next: null, what: { $type: 'shop.Paid' }, tags: ['A', null] }",
      "// @ts-expect-error\nexport const unnamed: Order['what'] = {}",
      "export const cart: CartValue = { 'a\"b': 1, lines: [{ n: null }] }",
      '// @ts-expect-error\nexport const wrong: CartValue = { lines: [{}] }',
    ]
    const args = [
      resolve('node_modules/typescript/bin/tsc'),
      '--strict',
      '--noEmit',
      '--lib',
      'es5',
      saved('use.ts', types + uses.join('\n')),
    ]
    expect(execFileSync(process.execPath, args, { cwd: folder, encoding: 'utf8' })).to.equal('')
  })
})
