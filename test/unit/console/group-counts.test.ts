/**
 * Counting the groups of each topic takes a bounded number of requests, and shows when it is incomplete.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { countGroups, groupCountText } from '../../../console/topics/group-counts.js'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { Api, readListGroupsRequest } from '#core/wire/protocol/codecs.generated.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client } from '#src/client/exports.js'

/** Returns the cells of a topic that all groups read, and of one that none reads. */
async function cellsWith(groupCount: number, partitionCount: number, errors: Error[] = []): Promise<string[]> {
  const request = async ({ api, write }: { api: number; write(writer: ByteWriter): void }) => {
    if (api === Api.PartialGroupLag) {
      if (errors.length > 0) throw errors.pop()!
      return { partitions: Array(partitionCount).fill({ topic: 'read' }) }
    }
    const writer = new ByteWriter()
    write(writer)
    const { limit } = readListGroupsRequest(new ByteReader(writer.copy()))
    return { groups: Array(Math.min(limit, groupCount)).fill({ group: 'g' }), next: groupCount > limit ? 'g' : '' }
  }
  const counts = await countGroups({ connection: { request } } as unknown as Client, new AbortController().signal)
  return ['read', 'unread'].map((topic) => groupCountText(counts, topic))
}

describe('counting the groups of topics', () => {
  it('counts each group once, and skips one that was deleted meanwhile', async () => {
    expect(await cellsWith(7, 3, [new StreamBusError('GROUP_ID_NOT_FOUND', 'deleted')])).to.deep.equal(['6', '–'])
  })

  it('stops at 200 groups or 10,000 partitions, and shows that there may be more', async () => {
    expect(await cellsWith(10_000, 1)).to.deep.equal(['200+', '?'])
    expect(await cellsWith(100, 500)).to.deep.equal(['20+', '?'])
  })
})
