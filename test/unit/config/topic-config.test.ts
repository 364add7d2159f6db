/**
 * Configuration entries of topics, as people give them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import {
  plainTopicEntries,
  topicConfigOf,
  topicConfigRows,
  validateTopicConfig,
} from '#core/base/config/topic-config.js'
import { describeKafkaSettings } from '#core/base/config/kafka-topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

function refusal(entries: Record<string, string>): StreamBusError {
  try {
    topicConfigOf(entries)
  } catch (error) {
    if (StreamBusError.is(error)) return error
    throw error
  }
  throw new Error('it was accepted')
}

describe('topic configuration', () => {
  it('has a default for every entry, which is within its own range', () => {
    const defaults = Object.entries(topicConfigRows).map(([name, row]) => [name, String(row.defaultValue)])
    expect(topicConfigOf(Object.fromEntries(defaults))).to.deep.equal(topicConfigOf())
  })

  for (const name of ['constructor', 'toString', '__proto__', 'hasOwnProperty', 'retention', 'Flush', '']) {
    it(`knows no entry "${name}" and tells which there are`, () => {
      const error = refusal(Object.fromEntries([[name, '1']]))
      expect(error.name).to.equal('INVALID_CONFIG')
      expect(error.message).to.contain(`topic configuration ${name} is unknown; known are backup.enable, `)
    })
  }

  const wrong: [string, string, string][] = [
    ['retention.ms', '-2', '-1 to 9007199254740991 ms'],
    ['retention.ms', '1e3', '-1 to 9007199254740991 ms'],
    ['retention.ms', '', '-1 to 9007199254740991 ms'],
    ['segment.bytes', '65535', '65536 to 2147483647 bytes'],
    ['segment.bytes', '2147483648', '65536 to 2147483647 bytes'],
    ['segment.bytes', '1 MiB', '65536 to 2147483647 bytes'],
    ['segment.bytes', '1G', '65536 to 2147483647 bytes; did you mean 1GiB or 1GB?'],
    ['retention.ms', '7days', '-1 to 9007199254740991 ms; did you mean 7d?'],
    ['flush', 'never', 'commit, interval, os'],
    ['flush', 'toString', 'commit, interval, os'],
    ['cleanup.policy', 'shrink', 'delete, compact, "compact,delete", "delete,compact"'],
    ['min.cleanable.dirty.ratio', '1.5', '0 to 1, such as 0.5'],
    ['flush.messages', '9223372036854775808', '1 to 9223372036854775807'],
    ['message.timestamp.type', 'BrokerTime', 'CreateTime, LogAppendTime'],
    ['remote.storage.enable', 'yes', 'false, true'],
  ]
  for (const [name, text, expected] of wrong) {
    it(`refuses "${text}" for ${name} and tells the range`, () => {
      const error = refusal({ [name]: text })
      expect(error.name).to.equal('INVALID_CONFIG')
      expect(error.message).to.equal(`topic configuration ${name} is "${text}"; expected ${expected}`)
    })
  }

  it("describes Kafka's 33 settings, and accepts that description as a configuration", () => {
    const described = describeKafkaSettings({})
    expect(described).to.have.length(33)
    const entries = Object.fromEntries(described.map(({ name, value }) => [name, value]))
    expect(topicConfigOf(entries)).to.deep.equal(topicConfigOf())
  })

  it("uses the nearest value in range for one that only Kafka accepts, and shows Kafka's tools what they set", () => {
    const entries = { 'flush.ms': '9223372036854775807', 'index.interval.bytes': '0', 'retention.bytes': '-5' }
    expect(topicConfigOf(entries)).to.include({ flushMs: 86_400_000, indexIntervalBytes: 512, retentionBytes: -1 })
    const set = describeKafkaSettings(entries).filter(({ isDefault }) => !isDefault)
    expect(set.map(({ value }) => value)).to.deep.equal(Object.values(entries))
  })

  it('applies retention only where cleanup.policy has delete, in any order', () => {
    const of = (policy: string) => topicConfigOf(plainTopicEntries({ 'cleanup.policy': policy, 'retention.ms': '5' }))
    expect(of('compact')).to.include({ isCompacted: true, retentionMs: -1 })
    expect(of('delete, compact')).to.include({ isCompacted: true, retentionMs: 5 })
  })

  it('keeps the order of a list, as Kafka does', () => {
    const plain = plainTopicEntries({ 'cleanup.policy': ' delete , compact,delete', 'retention.ms': '+7' })
    expect(plain).to.deep.equal({ 'cleanup.policy': 'delete,compact', 'retention.ms': '7' })
  })

  it('honours a small max.message.bytes', () => {
    expect(topicConfigOf({ 'max.message.bytes': '100' }).maxMessageBytes).to.equal(100)
  })

  it('stores numbers without leading zeros', () => {
    const zeros = '0'.repeat(60_000)
    const plain = plainTopicEntries({
      'retention.ms': `-${zeros}1`,
      'flush.ms': `${zeros}50`,
      'retention.bytes': zeros,
    })
    expect(plain).to.deep.equal({ 'retention.ms': '-1', 'flush.ms': '50', 'retention.bytes': '0' })
  })

  it('takes sizes and durations with units as the plain numbers that are stored', () => {
    const plain = plainTopicEntries({ 'retention.ms': '7d', 'segment.bytes': '64 MiB', flush: 'os', nothing: '1m' })
    expect(plain).to.deep.equal({
      'retention.ms': '604800000',
      'segment.bytes': '67108864',
      flush: 'os',
      nothing: '1m',
    })
    expect(() => validateTopicConfig(plainTopicEntries({ 'retention.ms': '7x' }))).to.throw(/retention.ms is "7x"/)
  })
})
