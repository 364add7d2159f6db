/**
 * Groups lie where Kafka's tools look for them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'

describe('the partition of a group', () => {
  // Java: Math.abs(name.hashCode()) % 50, with the smallest integer as 0.
  const known = { '': 0, a: 47, shop: 12, polygenelubricants: 0, Größe: 35 }
  for (const [name, partition] of Object.entries(known)) {
    it(`is that of Java's hash code: "${name}"`, () => {
      expect(groupPartitionOf(name, 50)).to.equal(partition)
    })
  }
})
