/**
 * A cluster of one broker, and backups with its pod's role. Each test builds on the one before.
 * Runs on: the test process, inside tools/kubernetes/with-cluster.sh (`npm run test:kubernetes`).
 */
import { expect } from 'chai'
import { run } from '../../bench/support/kubernetes.js'
import { failureOf, inNamespace, resource } from './namespace.js'

/** Runs beside the broker. As STS, it makes the token's subject the session. As the bucket, it logs and refuses. */
const mock = `
require('node:http').createServer(async (request, response) => {
  const form = new URLSearchParams(await require('node:stream/consumers').text(request))
  const token = form.get('WebIdentityToken')
  if (token === null) {
    console.log('signed for', request.headers['x-amz-security-token'])
    return response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
  }
  const SessionToken = JSON.parse(Buffer.from(token.split('.')[1], 'base64url')).sub
  const keys = { AccessKeyId: 'a', SecretAccessKey: 'b', SessionToken, Expiration: '2100-01-01T00:00:00Z' }
  response.end(Object.entries(keys).map(([name, value]) => '<' + name + '>' + value + '</' + name + '>').join(''))
}).listen(8333, '127.0.0.1')
process.on('SIGTERM', () => process.exit())`

describe('a cluster of one broker', function () {
  this.timeout(240_000)
  this.bail(true)
  const { kubectl, get, apply, change, ready, until, untilStatus, ofPods } = inNamespace('dev')
  const streambus = (line: string) => kubectl(`exec bus-0 -- streambus ${line}`)

  before(async () => {
    await run('kubectl', ['apply', '-f', 'deploy/operator.yaml'])
    await run('kubectl', ['wait', 'crd', '--all', '--for=condition=Established'])
    await kubectl('create namespace dev')
  })
  after(() => kubectl('delete namespace dev --wait=false'))

  it('becomes ready with its topics, users and settings, and keeps its records through a roll', async () => {
    await apply(resource('Cluster', 'bus', { brokers: 1, config: { maxFetches: 777 } }))
    await apply(resource('Topic', 'orders', { cluster: 'bus' }))
    await apply(resource('User', 'shop', { cluster: 'bus' }))
    for (const what of ['sbc/bus', 'sbt/orders', 'sbu/shop']) await ready(what)
    expect((await get('sbc/bus')).status.version).to.match(/^\d+\./)
    await kubectl('exec -i bus-0 -- streambus produce orders', 'kept\n')
    const uids = await ofPods('metadata.uid')
    expect(uids).to.have.length(1)
    await change({ grpc: false })
    await untilStatus('sbc/bus', /^Ready/)
    expect(await ofPods('metadata.uid')).not.to.deep.equal(uids)
    expect(await streambus('consume orders --until-end')).to.include('kept')
  })

  it('refuses to grow', async () => {
    expect(await failureOf(change({ brokers: 3 }))).to.include('restore a backup into a new cluster')
    expect(await failureOf(kubectl('scale sbc/bus --replicas 3'))).to.include('restore a backup into a new cluster')
  })

  it("signs the backups' requests with the role of its service account", async () => {
    const endpoint = 'http://127.0.0.1:8333'
    const backup = { url: `s3://archive/bus?region=us-east-1&endpoint=${endpoint}`, serviceAccountName: 'backups' }
    expect(await failureOf(change({ backup: { ...backup, credentialsSecretName: 'keys' } }))).to.include('either')
    // A cloud's webhook adds the first two variables and the token.
    const env = Object.entries({
      AWS_ROLE_ARN: 'arn:aws:iam::1:role/backups',
      AWS_WEB_IDENTITY_TOKEN_FILE: '/etc/role/token',
      AWS_ENDPOINT_URL_STS: endpoint,
      AWS_EC2_METADATA_DISABLED: 'true',
    }).map(([name, value]) => ({ name, value }))
    const containers = [
      { name: 'broker', env, volumeMounts: [{ name: 'role', mountPath: '/etc/role' }] },
      { name: 'mock', image: 'localhost/node:test', command: ['node', '-e', mock] },
    ]
    const volumes = [{ name: 'role', projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } }]
    await change({ backup, podTemplate: { spec: { containers, volumes } } })
    await untilStatus('sbc/bus', /serviceAccountName is backups, but there is no such service account/)
    await kubectl('create serviceaccount backups')
    await until('the bucket sees the role', async () =>
      (await kubectl('logs bus-0 -c mock').catch(String)).includes('signed for system:serviceaccount:dev:backups'),
    )
  })
})
