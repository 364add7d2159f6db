/**
 * Backups in buckets as companies set them up: versioned, locked, with a policy, and slow at times.
 * Runs on: the test process with brokers in it. Touches: a temporary folder, a fake S3 and a SeaweedFS on loopback.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, numbered } from '../support/archive-fixture.js'
import { FakeS3, useKeys } from '../support/fake-s3.js'
import { Seaweed } from '../support/seaweed.js'
import { until } from '../support/until.js'
import { filled, range, type, typeUntil, valuesOf } from './remedies/operator.js'

const secret = 'please erase me'

/** Leaves the topic orders, and returns what the command says about a deleted one. */
async function erase(broker: ArchivedBroker): Promise<string> {
  await filled(broker, 'orders', 10)
  await broker.admin.createTopic({ name: 'people' })
  await broker.write('people', 0, 1, 0, () => ({ key: secret }))
  await broker.admin.deleteTopic('people')
  return (await type(broker, 'backup forget --before 0s --yes')).text
}

describe('backups in a bucket', () => {
  let stage: ArchiveStage
  let fake: FakeS3
  let resetKeys: () => void
  const hasSecret = () =>
    [...fake.objects.values(), ...(fake.versions ?? []).map(({ body }) => body)].some((body) => body?.includes(secret))

  beforeEach(async () => {
    stage = new ArchiveStage()
    fake = await FakeS3.start()
    resetKeys = useKeys(fake.environment)
  })
  afterEach(async () => {
    await stage.close()
    await fake.close()
    resetKeys()
  })

  it('erase old versions, but not those of an object that someone else has deleted', async () => {
    Object.assign(fake, { versions: [], pageSize: 3 })
    const one = await stage.start('one', { archiveUrl: fake.url() })
    expect(await erase(one)).not.to.include('version')
    expect(hasSecret()).to.equal(false)
    await one.write('orders', 10, 1, 0, () => ({ key: 'needed' }))
    await one.point()
    await type(one, 'backup forget --before 0s --yes')
    const [key] = [...fake.objects].find(([, body]) => body.includes('needed'))!
    fake.objects.delete(key)
    fake.versions.unshift({ key, id: '1000000' })
    await type(one, 'backup forget --before 0s --yes')
    expect(fake.versions.filter((version) => version.key === key)).to.have.length(2)
  })

  it('say that old versions are left without the right to delete them, and erase them once it is granted', async () => {
    Object.assign(fake, { versions: [], mayDeleteVersions: false })
    const one = await stage.start('one', { archiveUrl: fake.url() })
    expect(await erase(one)).to.match(
      /still holds old versions .* grant them s3:DeleteObjectVersion\. If the bucket has a lock.* A lifecycle rule/,
    )
    await typeUntil(one, 'backup status', 'still holds old versions')
    fake.mayDeleteVersions = true
    await type(one, 'backup forget --before 0s --yes')
    expect(hasSecret()).to.equal(false)
  })

  it('go on under a retention lock, through a switch and a takeover, and say what the lock keeps', async () => {
    fake.isLocked = () => true
    const urlsOf = (own: string, other: string) => ({ archiveUrl: fake.url(own), peerArchiveUrl: fake.url(other) })
    const [eu, us] = await Promise.all([stage.start('eu', urlsOf('eu', 'us')), stage.start('us', urlsOf('us', 'eu'))])
    expect(await erase(eu))
      .to.match(/still holds objects .* retention lock protects it/)
      .and.not.include('grant')
      .and.not.include('If the bucket has a lock')
    await type(us, 'region follow')
    await typeUntil(eu, 'region switch', 'the other region is the primary now')
    await us.write('orders', 10, 5)
    await type(us, 'backup now')
    expect(us.status().problems).to.deep.equal([])
    const next = await stage.start('next', urlsOf('us', 'eu'))
    expect((await type(next, 'restore --all --take-over --yes', 1)).text).to.include('still writes to the archive')
    await us.close()
    await type(next, 'restore --all --take-over --yes')
    expect(await valuesOf(next, 'orders')).to.deep.equal(range(15))
    await type(next, 'backup now')
  })

  it('keep every point findable in a bucket that allows deletions, but no replacement', async () => {
    fake.isLocked = (key) => fake.requests.at(-1)!.method === 'PUT' || key.endsWith('/head')
    const one = await stage.start('one', { archiveUrl: fake.url() })
    await erase(one)
    expect(hasSecret()).to.equal(false)
    await one.close()
    const other = await stage.start('other')
    await other.point()
    await other.restore({ from: fake.url() })
    expect(await other.read('orders')).to.deep.equal(numbered(0, 10))
  })

  it("send the encryption headers that a bucket's policy demands, and name the parameter", async () => {
    const keyId = 'arn:aws:kms:us-east-1:111122223333:key/1234abcd-12ab-34cd-56ef-1234567890ab'
    fake.demandedHeaders = {
      'x-amz-server-side-encryption': 'aws:kms',
      'x-amz-server-side-encryption-aws-kms-key-id': keyId,
    }
    let one = await stage.start('one', { archiveUrl: fake.url() })
    await one.problem(/demands encryption, add sse=AES256 or sse=aws:kms to archiveUrl/)
    await one.close()
    one = await stage.start('one', { archiveUrl: `${fake.url()}&sse=aws:kms&sseKmsId=${keyId}` })
    await filled(one, 'orders', 3)
    await one.point()
    expect((await type(one, 'backup verify --restore')).text).to.include(
      'the 3 records that the cluster still has are the same',
    )
  })

  it('repeat a stalled request, and never call a failure of the store damage', async () => {
    const one = await stage.start('one', { archiveUrl: fake.url(), archiveIntervalMs: 600_000 })
    await one.admin.createTopic({ name: 'people' })
    await one.write('people', 0, 1, 0, () => ({ key: secret }))
    await one.point()
    const only = ({ method, key }) => method === 'GET' && fake.objects.get(key)?.includes(secret) === true
    fake.setFault('slow', { only, times: 1 })
    expect((await type(one, 'backup verify')).text).to.include('is intact: 1 record')
    fake.setFault('throttling', { only })
    expect((await type(one, 'backup verify', 1)).text)
      .to.include('could not be verified')
      .and.not.include('damaged')
  })

  it('stay whole while the tails of many partitions wait for their chunks', async () => {
    const one = await stage.start('one', { archiveUrl: fake.url(), archiveIntervalMs: 600_000 })
    const configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' }
    await one.admin.createTopic({ name: 'busy', partitions: 300, configs })
    const write = (first: number) =>
      one.write('busy', first, 300, 0, (number) => ({ key: String(number), partition: number % 300 }))
    await write(0)
    await one.point()
    await write(300)
    // Each chunk takes longer than a round has to spare.
    fake.setFault('slow', { only: ({ method, key }) => method === 'PUT' && key.includes('objects/') })
    const release = setInterval(() => fake.release(), 1100)
    const { isWhole } = await one.manage('now').finally(() => clearInterval(release))
    fake.clearFault()
    expect(isWhole).to.equal(true)
    await until(async () => (await one.point()) && (await one.restore({ topics: ['busy'], as: 'copy' })))
    expect(await valuesOf(one, 'copy')).to.deep.equal(range(600))
  })
})

describe('backups in a versioned bucket of SeaweedFS', () => {
  const stage = new ArchiveStage()
  let seaweed: Seaweed
  let resetKeys: () => void

  /** Whether any version of any object has the secret. */
  async function hasSecret(bucket: string): Promise<boolean> {
    const { text } = await seaweed.send('GET', `/${bucket}?versions=`)
    for (const [, item] of text.matchAll(/<Version>(.*?)<\/Version>/gs)) {
      const [key, id] = ['Key', 'VersionId'].map((name) => new RegExp(`<${name}>(.*?)<`).exec(item)![1])
      if ((await seaweed.send('GET', `/${bucket}/${key}?versionId=${id}`)).text.includes(secret)) return true
    }
    return false
  }

  async function create(bucket: string, setting: string, xml: string, headers = {}) {
    expect((await seaweed.send('PUT', `/${bucket}`, '', headers)).status).to.equal(200)
    expect(
      (await seaweed.send('PUT', `/${bucket}?${setting}=`, xml, { 'Content-Type': 'application/xml' })).status,
    ).to.equal(200)
    return stage.start(bucket, { archiveUrl: seaweed.url('prod', bucket) })
  }

  before(async () => {
    seaweed = await Seaweed.start()
    resetKeys = useKeys(seaweed.environment)
  })
  after(async () => {
    await stage.close()
    await seaweed?.close()
    resetKeys?.()
  })

  it('are erased with their versions', async () => {
    const one = await create(
      'versioned',
      'versioning',
      '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>',
    )
    await one.point()
    expect(await erase(one)).not.to.include('version')
    expect(await hasSecret('versioned')).to.equal(false)
    expect((await type(one, 'backup verify')).text).to.include('is intact: 10 records')
  })

  it('go on under Object Lock, which keeps the versions', async () => {
    const rule = '<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>'
    const enabled = '<ObjectLockEnabled>Enabled</ObjectLockEnabled>'
    const xml = `<ObjectLockConfiguration>${enabled}${rule}</ObjectLockConfiguration>`
    const one = await create('locked', 'object-lock', xml, { 'x-amz-bucket-object-lock-enabled': 'true' })
    await one.point()
    expect(await erase(one)).to.include('The store still holds old versions')
    expect(await hasSecret('locked')).to.equal(true)
    expect((await type(one, 'backup verify')).text).to.include('is intact: 10 records')
  })
})
