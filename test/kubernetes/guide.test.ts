/**
 * docs/operating/kubernetes.md from top to bottom, with the operator in its pod. Each test builds on the one before.
 * Runs on: the test process, inside tools/kubernetes/with-cluster.sh (`npm run test:kubernetes`).
 */
import { randomBytes, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect as connectTcp, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { expect } from 'chai'
import { parse } from 'yaml'
import { releaseVersion } from '#core/version.js'
import { type Client, connect } from '#src/client/index.js'
import { connectWith, CountingProducer, run, secretOf } from '../../bench/support/kubernetes.js'
import { GrpcClient } from '../support/grpc-client.js'
import { Seaweed } from '../support/seaweed.js'
import { failureOf, inNamespace, nodeAddress, requestsOfOperator, resource } from './namespace.js'

describe('the guide to Kubernetes', function () {
  this.timeout(400_000)
  this.bail(true)
  const { kubectl, get, patch, apply, change, ready, until, untilStatus, ofPods, writesGoOn } = inNamespace('default')
  const guide = readFileSync('docs/operating/kubernetes.md', 'utf8')
  const commands = [...guide.matchAll(/runs it -->\n```sh\n([^`]*)/g)].map(([, text]) => text)
  const streambus = (line: string, pod = 'bus-0') => kubectl(`exec ${pod} -- streambus ${line}`)
  const connectAs = async (secret: string) => connectWith(await secretOf('default', secret))
  const bucket = (prefix: string) => `s3://archive/${prefix}?region=us-east-1&endpoint=http://${nodeAddress}:8333`
  const backup = { url: bucket('bus'), credentialsSecretName: 'backup-login', keySecretName: 'backup-key' }
  const storeProxy = createServer(
    (socket) => void pipeline(socket, connectTcp(store.port, '127.0.0.1'), socket, () => {}),
  )
  let folder: string
  let store: Seaweed
  let client: Client
  let producer: CountingProducer

  async function expectAllRecords(secret = 'bus-admin'): Promise<void> {
    await producer.stop()
    await client.close()
    client = await connectAs(secret)
    expect(await producer.verify(client)).to.be.above(100)
  }

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-guide-'))
    await kubectl('label namespace default pod-security.kubernetes.io/enforce=restricted')
  })

  after(async () => {
    await Promise.allSettled([producer?.stop(), client?.close()])
    await kubectl('delete streambus,pods --all')
    storeProxy.close()
    await store?.close()
    rmSync(folder, { recursive: true })
  })

  it('gives a healthy cluster with two lines, under the restricted standard', async () => {
    expect(await run('sh', ['-ec', commands[0]]))
      .to.contain('The cluster is healthy: 3 of 3')
      .and.contain('zone-a')
    expect((await kubectl('get sbc')).replace(/ +/g, ' ')).to.contain(`bus 3 3 ${releaseVersion} False Ready`)
    expect(await kubectl('describe sbc bus')).to.match(/Normal +Founded/)
  })

  it("lets a pod write to a topic with its user's Secret", async () => {
    expect(await run('sh', ['-ec', commands[1]])).to.contain('Hello, Kubernetes!')
    expect(await kubectl('get sbt')).to.match(/orders +bus +orders +3 +3 +Ready/)
  })

  it("lets kcat and the command line log in with that Secret's files", async () => {
    const script = `cd "$1"; streambus() { node "$OLDPWD/bin/streambus.js" "$@"; }\n${commands[2]}`
    expect((await run('sh', ['-ec', script, 'sh', folder])).match(/Hello, Kubernetes!/g)).to.have.length(2)
  })

  it('writes nothing while all is calm, even after a restart of the operator', async () => {
    await ready()
    const before = requestsOfOperator().length
    await kubectl('delete pods --all -n streambus-system')
    const requests = () => requestsOfOperator().slice(before)
    const comparisons = () => requests().filter(({ objectRef }) => objectRef.name === 'shop').length
    ;[store] = await Promise.all([Seaweed.start(), until('the user was compared twice', () => comparisons() >= 2)])
    expect(requests().filter(({ verb }) => !['get', 'list', 'watch'].includes(verb))).to.deep.equal([])
  })

  it("accepts the guide's specs, and refuses bad ones with the reason", async () => {
    const specs = [...guide.matchAll(/```yaml\n([^`]*)/g)].map(([, text]) => parse(text).spec)
    await kubectl(
      'create --dry-run=server -f -',
      JSON.stringify(resource('Cluster', 'all', Object.assign({}, ...specs))),
    )
    const mistakes: [string, object, string][] = [
      ['sbc/bus', { brokers: 2 }, 'use 1, or 3 or more'],
      ['sbc/bus', { brokers: 1 }, 'to or from 1'],
      ['sbc/bus', { slots: 4 }, 'is fixed'],
      ['sbc/bus', { storage: { size: '5Gi' } }, '5Gi is less than 10Gi'],
      ['sbc/bus', { storage: { size: '20GB' } }, 'such as 10Gi'],
      ['sbc/bus', { storage: { className: 'fast' } }, "can't change"],
      ['sbc/bus', { resources: { limits: { memory: '2GB' } } }, 'must be a quantity'],
      ['sbc/bus', { restore: {} }, 'restore needs backup'],
      ['sbc/bus', { backup: { url: '/mnt' } }, 'use claimName'],
      ['sbc/bus', { tls: { secretName: 'bus-tls' } }, 'its own copy'],
      ['sbc/bus', { external: { host: 'https://a.org' } }, 'without a scheme'],
      ['sbc/bus', { external: { kafkaAddress: 'a.org:9094' } }, 'with {pod} or {id}'],
      ['sbt/orders', { partitions: 2 }, 'can only be added'],
      ['sbt/orders', { topicName: 'other' }, "can't be renamed"],
      ['sbu/shop', { roles: ['produce'] }, 'need topics'],
      ['sbu/shop', { secretName: 'other' }, "can't change"],
      ['sbu/shop', { acls: [{ resource: 'topic', operations: ['read'] }] }, 'either name or prefix'],
      ['sbu/shop', { quotas: { produce: 'fast' } }, 'such as 10MB'],
    ]
    for (const [what, spec, reason] of mistakes) {
      expect(await failureOf(change(spec, `${what} --dry-run=server`))).to.contain(reason)
    }
    expect(await failureOf(kubectl('scale sbc/bus --replicas 1'))).to.contain('to or from 1')
    expect(await failureOf(kubectl('scale sbc/bus --replicas 2'))).to.contain('use 1, or 3 or more')
    expect(await failureOf(apply(resource('Cluster', 'my.bus', {})))).to.contain('lowercase letters')
  })

  it('leaves a Service of the same name alone', async () => {
    await apply(resource('Cluster', 'kubernetes', {}))
    await untilStatus('sbc/kubernetes', /The Service kubernetes belongs to something else/)
    await kubectl('delete sbc/kubernetes')
  })

  it('undoes an edit of its own Service', async () => {
    await patch('service/bus-brokers', { spec: { publishNotReadyAddresses: false } })
    await until('it is back', async () => (await get('service/bus-brokers')).spec.publishNotReadyAddresses)
  })

  it('changes the copies of a topic, and deletes it only if its spec says so', async () => {
    client = await connectAs('bus-admin')
    producer = await CountingProducer.start(client)
    await apply(resource('Topic', 'kept', { cluster: 'bus', replicationFactor: 1 }))
    await apply(resource('Topic', 'gone', { cluster: 'bus', deletionPolicy: 'Delete' }))
    await ready('sbt --all')
    await change({ replicationFactor: 3 }, 'sbt/kept')
    await ready('sbt/kept')
    await kubectl('delete sbt kept gone')
    const topics = await client.admin().listTopics({ names: ['kept', 'gone'] })
    expect(topics.map(({ name, partitions }) => [name, partitions[0].replicas.length])).to.deep.equal([['kept', 3]])
  })

  it('checks settings first, and changes some without a restart', async () => {
    const before = await ofPods('metadata.uid')
    await change({ config: { maxConection: 5 } })
    await untilStatus('sbc/bus', /InvalidSpec: .*maxConnections/)
    await change({ config: { maxConection: null, maxConnections: 1234 } })
    await ready()
    expect(await streambus('broker config get maxConnections', 'bus-2')).to.match(/1,?234/)
    await change({ config: null })
    await ready()
    expect(await streambus('broker config get maxConnections', 'bus-2')).to.contain('default')
    expect(await ofPods('metadata.uid')).to.deep.equal(before)
  })

  it('asks for larger volumes, and lets you go back if their class refuses', async () => {
    await change({ storage: { size: '300Gi' } })
    await untilStatus('sbc/bus', /Growing data-bus-0 to 300Gi failed: .*must support resize/)
    await change({ storage: { size: '200Gi' } })
    await patch('storageclass/folders', { allowVolumeExpansion: true })
    await untilStatus('sbc/bus', /Waiting for the volume of data-bus-0/)
    for (const id of [0, 1, 2]) {
      expect((await get(`pvc/data-bus-${id}`)).spec.resources.requests.storage).to.equal('200Gi')
      // This cluster has no storage driver to do it.
      await patch(`pvc/data-bus-${id} --subresource=status`, { status: { capacity: { storage: '200Gi' } } })
    }
    await ready()
  })

  it("waits for a load balancer, and puts its address into the brokers' certificate", async () => {
    const before = await ofPods('metadata.uid')
    await change({ external: {} })
    await untilStatus('sbc/bus', /WaitingForAddress/)
    const ingress = [{ hostname: 'balancer.example.org' }]
    await patch('service/bus-external --subresource=status', { status: { loadBalancer: { ingress } } })
    await ready()
    const { token, 'ca.crt': ca } = await secretOf('default', 'shop')
    for (const address of await ofPods('status.podIP')) {
      const tls = { ca, serverName: ingress[0].hostname }
      await (await connect({ server: `wss://${address}:9400`, token, tls, discover: false })).close()
    }
    await change({ external: null })
    await ready()
    expect(await kubectl('get services')).not.to.contain('bus-external')
    expect(await ofPods('metadata.uid')).to.deep.equal(before)
  })

  it('rolls to turn on backups and access from outside', async () => {
    await change({ backup })
    await untilStatus('sbc/bus', /InvalidSpec: .*backup-login, but there is no such Secret/)
    await change({ backup: null })
    await once(storeProxy.listen(8333, nodeAddress), 'listening')
    await apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'backup-login' }, stringData: store.environment })
    await kubectl(`create secret generic backup-key --from-literal=key=${randomBytes(32).toString('hex')}`)
    const external = { type: 'NodePort', host: nodeAddress, kafkaAddress: `${nodeAddress}:3000{id}` }
    await change({ backup, external, config: { archiveIntervalMs: '2s' } })
    await ready()
    await writesGoOn(producer)
  })

  it("rolls when the backup's login changes", async () => {
    await patch('secret/backup-login', { stringData: { ROTATION: 'second' } })
    await untilStatus('sbc/bus', /^Rolling/)
    await ready()
    for (const pod of await ofPods('metadata.name')) {
      expect(await kubectl(`exec ${pod} -- node -p process.env.ROTATION`)).to.equal('second\n')
    }
    await writesGoOn(producer)
  })

  it('serves WebSocket, HTTP, gRPC and Kafka on node ports', async () => {
    const { username, token, 'ca.crt': ca, 'kafka-server': inside } = await secretOf('default', 'shop')
    const [{ nodePort: port }, { nodePort: grpcPort }] = (await get('service/bus-external')).spec.ports
    const caFile = join(folder, 'ca.crt')
    writeFileSync(caFile, ca)
    const outside = await connect({ server: `wss://${nodeAddress}:${port}`, token, tls: { ca }, discover: false })
    await outside.producer().send({ topic: 'orders', value: 'WebSocket' })
    await outside.close()
    const url = `https://${nodeAddress}:${port}/v1/topics/orders`
    expect(await run('curl', ['-fsS', '--cacert', caFile, '--oauth2-bearer', token, url])).to.contain('partitions')
    const grpc = new GrpcClient(`${nodeAddress}:${grpcPort}`, { ca })
    grpc.headers = { authorization: `Bearer ${token}` }
    await grpc.fill('orders', ['gRPC']).finally(() => grpc.close())
    const login = `sasl.mechanism=SCRAM-SHA-512 sasl.username=${username} sasl.password=${token}`
    const settings = ['security.protocol=SASL_SSL', ...login.split(' '), `ssl.ca.location=${caFile}`].flatMap(
      (setting) => ['-X', setting],
    )
    const kcat = (line: string, input?: string) => run('kcat', [...settings, ...line.split(' ')], input)
    expect(await kcat(`-b ${nodeAddress}:30000 -L`)).to.contain(`broker 2 at ${nodeAddress}:30002`)
    await kcat(`-b ${nodeAddress}:30000 -P -t orders`, 'Kafka\n')
    for (const server of [inside, `${nodeAddress}:30001`]) {
      const values = (await kcat(`-b ${server} -C -e -t orders`)).trim().split('\n')
      expect(values).to.have.members(['Hello, Kubernetes!', 'WebSocket', 'gRPC', 'Kafka'])
    }
  })

  it("checks the user's own certificate, and passes it on without a restart", async () => {
    const before = await ofPods('metadata.uid')
    async function provide(names: string): Promise<string> {
      const own = join(folder, 'own')
      await run('node', ['bin/streambus.js', 'certificate', 'create', names, '--folder', own])
      const read = (name: string) => readFileSync(join(own, name), 'utf8')
      const stringData = {
        'ca.crt': read('ca.crt'),
        'tls.crt': read('bus.default.svc.crt'),
        'tls.key': read('bus.default.svc.key'),
      }
      await apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'own' }, stringData })
      return new X509Certificate(stringData['ca.crt']).toString()
    }
    await provide(`bus.default.svc,${nodeAddress}`)
    await change({ tls: { secretName: 'own' } })
    await untilStatus('sbc/bus', /lacks the names \*\.bus-brokers\.default\.svc/)
    const ca = await provide('bus.default.svc,*.bus-brokers.default.svc')
    await ready()
    await until("the user's Secret follows", async () => (await secretOf('default', 'shop'))['ca.crt'] === ca)
    await expectAllRecords()
    expect(await ofPods('metadata.uid')).to.deep.equal(before)
  })

  it('pauses and stops, and brings a deleted cluster back from its volumes', async () => {
    const { clusterId } = (await get('sbc/bus')).status
    await change({ paused: true, stopped: true })
    await untilStatus('sbt/orders', /which is paused/)
    expect((await get('statefulset/bus')).spec.replicas).to.equal(3)
    await change({ paused: null })
    await untilStatus('sbc/bus', /^Stopped/)
    expect(await ofPods('metadata.name')).to.deep.equal([])
    await kubectl('delete sbc/bus')
    await apply(resource('Cluster', 'bus', { backup, restore: {}, storage: { deletionPolicy: 'Delete' } }))
    await ready()
    expect((await get('sbc/bus')).status).to.deep.include({ clusterId, restore: { phase: 'Skipped' } })
    await expectAllRecords()
  })

  it('restores a cluster that was deleted with its volumes', async () => {
    const { clusterId } = (await get('sbc/bus')).status
    await streambus('backup now')
    await kubectl('delete sbc/bus')
    await until('the claims are gone', async () => (await get('pvc')).items.length === 0)
    await kubectl('delete secret -l streambus.io/cluster=bus')
    await apply(resource('Cluster', 'bus', { backup }))
    await untilStatus('sbc/bus', /To restore that cluster, set spec.restore/)
    await change({ restore: {} })
    await ready()
    await ready('sbt/orders sbu/shop')
    const { status } = await get('sbc/bus')
    expect(status.clusterId).not.to.equal(clusterId)
    expect(status.restore).to.include({ phase: 'Done', topics: 3 })
    await expectAllRecords()
    await kubectl('delete pod/shop')
    expect((await run('sh', ['-ec', commands[1]])).match(/Hello, Kubernetes!/g)).to.have.length(2)
  })

  it('copies a backup into another cluster, as of a point or a time', async () => {
    await streambus('backup keep copied')
    const time = new Date().toISOString()
    await client.admin().createTopic({ name: 'later' })
    await streambus('backup now')
    await change({ stopped: true })
    for (const [name, choice] of Object.entries({ point: 'copied', time })) {
      const restore = { from: backup.url, [name]: choice }
      await apply(resource('Cluster', name, { backup: { ...backup, url: bucket(name) }, restore }))
      await ready(`sbc/${name}`)
      await expectAllRecords(`${name}-admin`)
      expect(await client.admin().listTopics({ names: ['later'] }), name).to.deep.equal([])
      await kubectl(`delete sbc/${name}`)
    }
  })

  it('notices when all volumes were replaced', async () => {
    await kubectl('delete pvc -l streambus.io/cluster=bus')
    await change({ stopped: null })
    await untilStatus('sbc/bus', /^OtherCluster/)
    await untilStatus('sbt/orders', /^WaitingForCluster/)
  })
})
