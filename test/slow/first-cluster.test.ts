/**
 * What an operator uses before and after a first start: `certificate create`, `config check` and `doctor`.
 * Runs on: the test process; the command line as processes of its own. Touches: a temporary folder.
 */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect } from 'chai'
import { type BrokerConfig, brokerConfigOf } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { loopbackWarningOf } from '#src/broker/security/loopback-warning.js'
import { startBroker } from '#src/broker/start-broker.js'
import { startScreen } from '#src/broker/process/start-screen.js'
import { certifiableName } from '#src/cli/certificates/host-names.js'
import { examine } from '#src/cli/commands/doctor.js'
import { machine } from '#src/cli/doctor/probes.js'
import { dryRunStart } from '#src/cli/doctor/start-dry-run.js'
import type { ConnectOptions } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'

describe('before a first start', () => {
  const folder = temporaryFolder()
  const path = (name: string) => join(folder, name)
  const read = (name: string) => readFileSync(path(`certificates/${name}`), 'utf8')
  const cli = (line: string) => runCli(line.split(' '), { cwd: folder })
  const secure = {
    tlsCertificateFile: path('certificates/localhost.crt'),
    tlsKeyFile: path('certificates/localhost.key'),
    tokensFile: path('tokens.yaml'),
  }
  const cluster = { clusterPeers: ['127.0.0.1:1', '127.0.0.1:2'], clusterSecret: 's'.repeat(16) }
  let token: string

  before(async () => {
    const created = await cli('certificate create localhost,::1 b.test')
    expect(created.stdout, created.stderr).to.contain('tlsKeyFile: certificates/localhost.key')
    token = (await cli('token create --name admin --roles admin --add-to tokens.yaml')).stdout.trim()
  })

  describe('certificate create', () => {
    it('signs each host with one authority, valid since yesterday, and hides the keys', () => {
      const leaf = new X509Certificate(read('localhost.crt'))
      expect(leaf.verify(new X509Certificate(read('ca.crt')).publicKey)).to.equal(true)
      expect([leaf.checkIP('::1'), leaf.checkHost('b.test'), leaf.ca]).to.deep.equal(['::1', undefined, false])
      expect(Date.parse(leaf.validFrom)).to.be.below(Date.now() - 3_600_000)
      const modes = ['ca.key', 'b.test.key', 'ca.crt'].map(
        (name) => statSync(path(`certificates/${name}`)).mode & 0o777,
      )
      expect(modes).to.deep.equal([0o600, 0o600, 0o644])
    })

    it('renews with the same authority and key, and keeps the names', async () => {
      const kept = () => ['ca.crt', 'ca.key', 'b.test.key'].map(read)
      const before = kept()
      await cli('certificate create b.test,10.0.0.2')
      const { stdout } = await cli('certificate create b.test')
      expect(stdout).to.contain('renewed certificates/b.test.crt for b.test, 10.0.0.2')
      expect(kept()).to.deep.equal(before)
    })

    it('makes no second authority beside certificates of a lost one', async () => {
      mkdirSync(path('orphans'))
      for (const name of ['b.test.crt', 'b.test.key']) writeFileSync(path(`orphans/${name}`), read(name))
      const { stderr, exitCode } = await cli('certificate create b.test --folder orphans')
      expect([exitCode, statSync(path('orphans/ca.key'), { throwIfNoEntry: false })]).to.deep.equal([2, undefined])
      expect(stderr).to.contain('was not signed by orphans/ca.crt')
    })

    it('takes names and addresses, and nothing else', () => {
      const names = ['A.Test.', '[FD00:0::1]', '*.bücher.test'].map(certifiableName)
      expect(names).to.deep.equal(['a.test', 'fd00::1', '*.xn--bcher-kva.test'])
      for (const wrong of [
        '',
        'a:9400',
        'wss://a',
        '../a',
        '0.0.0.0',
        '::',
        '10.0.0.256',
        'a b',
        'a.*.b',
        'fe80::1%1',
      ]) {
        expect(() => certifiableName(wrong), wrong).to.throw(StreamBusError)
      }
    })
  })

  describe('config check', () => {
    const rehearse = (given: Partial<BrokerConfig>) =>
      dryRunStart(machine, brokerConfigOf({ port: 0, dataFolder: path('new'), ...given }))
    const folderWith = (name: string, file: string, text: string) => {
      mkdirSync(path(name))
      writeFileSync(path(`${name}/${file}`), text)
      return { dataFolder: path(name) }
    }
    const meta = (format: number, id: number) =>
      `streambus data folder\nformat ${format}\ncluster ${'c'.repeat(32)}\nbroker ${id}\nwriter 0.9.0\n`
    const rows: readonly (readonly [string, () => Partial<BrokerConfig>])[] = [
      ['no address for clients', () => ({ ...cluster, host: '0.0.0.0', allowInsecure: true })],
      ['a short secret', () => ({ ...cluster, clusterSecret: 'short' })],
      ['small journals in a cluster', () => ({ ...cluster, journalMemoryBytes: 4 << 20 })],
      ['no address for Kafka clients', () => ({ kafkaPort: 0, kafkaExternalPort: 0 })],
      ['one port twice', () => ({ ...cluster, port: 9402 })],
      ['a wrong key', () => ({ ...secure, tlsKeyFile: path('certificates/b.test.key') })],
      ['a missing tokens file', () => ({ tokensFile: path('none') })],
      [
        'uws with client certificates',
        () => ({ ...secure, frontEnd: 'uws', tlsClientCaFile: path('certificates/ca.crt') }),
      ],
      ["another broker's folder", () => folderWith('other', 'broker.meta', meta(1, 7))],
      ["a cluster's folder", () => folderWith('member', 'broker.meta', meta(2, 0))],
      ["another program's folder", () => folderWith('photos', 'cat.png', '')],
    ]
    for (const [what, settings] of rows) {
      it(`refuses ${what} in the words of the start`, async () => {
        const given = { port: 0, shards: 1, dataFolder: path('new'), ...settings() }
        const { refusals } = await rehearse(given)
        const error = await startBroker(given).then((broker) => broker.close(), StreamBusError.from)
        expect(refusals.map((refusal) => refusal.error.message)).to.include(error?.message)
      })
    }

    it('prints all refusals at once', async () => {
      writeFileSync(path('all.yaml'), 'host: 0.0.0.0\nport: 0\nclusterPeers: [x]\ntlsKeyFile: k\ntokensFile: none\n')
      const { stderr, exitCode } = await cli('config check all.yaml')
      for (const words of [
        'no TLS',
        '"x"',
        '0 characters',
        'clients to 0.0.0.0',
        'is missing',
        'none does not exist',
      ]) {
        expect(stderr).to.contain(words)
      }
      expect(exitCode).to.equal(2)
    })

    it('names a port that another program has', async () => {
      const port = await freePort()
      const server = createServer((_request, response) => response.end()).listen(port, '127.0.0.1')
      await once(server, 'listening')
      const found = [await rehearse({ port }), await rehearse({ kafkaPort: port })]
      server.close()
      const settings = found.map(
        ({ refusals }) => /^(\w+) is \d+: .* is taken by/.exec(refusals[0]!.error.message)?.[1],
      )
      expect(settings).to.deep.equal(['port', 'kafkaPort'])
    })

    it('warns of a certificate that lacks an advertised name', async () => {
      const warningsOf = async (given: Partial<BrokerConfig>) =>
        (await rehearse({ ...secure, ...given })).warnings.join()
      expect(await warningsOf({ advertisedHost: 'localhost', kafkaPort: 0 })).to.equal('')
      expect(await warningsOf({ advertisedHost: 'c.test' })).to.contain('clients are sent to c.test')
      expect(await warningsOf({ kafkaPort: 0, kafkaAdvertisedAddress: '[::2]:9' })).to.contain('sent to ::2,')
    })

    it('warns of a host that is loopback while the other brokers are elsewhere', async () => {
      const addresses: Record<string, string> = { a: '127.0.1.1', b: '10.0.0.2' }
      const warningOf = (host: string, ...clusterPeers: string[]) =>
        loopbackWarningOf(brokerConfigOf({ host, clusterPeers }), async (name) => addresses[name] ?? name)
      expect(await warningOf('a', 'a:1', 'b:1')).to.contain("which is 127.0.1.1 on this machine, so b can't connect")
      expect(await warningOf('127.0.0.1', 'a:1', 'b:1')).to.contain('set host to 0.0.0.0')
      const fine = [warningOf('a', 'a:1', '[::1]:2'), warningOf('0.0.0.0', 'a:1', 'b:1'), warningOf('127.0.0.1')]
      expect(await Promise.all(fine)).to.deep.equal([undefined, undefined, undefined])
    })
  })

  it('doctor passes on a running broker with TLS and tokens, whatever credentials it has', async () => {
    const port = await freePort()
    const settings = { ...secure, port, advertisedHost: 'localhost', dataFolder: path('data'), shards: 1 }
    writeFileSync(path('broker.yaml'), JSON.stringify(settings))
    const broker = await startBroker(settings)
    const [servers, tls] = [[`wss://localhost:${port}`], { ca: read('ca.crt') }]
    const doctor = (target: ConnectOptions) => examine(machine, path('broker.yaml'), target, {})
    try {
      expect(startScreen(broker.facts, 'streambus', 1)).to.contain(`STREAMBUS_SERVER=${servers[0]}`)
      const moved = await dryRunStart(machine, brokerConfigOf({ ...settings, port: 0 }))
      if (process.platform === 'linux') expect(moved.warnings.join()).to.contain(`pid ${process.pid} is using the data`)
      const levels = new Set<string | undefined>()
      for (const target of [{}, { token }, { tls }, { servers }, { servers, token }, { servers, tls, token }]) {
        const findings = await doctor(target)
        const about = findings.filter(({ check }) => ['listener', 'port', 'broker'].includes(check))
        expect(
          about.map(({ status }) => status),
          JSON.stringify(about),
        ).to.deep.equal(['ok', 'ok', 'ok'])
        expect(about[2]!.found).to.contain('token' in target ? 'version' : '--token-file')
        levels.add(/stop at .*/.exec(findings.find(({ check }) => check === 'free space')!.found)?.[0])
      }
      // With a token it is the broker's own figure.
      expect([...levels]).to.have.length(1)
      const byAddress = `cluster status --server wss://127.0.0.1:${port} --tls-ca certificates/ca.crt --token ${token}`
      expect((await cli(byAddress)).stderr).to.contain('--tls-server-name NAME')
      expect((await cli(`${byAddress} --tls-server-name localhost`)).stdout).to.contain('StreamBus')
    } finally {
      await broker.close()
    }
  })
})
