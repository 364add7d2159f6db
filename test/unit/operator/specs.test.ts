/**
 * What the operator makes of a cluster's spec: settings, pods and certificates.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { certificateFault, currentAuthority, currentCertificate } from '#src/operator/cluster/certificates.js'
import { checkBackupNeeds } from '#src/operator/cluster/backup-needs.js'
import { hashAnnotation, manifestsOf } from '#src/operator/cluster/manifests.js'
import { podTemplateOf } from '#src/operator/cluster/pod-template.js'
import { podSettingsOf, specFault } from '#src/operator/cluster/settings.js'
import { sizeFault } from '#src/operator/cluster/single-broker.js'
import { clusterWith } from './model-cluster.js'

describe("a cluster's spec", () => {
  const templateOf = (spec: object) => JSON.parse(JSON.stringify(podTemplateOf(clusterWith(spec), { image: 'image' })))
  const hashOf = (spec: object) =>
    manifestsOf(clusterWith(spec), { image: 'image' }, undefined).at(-1)!.metadata.annotations![hashAnnotation]

  it("is checked by the broker's rules, and may not set what the operator sets", () => {
    const faultOf = (config: Record<string, unknown>) => specFault(clusterWith({ config }))
    expect(faultOf({ maxFetchBytes: '4MiB', console: false, allowedOrigins: ['https://a.org'] })).to.equal(undefined)
    expect(faultOf({ shards: 99 })).to.match(/^spec.config: shards is 99.*64/)
    expect(faultOf({ constructor: 1 })).to.contain('constructor')
    expect(faultOf({ archiveUrl: '/mnt' })).to.contain('use spec.backup')
    expect(specFault(clusterWith({ backup: { url: 's3://key:hush@bucket' } })))
      .to.match(/^spec.backup/)
      .and.not.contain('hush')
  })

  it('runs one broker without peers, and never turns it into several or the other way round', () => {
    expect(podSettingsOf(clusterWith({ brokers: 1 }))).not.to.have.any.keys('clusterPeers', 'clusterSecretFile')
    expect(specFault(clusterWith({ brokers: 1 }))).to.equal(undefined)
    const faultOf = (brokers: number, before?: number, claims = [{ id: 0 }]) => {
      const set: any = before && { spec: { template: templateOf({ brokers: before }) } }
      return sizeFault(clusterWith({ brokers }).spec, set, claims)
    }
    expect([faultOf(1), faultOf(1, 1), faultOf(3), faultOf(5, 3)]).to.deep.equal(Array(4).fill(undefined))
    expect(faultOf(3, 1)).to.include('founded with one broker')
    expect(faultOf(1, 3)).to.include('founded with several')
    expect(faultOf(1, undefined, [{ id: 2 }])).to.include('founded with several')
    expect(faultOf(2)).to.include('use 1, or 3 or more')
  })

  it("runs the pods under the backup's service account, and rolls them when its role changes", async () => {
    const backup = { url: 's3://bucket', serviceAccountName: 'backups' }
    expect(templateOf({ backup }).spec).to.include({
      serviceAccountName: 'backups',
      automountServiceAccountToken: false,
    })
    const needsWith = (annotations?: object) =>
      checkBackupNeeds(
        { get: async () => annotations && { metadata: { annotations } } } as any,
        clusterWith({ backup }),
      )
    const role = (arn: string) => ({ 'eks.amazonaws.com/role-arn': arn })
    expect((await needsWith()).fault).to.include('no such service account')
    expect(await needsWith({ ...role('a'), note: 'other' })).to.deep.equal(await needsWith(role('a')))
    expect(await needsWith(role('b'))).not.to.deep.equal(await needsWith(role('a')))
  })

  it('gives a broker one shard less than its cores', () => {
    const shardsFor = (cpu: string) => podSettingsOf(clusterWith({ resources: { requests: { cpu } } }))['shards']
    expect(['100m', '2', '3500m', '64'].map(shardsFor)).to.deep.equal(['1', '1', '2', '8'])
  })

  it('restarts pods only for what reaches them', () => {
    expect(hashOf({ brokers: 5, config: { logLevel: 'warn' }, tls: { secretName: 'own' } })).to.equal(hashOf({}))
    expect(hashOf({ config: { shards: 2 } })).not.to.equal(hashOf({}))
  })

  it('has the same hash in every release, so that a newer operator restarts no broker', () => {
    expect(hashOf({})).to.equal('f8f4e33edf254bb5')
  })

  it("keeps the user's text from being expanded", () => {
    const [{ env }] = templateOf({ config: { tracingLink: 'http://a/$(POD_IP)' } }).spec.containers
    expect(env).to.deep.include({ name: 'STREAMBUS_TRACING_LINK', value: 'http://a/$$(POD_IP)' })
  })

  it('merges podTemplate by name, and keeps the labels that select the pods', () => {
    const env = [{ name: 'STREAMBUS_RACK', value: 'here' }]
    const containers = [{ name: 'sidecar' }, { name: 'broker', env }]
    const labels = { team: 'shop', 'streambus.io/cluster': 'other' }
    const { metadata, spec } = templateOf({ podTemplate: { metadata: { labels }, spec: { containers } } })
    expect(metadata.labels).to.include({ team: 'shop', 'streambus.io/cluster': 'bus' })
    expect(spec.containers).to.have.length(2)
    expect(spec.containers[0].env).to.deep.include.members([...env, { name: 'STREAMBUS_SHARDS', value: '1' }])
  })
})

describe("a cluster's certificates", () => {
  const names = ['bus.shop.svc', '*.bus-brokers.shop.svc', '10.0.0.1']
  const day = (count: number) => Date.UTC(2030, 0, 1 + count)

  it('are renewed halfway, or for a new name', async () => {
    const authority = await currentAuthority({}, day(0))
    const first = await currentCertificate({}, authority, names, day(0))
    expect(await currentCertificate(first, authority, names, day(44))).to.deep.equal(first)
    const renewed = await currentCertificate(first, authority, names, day(45))
    expect(certificateFault(renewed, names, day(130))).to.equal(undefined)
    expect(certificateFault(await currentCertificate(first, authority, ['::1'], day(1)), ['::1'], day(1))).to.equal(
      undefined,
    )
  })

  it('still satisfy clients that trust the authority from before its renewal', async () => {
    const old = await currentAuthority({}, day(0))
    const files = await currentCertificate({}, await currentAuthority(old, day(1900)), names, day(1900))
    expect(files['ca.crt']).not.to.equal(old['ca.crt'])
    expect(certificateFault({ ...files, 'ca.crt': old['ca.crt'] }, names, day(1900))).to.equal(undefined)
  })

  it('are read as people save them, or refused with the cause', async () => {
    const files = await currentCertificate({}, await currentAuthority({}, day(0)), names, day(0))
    const other = await currentAuthority({}, day(0))
    const faultOf = (changes: object, days = 0) => certificateFault({ ...files, ...changes }, names, day(days))
    for (const [name, pem] of Object.entries(files)) {
      expect(faultOf({ [name]: `\ufeff${pem.replaceAll('\n', '\r\n')}` })).to.equal(undefined)
      expect(faultOf({ [name]: Buffer.from(pem, 'utf16le').toString() })).to.equal(
        `${name} must be PEM, saved as UTF-8`,
      )
      expect(faultOf({ [name]: '' })).to.equal(`${name} is missing`)
    }
    expect(faultOf({ 'tls.key': other['ca.key'] })).to.contain("doesn't belong")
    for (const pem of [other['ca.crt'], files['tls.crt']]) expect(faultOf({ 'ca.crt': pem })).to.contain('to a root')
    for (const days of [-2, 91]) expect(faultOf({}, days)).to.contain('is valid only from')
  })
})
