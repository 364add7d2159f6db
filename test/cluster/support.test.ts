/**
 * `doctor --production` and `support-bundle` on three secured brokers, with planted secrets and records.
 * Runs on: the test process with three brokers in it. Touches: a temporary folder, the system's tar.
 */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { gunzipSync } from 'node:zlib'
import { expect } from 'chai'
import { createToken, scramKeysOf } from '#src/broker/gateway/token-hashing.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { Authority } from '../support/certificates.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'
import { batchOf } from '../support/kafka-fixture.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'

describe('inspecting a cluster', () => {
  const [admin, scraper, wrong] = [createToken(), createToken(), createToken()]
  const archiveKey = 'c3'.repeat(32)
  const scramKeys = scramKeysOf(admin.token)
  const secrets = [admin.token, admin.tokenHash, wrong.token, archiveKey, scramKeys]
  let folder: string
  let cluster: TestCluster
  let ca: string

  function save(name: string, text: string): string {
    writeFileSync(`${folder}/${name}`, text, { mode: 0o600 })
    return `${folder}/${name}`
  }

  function cli(words: string, token = admin.token) {
    const env = { STREAMBUS_SERVER: cluster.broker(0).url, STREAMBUS_TOKEN: token, STREAMBUS_TLS_CA: `${folder}/ca` }
    return runCli(words.split(' '), { env, cwd: folder, stdin: '"planted by the client"\n' })
  }

  function http(method: string, path: string, body = ''): Promise<number | undefined> {
    const headers = { authorization: `Bearer ${admin.token}`, 'content-type': 'application/json' }
    const options = { host: '127.0.0.1', port: cluster.broker(1).port, method, path, headers, ca, agent: false }
    return new Promise((resolve, reject) => {
      request(options, (answer) => resolve(answer.resume().statusCode))
        .on('error', reject)
        .end(body)
    })
  }

  const unpacked = (name: string) => gunzipSync(readFileSync(`${folder}/${name}`)).toString()

  before(async () => {
    folder = temporaryFolder()
    const authority = await Authority.make()
    const { cert, key } = await authority.issue({ validUntil: new Date(Date.now() + 90 * 86_400_000) })
    ca = authority.cert
    save('ca', ca)
    secrets.push(key.split('\n')[2]!)
    process.env['TEST_SECRET_ACCESS_KEY'] = 'planted in the environment'
    mkdirSync(`${folder}/archive`)
    const tokens = JSON.stringify([
      { name: 'admin', roles: ['admin'], tokenHash: `sha256:${admin.tokenHash}` },
      { name: 'scraper', roles: ['metrics'], tokenHash: `sha256:${scraper.tokenHash}` },
    ])
    const clusterSecret = 'planted as the secret'
    const shared = {
      tlsCertificateFile: save('crt', cert),
      tlsKeyFile: save('key', key),
      archiveUrl: `${folder}/archive`,
      archiveKeyFile: save('archive-key', archiveKey),
      tracingLink: 'http://127.0.0.1/{traceId}?key=planted',
      electionTimeoutMs: 1000,
    }
    const own = [
      { clusterSecret, tokenEntries: tokens, tracingEndpoint: `http://127.0.0.1:${await freePort()}/planted` },
      { clusterSecret: '', clusterSecretFile: save('secret', clusterSecret), tokensFile: save('tokens', tokens) },
      { clusterSecret, tokenEntries: tokens, chaos: true },
    ]
    cluster = await TestCluster.start({ kafka: true, config: (id) => ({ ...shared, ...own[id], rack: `zone-${id}` }) })
  })
  after(async () => {
    delete process.env['TEST_SECRET_ACCESS_KEY']
    await cluster.close()
  })

  it('finds what each broker lacks for production', async () => {
    await cli('topic create orders --config key.index=latest')
    await cli('topic create lonely --replication-factor 1')
    await http('GET', '/metrics')
    // The console's history has no copies, because each broker keeps its own.
    await cluster.broker(0)['gateway']!['observer']['log'].create()
    const { stdout, stderr, exitCode } = await cli('doctor --production')
    for (const line of [
      /^ok +TLS/m,
      /^ok +logins/m,
      /^ok +racks/m,
      /^warn +secret +brokers 0 and 2:/m,
      /^fail +copies +1 topic with fewer than three copies: lonely$/m,
      /^fail +backups +brokers 0, 1 and 2: the archive is on the data folder's disk/m,
      /^fail +settings +broker 2:/m,
      /^warn +metrics +brokers 0 and 2:/m,
      /^\? +alerts/m,
    ]) {
      expect(stdout, stderr).to.match(line)
    }
    expect(exitCode).to.equal(1)
    const repair = await cli(/Add copies with: .*streambus(?:-cli)? (.*)/.exec(stdout)![1]!)
    expect(repair.exitCode, repair.stderr).to.equal(0)
    expect((await cli('cluster replicate __streambus_audit')).exitCode, 'an internal topic by name').to.equal(0)
    await until('all copies exist', async () => /^ok +copies/m.test((await cli('doctor --production')).stdout))
  })

  it('bundles all brokers, without any secret or record', async () => {
    expect((await cli('produce orders')).exitCode).to.equal(0)
    const record = JSON.stringify({ key: 'planted key', value: 'planted value', headers: { planted: 'planted' } })
    expect(await http('POST', '/v1/topics/orders/records', record)).to.be.below(300)
    expect(await http('POST', '/v1/topics/orders/records', '{planted')).to.equal(400)
    expect(await http('PUT', '/v1/topics/orders/keys/planted', '"planted"')).to.be.below(300)
    expect(await http('PUT', '/v1/stream/planted', '"planted"')).to.be.below(300)
    expect(await http('GET', '/v1/topics/orders/records?filter=key==%22planted%22')).to.equal(200)
    const codes: number[] = []
    for (const { kafkaAddress } of cluster.running) {
      await (await KafkaClient.connect(kafkaAddress, { ca })).login('planted as a password')
      const kafka = await KafkaClient.connect(kafkaAddress, { ca })
      await kafka.login(admin.token)
      codes.push((await kafka.produce('orders', batchOf(['planted by Kafka']))).errorCode)
    }
    expect(codes).to.include(0)
    await cli('topic list', wrong.token)
    const { token: userToken, tokenHash } = createToken()
    const key = 'planted'.padEnd(43, 'A')
    const password = {
      mechanism: 'SCRAM-SHA-256',
      iterations: 4096,
      salt: key,
      storedKey: key,
      serverKey: key,
    } as const
    const row = { name: 'shop', tokens: [{ id: 'one', tokenHash, scramKeys, createdAtMs: 1 }], passwords: [password] }
    await cluster
      .broker(0)
      .change({ type: 'changeRows', version: 1, changes: [{ table: 'users', action: 'set', row }] })
    await cli('topic list', userToken)
    secrets.push(userToken, tokenHash, 'eyJhbGciOiJFUzI1NiJ9.e30.c2lnbmF0dXJl')
    save('tokens', '- planted: here')
    await cluster.broker(1).reload('a test')
    expect(cluster.logs(1).join()).to.contain('planted')
    // No known line has these, so the test stands in for a careless one.
    const log = cluster.broker(1)['log']
    const others = ['planted as the secret', 'planted in the environment', 'https://me:planted@host', '"a "planted']
    const pem = readFileSync(`${folder}/key`, 'utf8')
    for (const one of [...secrets.filter((secret) => !pem.includes(secret)), pem, ...others])
      log.warn(`careless: ${one}`)

    expect((await cli('support-bundle all.tar.gz')).stdout).to.contain('3 of 3 brokers')
    const text = unpacked('all.tar.gz')
    for (const secret of [...secrets, 'planted', btoa('planted').slice(0, 8)]) {
      expect(text.split('\n').filter((line) => line.includes(secret))).to.deep.equal([])
    }
    for (const part of ['careless: (hidden)', cluster.broker(0).clusterId, 'streambus_connections'])
      expect(text.includes(part), part).to.equal(true)
    const names = execFileSync('tar', ['-tzf', `${folder}/all.tar.gz`], { encoding: 'utf8' })
    expect(names.match(/broker-\d\/\w+\.(json|txt)$/gm)).to.have.length(15)
    expect(statSync(`${folder}/all.tar.gz`).mode & 0o777).to.equal(0o600)
  })

  it('overwrites no file, and refuses all but administrators', async () => {
    expect((await cli('support-bundle all.tar.gz')).stderr).to.contain('exists already')
    expect((await cli('support-bundle --json', scraper.token)).stderr).to.contain('CLUSTER_AUTHORIZATION_FAILED')
  })

  it('works without a majority, asks a cut-off broker directly, and names one that is down', async () => {
    await cluster.abandon(2)
    save('secret', 'not the secret of this cluster')
    await until('broker 0 is alone', () => cluster.broker(0).member!.control.document().isCutOff)
    const { stdout, stderr } = await cli('support-bundle some.tar.gz')
    expect(stdout, stderr).to.contain('2 of 3 brokers')
    expect(stderr).to.contain('broker 2 is missing')
    expect(unpacked('some.tar.gz').slice(0, 10_000)).to.match(/unknown +TLS +not checked on broker 2/)
  })
})
