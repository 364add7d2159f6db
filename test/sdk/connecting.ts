/**
 * Scenarios for the client's options: discovery, timeouts, compression, its name, and addresses that are wrong.
 * Runs on: the test process.
 */
import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import { Authority } from '../support/certificates.js'
import { framed, GrpcClient } from '../support/grpc-client.js'
import { until } from '../support/until.js'
import { save } from './access.js'
import { expectHooksInOrder, expectProcessed, expectReadOnce, expectStoredOnce } from './guarantees.js'
import type { Driver, Sdk } from './sdk.js'
import { numbers, Stage } from './stage.js'

const gzip = { DRIVER_COMPRESSION: 'gzip' }

export async function oneAddress(sdk: Sdk): Promise<void> {
  const { stage, cluster } = await Stage.cluster(3)
  const first = cluster.grpcServers[0]!
  const bare = new GrpcClient(first)
  const knowsAll = async () => (await bare.ask('DescribeCluster')).grpcAddresses.length === 3
  await until('the first broker knows the others', knowsAll).finally(() => bare.close())
  const producer = sdk.drive(`produce ${first} tasks`, gzip)
  const subscriber = sdk.drive(`subscribe ${first} tasks`, gzip)
  producer.send(numbers(0, 100))
  await subscriber.untilValues('record', 100)
  const batches = sdk.drive(`consume-batches ${first} batches tasks dead 20`, { DRIVER_HOOKS: 'on' })
  const loop = sdk.drive(`iterate ${first} loop tasks`)
  for (const member of [batches, loop]) await member.untilValues('end', 100)
  const stranded = sdk.drive(`produce ${first} results`, { DRIVER_DISCOVERY: 'off', DRIVER_SEND_TIMEOUT_MS: '2000' })
  while (stranded.lines('stored').length === 0) {
    stranded.send(['early'])
    await stranded.untilAnswered()
  }

  const quietLength = stranded.stderr.length
  for (let round = 0; round < 10; round++) {
    producer.send(numbers(producer.sent.length, 100))
    if (round === 5) {
      await cluster.brokers[0]!.kill()
      stranded.send(['late'])
    }
    await producer.untilAnswered(producer.sent.length - 100)
  }
  await expectStoredOnce(stage, producer)
  await expectReadOnce(stage, subscriber)
  await expectProcessed(stage, batches, 'batches')
  expectHooksInOrder(batches)
  await expectProcessed(stage, loop, 'loop')

  await stranded.untilAnswered()
  expect(stranded.lines('failed').at(-1), stranded.report).to.deep.equal([
    `${stranded.sent.length - 1}`,
    'REQUEST_TIMED_OUT',
  ])
  const warnings = stranded.stderr
    .slice(quietLength)
    .split('\n')
    .filter((line) => /retrying/i.test(line))
  expect(warnings, `one warning for the outage: ${stranded.report}`).to.have.length(1)
  expect(warnings[0]).to.contain(first)
  expect((await stage.read('results')).map(({ value }) => value)).not.to.contain('late')
}

/** The cluster advertises an address at which another broker answers, as happens behind a tunnel. */
export async function otherCluster(sdk: Sdk): Promise<void> {
  const stranger = await Stage.broker(1)
  const { cluster } = await Stage.cluster(1, { grpcAdvertisedAddress: stranger.grpc })
  const producer = sdk.drive(`produce ${cluster.grpcServers[0]} tasks`)
  producer.send(['early'])
  await producer.untilAnswered()
  await cluster.brokers[0]!.kill()
  producer.send(['late'])
  const metrics = async () => (await fetch(`${stranger.server.replace(/^ws/, 'http')}/metrics`)).text()
  // A look-up of the other brokers may precede the record, so one refusal proves nothing.
  const hasTurnedAway = async () => /grpc_calls_total\{\w+="unavailable"\} ([4-9]|\d\d)/.test(await metrics())
  await until('the stranger has had calls', async () => producer.lines('stored').length > 1 || (await hasTurnedAway()))
  expect(await stranger.read('tasks'), producer.report).to.deep.equal([])
}

export async function deadline(sdk: Sdk): Promise<void> {
  const timeouts = new Map<unknown, unknown>()
  const server = createServer().on('stream', (stream, headers) => {
    timeouts.set(headers[':path'], headers['grpc-timeout'])
    stream.on('error', () => undefined).resume()
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true })
    const isHealth = headers[':path']!.endsWith('/Check')
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': isHealth ? 0 : 7 }))
    stream.end(isHealth ? framed(Buffer.of(8, 1)) : undefined)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const driver = sdk.drive(`add 127.0.0.1:${(server.address() as AddressInfo).port} jobs`)
  driver.child.stdin.write('key value 0\n')
  await failureOf(driver).finally(() => server.close())
  expect(timeouts.get('/streambus.v1.QueueService/OpenQueue'), driver.report).to.match(/^\d{1,8}[Smu]$/)
}

export async function compression(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(1)
  // The records have two megabytes.
  const proxy = await stage.proxy(1, () => ({ cutAfterBytesUp: 500_000, cutAfterBytesDown: 500_000 }))
  const producer = sdk.drive(`produce ${proxy.address} tasks`, gzip)
  const subscriber = sdk.drive(`subscribe ${proxy.address} tasks`, gzip)
  producer.send(numbers(0, 200).map((number) => number.padEnd(10_000, '.')))
  await expectStoredOnce(stage, producer)
  await expectReadOnce(stage, subscriber)
  expect(proxy.faultCount, 'connections that carried uncompressed records').to.equal(0)
}

export async function failedConnect(sdk: Sdk): Promise<void> {
  const authority = await Authority.make()
  const { cert, key } = await authority.issue({ names: ['127.0.0.1'] })
  const tls = { tlsCertificateFile: save(cert), tlsKeyFile: save(key) }
  const plain = await Stage.broker(1, { kafkaPort: 0 })
  const secure = await Stage.broker(1, { kafkaPort: 0, ...tls }, { tls: { ca: authority.cert } })
  // This is longer than the test waits.
  const patient = { DRIVER_CONNECT_TIMEOUT_MS: '600000' }
  for (const stage of [plain, secure]) {
    const env = stage === secure ? { ...patient, STREAMBUS_TLS_CA: save(authority.cert) } : patient
    const drivers = [new URL(stage.server).host, stage.kafka].map((port) => sdk.drive(`subscribe ${port} tasks`, env))
    for (const driver of drivers) expect(await failureOf(driver), driver.report).to.contain('grpcPort')
  }

  const silent = await plain.proxy(0, () => ({}))
  silent.freeze()
  const hasty = sdk.drive(`subscribe ${silent.address} tasks`, { DRIVER_CONNECT_TIMEOUT_MS: '300' })
  const misnamed = sdk.drive(`subscribe ${plain.grpc} tasks`, { DRIVER_NAME: 'x'.repeat(65) })
  expect(await failureOf(hasty)).to.contain(silent.address)
  expect(await failureOf(misnamed)).to.contain('64')
}

/** Returns the text of the final error. */
async function failureOf(driver: Driver): Promise<string> {
  await driver.until('it fails', () => driver.lines('error').length > 0)
  expect(await driver.ended, driver.report).to.equal(1)
  return driver.stderr
}
