/**
 * The time behind a `keyBy`, as the partitions before it announce it.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { codedTopic } from '#src/client/flow/graph.js'
import { Input } from '#src/client/flow/input.js'

describe("a flow's input behind a keyBy", () => {
  function announce(input: Input, partition: number, timeMs: number, quietMs?: number): number {
    input.value = { partition, partitions: 2, timeMs, quietMs }
    input.applyAnnouncement()
    return Math.max(input.timeMs, input.quietMs)
  }

  it('waits for all partitions again when old records end the silence of a whole topic', () => {
    const input = new Input({ ...codedTopic('by'), kind: 'rekeyed' })
    expect([announce(input, 0, -1, 9000), announce(input, 1, -1, 9000)]).to.eql([-1, 9000])
    expect([announce(input, 0, -1), announce(input, 0, 500), announce(input, 1, -1, 9100)]).to.eql([-1, -1, 500])
  })

  it("doesn't wait for a quiet partition again while another has records", () => {
    const input = new Input({ ...codedTopic('by'), kind: 'rekeyed' })
    expect([announce(input, 0, 400), announce(input, 1, -1, 9000)]).to.eql([-1, 400])
    expect([announce(input, 0, -1), announce(input, 0, 500)]).to.eql([-1, 500])
  })
})
