/**
 * The records of groups are Kafka's, byte for byte, and readers of damaged ones don't guess.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { decodeRecord, encodeRecord, type GroupRecord } from '#core/coordinators/group/group-records.js'
import { seedOfRun, withSeed } from '../../../bench/support/random.js'
import { readText } from '../../tidy/source-tree.js'

interface Vector {
  readonly name: string
  readonly key: string
  readonly value: string
}

const { records } = JSON.parse(readText('test/vectors/kafka-group-records.json')) as { readonly records: Vector[] }
const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'))
const hexOf = (bytes: Uint8Array | null): string => Buffer.from(bytes!).toString('hex')
const decoded = (name: string): GroupRecord => {
  const { key, value } = records.find((vector) => vector.name === name)!
  return decodeRecord(bytesOf(key), bytesOf(value))
}

describe('records of groups', () => {
  it('are those that Kafka writes', () => {
    expect(records.length).to.equal(10)
    for (const { name, key, value } of records) {
      if (/^OffsetCommit [0-3]$/.test(name)) continue
      const encoded = encodeRecord(decoded(name))
      expect([hexOf(encoded.key), hexOf(encoded.value)], name).to.deep.equal([key, value])
    }
  })

  it('are read in all versions that Kafka wrote', () => {
    const common = {
      offset: 1005,
      metadata: 'käse',
      commitTimestamp: 1_700_000_000_000,
      expireTimestamp: -1,
      keptUntil: -1,
    }
    const topicId = '00112233445566778899aabbccddeeff'
    for (const version of [0, 1, 2, 3, 4]) {
      const record = decoded(`OffsetCommit ${version}`)
      expect(record.key).to.deep.equal({ group: 'shop', topic: 'orders', partition: 7 })
      const leaderEpoch = version < 3 ? -1 : 3
      expect(record.value).to.deep.equal({ ...common, leaderEpoch, topicId: version < 4 ? '0'.repeat(32) : topicId })
    }
    const { value } = decoded('ConsumerGroupCurrentMemberAssignment')
    expect(value).to.deep.include({ memberEpoch: 8, previousMemberEpoch: 7, state: 1 })
    expect(value).to.have.deep.nested.property('assignedPartitions[0].assignmentEpochs', [5, 8])
    expect(value).to.have.deep.nested.property('partitionsPendingRevocation[0].assignmentEpochs', null)
  })

  it('of a later release are refused', () => {
    const key = bytesOf('0001000473686f7000066f726465727300000007')
    expect(() => decodeRecord(key, bytesOf('0005'))).to.throw(/type 1 in version 5/)
    expect(() => decodeRecord(bytesOf('0063'), null)).to.throw(/type 99/)
  })

  it('that are damaged are refused with an error of the table, or read as something else', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/group/group-records', (random) => {
      for (let round = 0; round < 5000; round++) {
        const vector = random.pick(records)
        const parts = [bytesOf(vector.key), bytesOf(vector.value)] as const
        const damaged = random.pick(parts)
        damaged[random.below(damaged.length)] = random.below(256)
        try {
          decodeRecord(...parts)
        } catch (error) {
          expect(StreamBusError.is(error), String(error)).to.equal(true)
        }
      }
    })
  })
})
