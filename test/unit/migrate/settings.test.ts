/**
 * What a migration is told: patterns, a client's properties, and the settings of topics.
 * Runs on: the test process. Touches: a temporary folder.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import type { DescribedSetting } from '#src/tools/migrate/kafka/admin.js'
import { accessOf } from '#src/tools/migrate/kafka/client-config.js'
import { matches } from '#src/tools/migrate/route.js'
import { carriedSettings, tombstoneMsOf } from '#src/tools/migrate/settings.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const noLimit = '9223372036854775807'

describe('the settings of a migration', () => {
  const cases: readonly (readonly [
    keepsOffsets: boolean,
    DescribedSetting['origin'],
    string,
    carried: string,
    note?: string,
  ])[] = [
    [true, 'default', 'retention.ms=604800000', 'retention.ms=604800000'],
    [true, 'broker', 'retention.ms=-1', 'retention.ms=-1'],
    [true, 'default', 'segment.ms=604800000', ''],
    [true, 'topic', 'cleanup.policy=delete,compact', 'cleanup.policy=delete,compact'],
    [true, 'topic', 'cleanup.policy=', 'cleanup.policy=delete retention.ms=-1 retention.bytes=-1'],
    [true, 'topic', 'flush.ms=0', ''],
    [true, 'topic', 'min.insync.replicas=2', ''],
    [true, 'broker', 'min.insync.replicas=3', '', 'a majority'],
    [true, 'broker', 'message.timestamp.type=LogAppendTime', 'message.timestamp.type=LogAppendTime'],
    [true, 'default', 'message.timestamp.type=LogAppendTime', 'message.timestamp.type=LogAppendTime'],
    [true, 'default', 'message.timestamp.after.max.ms=3600000', ''],
    [true, 'default', `message.timestamp.after.max.ms=${noLimit}`, `message.timestamp.after.max.ms=${noLimit}`],
    [true, 'default', `message.timestamp.before.max.ms=${noLimit}`, ''],
    [true, 'default', `message.timestamp.difference.max.ms=${noLimit}`, `message.timestamp.after.max.ms=${noLimit}`],
    [
      true,
      'topic',
      'message.timestamp.difference.max.ms=5',
      'message.timestamp.before.max.ms=5 message.timestamp.after.max.ms=5',
    ],
    [true, 'default', 'delete.retention.ms=-1', 'delete.retention.ms=-1'],
    [true, 'broker', 'segment.ms=-1', '', "doesn't accept"],
    [true, 'broker', 'max.message.bytes=104857600', 'max.message.bytes=16777216', 'up to 16 MiB'],
    [
      false,
      'topic',
      'delete.retention.ms=-1',
      'message.timestamp.type=CreateTime delete.retention.ms=3153600000000',
      '100 years',
    ],
    [true, 'topic', 'remote.storage.enable=true', '', 'own disks'],
    [true, 'topic', 'compression.type=lz4', '', 'no effect'],
    [true, 'broker', 'compression.type=lz4', ''],
    [true, 'topic', 'vendor.tier.enable=true', '', 'no such setting'],
    [true, 'topic', 'constructor=1', '', 'no such setting'],
    [false, 'topic', 'key.index=all', 'message.timestamp.type=CreateTime', 'no such setting'],
    [false, 'topic', 'segment.bytes=65536', 'message.timestamp.type=CreateTime', "doesn't accept"],
    [false, 'topic', 'segment.ms=5', 'message.timestamp.type=CreateTime segment.ms=5'],
  ]
  for (const [keepsOffsets, origin, entry, carried, note] of cases) {
    it(`to ${keepsOffsets ? 'StreamBus' : 'Kafka'}: ${entry} (${origin}) becomes ${carried || 'nothing'}`, () => {
      const [name = '', value = ''] = entry.split('=')
      const { settings, notes } = carriedSettings({ keepsOffsets }, [{ name, value, origin }], {})
      expect(
        Object.entries(settings)
          .map((one) => one.join('='))
          .join(' '),
      ).to.equal(carried)
      expect(notes.map((text) => text.includes(note!))).to.deep.equal(note === undefined ? [] : [true])
    })
  }

  it("leave out what an old Kafka doesn't know and doesn't need", () => {
    const described = [{ name: 'message.timestamp.after.max.ms', value: noLimit, origin: 'topic' as const }]
    const namesFor = (isOldKafka: boolean) =>
      Object.keys(carriedSettings({ keepsOffsets: false, isOldKafka }, described, {}).settings)
    expect([namesFor(true).length, namesFor(false).length]).to.deep.equal([1, 2])
  })

  it('take a delete.retention.ms of -1 for no limit', () => {
    expect(tombstoneMsOf({ 'delete.retention.ms': '-1' })).to.equal(Number.POSITIVE_INFINITY)
  })

  it('are replaced or left out by --config', () => {
    const described = ['retention.ms', 'segment.ms'].map((name) => ({ name, value: '5', origin: 'topic' as const }))
    const { settings } = carriedSettings({ keepsOffsets: true }, described, { 'retention.ms': '1h', 'segment.ms': '' })
    expect(settings).to.deep.equal({ 'retention.ms': '3600000' })
  })

  it("suspend the target's retention and compaction", () => {
    const entries = { 'cleanup.policy': 'compact,delete', 'retention.bytes': '1', migrating: 'true' }
    expect(topicConfigOf(entries)).to.include({ isCompacted: false, retentionMs: -1, retentionBytes: -1 })
  })

  it('match names by patterns in which only * is special', () => {
    const patterns = ['shop.eu', 'shop.*', '*', '*.e*', 's*p*u', 'shop', 'shop_eu', 'shop.e*eu', '*x*', '.*']
    expect(patterns.filter((pattern) => matches(pattern, 'shop.eu'))).to.deep.equal(patterns.slice(0, 5))
  })

  describe("in a client's properties", () => {
    let folder: string
    before(() => (folder = temporaryFolder()))
    const read = (text: string) => {
      writeFileSync(`${folder}/client.properties`, text)
      return accessOf(`${folder}/client.properties`)
    }

    it("are read in Java's form and in librdkafka's", () => {
      const jaas = 'sasl.jaas.config=a.PlainLoginModule required \\\n   username="ann" \\\r\n password="p \\\\"=;";'
      expect(
        read(`# a comment \\\nsecurity.protocol : SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n${jaas}`).sasl,
      ).to.deep.equal({ mechanism: 'PLAIN', username: 'ann', password: 'p "=;' })
      const { sasl, tls } = read(
        'security.protocol=sasl_ssl\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=ann\nsasl.password=a=b',
      )
      expect([sasl, tls !== undefined]).to.deep.equal([
        { mechanism: 'SCRAM-SHA-512', username: 'ann', password: 'a=b' },
        true,
      ])
    })

    it('are refused with what to do', () => {
      writeFileSync(`${folder}/store.jks`, Buffer.from('feedfeed00', 'hex'))
      const mistakes = {
        'sasl.password=secret': 'security.protocol is not set',
        'security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI': 'sasl.mechanism is GSSAPI',
        'security.protocol=SASL_SSL\nsasl.mechanism=PLAIN': 'lacks a user name',
        'security.protocol=SSL\nssl.ca.location=nowhere': 'no such file',
        [`security.protocol=SSL\nssl.truststore.location=${folder}/store.jks`]: 'not in PEM format',
        [`security.protocol=SSL\nssl.keystore.location=${folder}/store.jks`]: 'JKS',
        'security.protocol=SSL\nssl.keystore.key=secret': "can't be used",
      }
      for (const [text, message] of Object.entries(mistakes)) expect(() => read(text), text).to.throw(message)
    })
  })
})
