/**
 * Scenarios with tokens and TLS.
 * Runs on: the test process. Touches: temporary files.
 */
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { Authority } from '../support/certificates.js'
import { expectProcessed, expectReadOnce, expectStoredOnce } from './guarantees.js'
import type { Sdk } from './sdk.js'
import { numbers, Stage, temporaryFolder } from './stage.js'

/** Replaces a file in one step, and returns its path. */
export function save(text: string, path = join(temporaryFolder(), 'file')): string {
  writeFileSync(`${path}.new`, text, { mode: 0o600 })
  renameSync(`${path}.new`, path)
  return path
}

export async function expiredToken(sdk: Sdk): Promise<void> {
  const [old, fresh] = [createToken(), createToken()]
  const entry = (hash: string) => ({ name: 'shop', tokenHash: `sha256:${hash}`, roles: ['admin'] })
  const entries = (expires?: Date) => JSON.stringify([{ ...entry(old.tokenHash), expires }, entry(fresh.tokenHash)])
  const tokensFile = save(entries())
  const stage = await Stage.broker(1, { tokensFile }, { token: fresh.token })
  const renewed = { DRIVER_TOKEN_FILE: save(`${old.token}\n`) }
  const producer = sdk.drive(`produce ${stage.grpc} tasks`, renewed)
  producer.send(['0'])
  await producer.untilAnswered()
  const subscriber = sdk.drive(`subscribe ${stage.grpc} tasks`, renewed)
  await subscriber.untilValues('record', 1)
  const consumer = sdk.drive(`consume ${stage.grpc} workers tasks dead 0`, renewed)
  await consumer.untilValues('end', 1)
  const staleProducer = sdk.drive(`produce ${stage.grpc} results`, { STREAMBUS_TOKEN: old.token })
  staleProducer.send(['0'])
  await staleProducer.untilAnswered()
  const staleSubscriber = sdk.drive(`subscribe ${stage.grpc} tasks`, { STREAMBUS_TOKEN: old.token })
  await staleSubscriber.untilValues('record', 1)
  const staleConsumer = sdk.drive(`consume ${stage.grpc} stale tasks dead 0`, { DRIVER_TOKEN_FILE: save(old.token) })
  await staleConsumer.untilValues('end', 1)

  save(`\ufeff${fresh.token}\r\n`, renewed.DRIVER_TOKEN_FILE)
  save(entries(new Date()), tokensFile)
  await producer.until('the readers with the old token end', () => {
    producer.send(numbers(producer.sent.length, 1))
    return !staleSubscriber.isRunning && !staleConsumer.isRunning
  })
  for (const driver of [staleSubscriber, staleConsumer]) {
    expect([await driver.ended, driver.lines('error')], driver.report).to.deep.equal([
      1,
      [['SASL_AUTHENTICATION_FAILED']],
    ])
  }
  staleProducer.send(['late'])
  await staleProducer.untilAnswered()
  expect(staleProducer.lines('failed')).to.deep.equal([['1', 'SASL_AUTHENTICATION_FAILED']])
  await expectStoredOnce(stage, producer)
  await expectReadOnce(stage, subscriber)
  await expectProcessed(stage, consumer, 'workers')
  for (const { stderr } of [producer, subscriber, consumer, staleProducer, staleSubscriber, staleConsumer]) {
    expect(stderr).not.to.contain(old.token).and.not.to.contain(fresh.token)
  }
}

export async function mutualTls(sdk: Sdk): Promise<void> {
  const [authority, stranger] = [await Authority.make(), await Authority.make('CN=Another authority')]
  const [broker, client] = [await authority.issue({ names: ['127.0.0.1'] }), await authority.issue({ names: ['shop'] })]
  const ca = save(authority.cert)
  const files = { tlsCertificateFile: save(broker.cert), tlsKeyFile: save(broker.key), tlsClientCaFile: ca }
  const stage = await Stage.broker(1, files, { tls: { ca: authority.cert, ...client } })
  const env = { STREAMBUS_TLS_CA: ca, STREAMBUS_TLS_CERT: save(client.cert), STREAMBUS_TLS_KEY: save(client.key) }
  const producer = sdk.drive(`produce https://${stage.grpc} tasks`, env)
  const subscriber = sdk.drive(`subscribe ${stage.grpc} tasks`, env)
  producer.send(numbers(0, 10))
  await expectStoredOnce(stage, producer)
  await expectReadOnce(stage, subscriber)

  const refused = {
    'no TLS': () => sdk.drive(`subscribe ${stage.grpc} tasks`),
    'no client certificate': () => sdk.drive(`subscribe ${stage.grpc} tasks`, { STREAMBUS_TLS_CA: ca }),
    'another authority': () =>
      sdk.drive(`subscribe ${stage.grpc} tasks`, { ...env, STREAMBUS_TLS_CA: save(stranger.cert) }),
    'another host name': () => sdk.drive(`subscribe ${stage.grpc.replace('127.0.0.1', 'localhost')} tasks`, env),
  }
  for (const [why, start] of Object.entries(refused)) {
    const driver = start()
    await driver.until('it prints a line', () => driver.stdout.includes('\n'))
    expect(driver.stdout, why).to.match(/^error (TLS_HANDSHAKE_FAILED|NETWORK_EXCEPTION)\n$/)
    expect(await driver.ended, why).to.equal(1)
  }
}
