/**
 * Confluent's serializers for Python and JavaScript, unchanged, against topics that check their values.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { installed } from '../kafka/installed.js'
import { rootToken, withRoot } from '../support/kafka-access.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { BareRegistry, order } from '../support/schema-fixture.js'
import { python, serializers } from './python.js'

describe("Confluent's serializers", function () {
  this.timeout(400_000)
  let fixture: KafkaFixture
  let client: Client
  let registry: BareRegistry
  const create = (name: string) => client.admin().createTopic({ name, configs: { 'schema.validation': 'value' } })

  async function decoded(topic: string): Promise<any> {
    const url = `http://127.0.0.1:${fixture.broker.port}/v1/topics/${topic}/records?decode=true`
    return (await (await fetch(url, { headers: { authorization: `Bearer ${rootToken}` } })).json()).items[0].value
  }

  before(async () => {
    fixture = await KafkaFixture.start(withRoot)
    client = await connect({ server: fixture.broker.url, token: rootToken })
    registry = new BareRegistry(fixture.broker.port, rootToken)
  })
  after(async () => {
    await client.close()
    await fixture.broker.close()
  })

  it('work in Python', async () => {
    for (const name of ['avro', 'bytes', 'json', 'imports', 'header']) await create(`python-${name}`)
    await python('round_trip', fixture.broker.kafkaAddress, registry.url, rootToken)
    for (const name of ['avro', 'json']) expect(await decoded(`python-${name}`)).to.deep.equal({ total: 120.5 })
    expect(await decoded('python-bytes')).to.include('YWJj')
    expect(await decoded('python-imports')).to.nested.include({ name: 'a', 'error.code': 5 })
    expect(await decoded('python-header')).to.include({ quota_value: 120 })
  })

  it('work in JavaScript', async () => {
    const folder = await installed(
      [`${serializers}/package.json`],
      ['npm', 'install', '--prefix=.', '--no-audit', '--no-fund', '--ignore-scripts'],
    )
    const load = createRequire(`${folder}/`)
    const [confluent, protobuf, wkt] = [
      '@confluentinc/schemaregistry',
      '@bufbuild/protobuf',
      '@bufbuild/protobuf/wkt',
    ].map((one) => load(one))
    const basicAuthCredentials = { credentialsSource: 'USER_INFO', userInfo: `root:${rootToken}` }
    const open = (name: string, options = {}) =>
      new confluent[name](
        new confluent.SchemaRegistryClient({ baseURLs: [registry.url], basicAuthCredentials }),
        confluent.SerdeType.VALUE,
        options,
      )

    await registry.add('js-latest-value', order)
    const shop = await registry.add('js-known-value', readFileSync('test/vectors/schemas-v1/shop.proto', 'utf8'), {
      schemaType: 'PROTOBUF',
    })
    const { schema } = await registry.ask(`GET /schemas/ids/${shop.id}?format=serialized`)
    const imports = [wkt.file_google_protobuf_timestamp, wkt.file_google_protobuf_struct]
    const types = protobuf.createFileRegistry(
      protobuf.fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(schema, 'base64')),
      (name) => imports.find(({ proto }) => proto.name === name),
    )
    const known = { registry: protobuf.createMutableRegistry(types) }
    const automatic = { autoRegisterSchemas: true }
    for (const [topic, format, options, fields, type] of [
      ['js-avro', 'Avro', automatic, { total: 120 }],
      ['js-latest', 'Avro', { useLatestVersion: true }, { id: 'a', total: 120.5 }],
      ['js-json', 'Json', automatic, { total: 120.5 }],
      ['js-protobuf', 'Protobuf', { ...automatic, ...known }, { message: 'a' }, 'shop.v1.Order'],
      ['js-known', 'Protobuf', known, { own: true }, 'shop.v1.Order.Note.Line'],
    ]) {
      await create(topic)
      const message = type === undefined ? fields : protobuf.create(types.getMessage(type), fields)
      const value = await open(`${format}Serializer`, options).serialize(topic, message)
      await client.producer().send({ topic, value })
      expect(await open(`${format}Deserializer`).deserialize(topic, value), topic).to.include(fields)
      expect(await decoded(topic), topic).to.include(fields)
    }
  })
})
