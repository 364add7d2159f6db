/**
 * The operator's topics and users on a real broker, with the resources in memory.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { describeRows, sendChanges } from '#src/client/row-requests.js'
import { type Broker, type Client, connect, startBroker } from '#src/index.js'
import { syncContents } from '#src/operator/contents/sync-contents.js'
import { Users } from '#src/operator/contents/users.js'
import { Reporter } from '#src/operator/reporter.js'
import { filesOf } from '#src/operator/secrets.js'
import { root, rootEntry } from '../../support/access-fixture.js'
import { clusterWith } from './model-cluster.js'

describe("the operator's topics and users", () => {
  const objects = new Map()
  const unsavedTokens = new Map<string, string>()
  let writes = 0
  let refusesSecrets = false
  let broker: Broker
  let client: Client

  async function store({ kind, metadata: { name } }, { metadata = {}, stringData = {}, status = {} }): Promise<void> {
    if (kind === 'Secret' && refusesSecrets) throw new Error('exceeded quota')
    const before = objects.get(`${kind} ${name}`)
    const data = Object.fromEntries(Object.entries<string>(stringData).map(([key, text]) => [key, btoa(text)]))
    const changed = { metadata: { ...before?.metadata, ...metadata }, status: { ...before?.status, ...status } }
    objects.set(`${kind} ${name}`, { ...before, kind, data, ...changed })
    writes++
  }
  const kubernetes = {
    get: async (kind: string, _: string, name: string) => objects.get(`${kind} ${name}`),
    create: (manifest) => store(manifest, manifest),
    patch: store,
    patchStatus: (target, status) => store(target, { status }),
  }
  const context = { kubernetes, reporter: new Reporter(kubernetes, { info() {}, warn() {} }) }
  const place = () => ({ client, cluster: clusterWith(), credentials: { authority: 'ca' }, unsavedTokens })
  const all = (kind: string) => [...objects.values()].filter((one) => one.kind === `StreamBus${kind}`)
  const round = () => syncContents(context, place(), { topics: all('Topic'), users: all('User') }, () => true)

  /** Returns what its Ready condition says after a round. */
  async function apply(what: string, spec: object, more = {}): Promise<string> {
    const key = `StreamBus${what}`
    const [kind, name] = key.split(' ')
    const before = objects.get(key) ?? { kind, metadata: { name, uid: key, creationTimestamp: '1', generation: 0 } }
    const metadata = { ...before.metadata, generation: before.metadata.generation + 1, ...more }
    objects.set(key, { ...before, metadata, spec: { deletionPolicy: 'Retain', ...spec } })
    await round()
    const [{ reason, message }] = objects.get(key).status.conditions
    return message || reason
  }
  const tokenOf = (name: string) => filesOf(objects.get(`Secret ${name}`))['token']
  const userOf = async (name: string) => (await describeRows(client, 'users', { name }))[0]
  const idsOf = async (name: string) => (await userOf(name)).tokens.map(({ id }) => id)
  const logIn = async (token?: string) => (await connect({ server: broker.url, token })).close()
  const exists = async (name: string) => (await client.admin().listTopics({ names: [name] })).length > 0
  const acl = (name: string) => ({ resource: 'topic', permission: 'allow', operations: ['read'], name })

  before(async () => {
    const small = { port: 0, shards: 1, journalMemoryBytes: 4 << 20, temporary: true, auditTopic: false }
    broker = await startBroker({ ...small, tokenEntries: rootEntry, logLevel: 'silent' })
    client = await connect({ server: broker.url, token: root.token })
  })
  beforeEach(() => objects.clear())
  after(async () => {
    await client.close()
    await broker.close()
  })

  it('adopts a topic, and resets only the settings that it has set', async () => {
    await client.admin().createTopic({ name: 'old', partitions: 2, configs: { 'retention.ms': -1 } })
    expect(await apply('Topic old', { partitions: 1 })).to.contain('Set it to 2')
    expect(await apply('Topic old', { config: { 'retention.m': 1 } })).to.contain('retention.m is unknown')
    expect(await apply('Topic old', { partitions: 3, config: { 'flush.ms': '5s' } })).to.equal('Ready')
    expect((await client.admin().describeTopic('old')).configs['flush.ms']).to.equal('5000')
    await apply('Topic old', {})
    const { configs, partitions } = await client.admin().describeTopic('old')
    expect([partitions.length, configs['retention.ms'], configs['flush.ms']]).to.deep.equal([3, '-1', '1000'])
  })

  it('resets no setting because of a change that was refused', async () => {
    await client.admin().createTopic({ name: 'forever', partitions: 2, configs: { 'retention.ms': -1 } })
    expect(await apply('Topic forever', { partitions: 1, config: { 'retention.ms': '9d' } })).not.to.equal('Ready')
    expect(await apply('Topic forever', { config: { 'retention.ms': '9d', kind: 'streams' } })).not.to.equal('Ready')
    expect(await apply('Topic forever', {})).to.equal('Ready')
    expect((await client.admin().describeTopic('forever')).configs['retention.ms']).to.equal('-1')
  })

  it('applies a setting that would delete records only with an annotation that names it', async () => {
    const retentionOf = async () => (await client.admin().describeTopic('full')).configs['retention.ms']
    await apply('Topic full', { config: { 'retention.ms': '30d' } })
    await client.producer().send({ topic: 'full', value: 'v', timestampMs: Date.now() - 10 * 86_400_000 })
    expect(await apply('Topic full', { config: { 'retention.ms': 30 } }))
      .to.contain('retention.ms=30ms would delete up to 1 record')
      .and.contain('streambus.io/delete-records: "retention.ms=30ms"')
    expect(await apply('Topic full', {})).to.contain('retention.ms=7d would delete')
    const annotations = { 'streambus.io/delete-records': 'retention.ms=3d' }
    expect(await apply('Topic full', { config: { 'retention.ms': '3h' } }, { annotations })).to.contain('not applied')
    expect(await retentionOf()).to.equal(String(30 * 86_400_000))
    expect(await apply('Topic full', { config: { 'retention.ms': '3d' } })).to.equal('Ready')
    expect(await retentionOf()).to.equal(String(3 * 86_400_000))
  })

  it('deletes no topic that another resource manages, or that was recreated meanwhile', async () => {
    const spec = { topicName: 'twice', deletionPolicy: 'Delete' }
    await apply('Topic b', spec)
    expect(await apply('Topic a', spec, { creationTimestamp: '2' })).to.contain('StreamBusTopic b already manages')
    await apply('Topic a', spec, { deletionTimestamp: '3' })
    await client.admin().deleteTopic('twice')
    await client.admin().createTopic({ name: 'twice' })
    await apply('Topic b', spec, { deletionTimestamp: '4' })
    expect(await exists('twice')).to.equal(true)
    expect(objects.get('StreamBusTopic b').metadata.finalizers).to.deep.equal([])
  })

  it('writes nothing in a second round, to Kubernetes or to the broker', async () => {
    const config = {
      'retention.ms': '1d',
      'segment.bytes': 1 << 20,
      'cleanup.policy': ['delete', 'compact'],
      preallocate: false,
    }
    expect(await apply('Topic calm', { config: { ...config, 'min.cleanable.dirty.ratio': '0.10' } })).to.equal('Ready')
    expect(
      await apply('User calm', { roles: ['consume'], topics: ['b', 'a'], acls: [acl('a')], quotas: { share: 0.5 } }),
    ).to.equal('Ready')
    const counts = async () => [writes, (await client.admin().clusterStatus())['metadataVersion']]
    const before = await counts()
    await round()
    expect(await counts()).to.deep.equal(before)
  })

  it("replaces a user's rights, and deletes it with its resource, but leaves other users alone", async () => {
    await sendChanges(client, [{ table: 'users', action: 'edit', name: 'manual', newToken: {} }])
    expect(await apply('User manual', {})).to.contain('created by hand')
    await apply('User shop', { acls: [acl('a')], quotas: { share: 2 } })
    await apply('User shop', { acls: [acl('b')], quotas: { produce: '500KB/s', consume: '1.5Mi' } })
    expect((await describeRows(client, 'acls')).map(({ name }) => name)).to.deep.equal(['b'])
    const values = { producer_byte_rate: 500_000, consumer_byte_rate: 1_572_864 }
    expect(await describeRows(client, 'quotas')).to.deep.equal([{ user: 'shop', values }])
    objects.clear()
    await round()
    expect((await describeRows(client, 'users')).map(({ name }) => name)).to.deep.equal(['manual'])
    expect([await describeRows(client, 'acls'), await describeRows(client, 'quotas')]).to.deep.equal([[], []])
  })

  it('keeps the token before a rotation for a day', async () => {
    await apply('User turn', {})
    const first = tokenOf('turn')
    await apply('User turn', { rotation: 1 })
    await Promise.all([logIn(first), logIn(tokenOf('turn'))])
    const [, second] = await idsOf('turn')
    await (await Users.read(context, place())).sync(all('User')[0], Date.now() + 86_401_000)
    expect(await idsOf('turn')).to.deep.equal([second])
  })

  it('keeps the token of a saved Secret in a new cluster', async () => {
    await apply('User saved', {})
    const [token, secret] = [tokenOf('saved'), objects.get('Secret saved')]
    objects.clear()
    await round()
    delete secret.metadata.ownerReferences
    secret.metadata.annotations['streambus.io/cluster-id'] = 'lost'
    objects.set('Secret saved', secret)
    expect(await apply('User saved', {})).to.equal('Ready')
    await logIn(token)
  })

  it('never brings back a token that an admin has revoked', async () => {
    await apply('User leak', {})
    const leaked = tokenOf('leak')
    await sendChanges(client, [{ table: 'users', action: 'edit', name: 'leak', revokeTokens: await idsOf('leak') }])
    await round()
    expect(tokenOf('leak')).not.to.equal(leaked)
    await logIn(tokenOf('leak'))
  })

  it('disables a user and revokes its token although an ACL is wrong', async () => {
    await apply('User out', {})
    const [id] = await idsOf('out')
    objects.delete('Secret out')
    expect(await apply('User out', { disabled: true, acls: [acl('shop.*')] })).to.contain('is not a wildcard')
    expect((await userOf('out')).disabled).to.equal(true)
    expect(await idsOf('out'))
      .to.have.length(1)
      .and.not.include(id)
  })

  it('locks a user out before it turns to topics', async () => {
    await apply('Topic bulk', {})
    await apply('User urgent', {})
    all('User')[0].spec.disabled = true
    let turns = 1
    await syncContents(context, place(), { topics: all('Topic'), users: all('User') }, () => turns-- > 0)
    expect((await userOf('urgent')).disabled).to.equal(true)
  })

  it("issues one token while its Secret is refused, and leaves another user's Secret alone", async () => {
    refusesSecrets = true
    expect(await apply('User full', {}).finally(() => (refusesSecrets = false))).to.equal('exceeded quota')
    const ids = await idsOf('full')
    await round()
    expect(await idsOf('full')).to.deep.equal(ids)
    await logIn(tokenOf('full'))
    expect(await apply('User thief', { secretName: 'full' })).to.contain('belongs to something else')
  })
})
