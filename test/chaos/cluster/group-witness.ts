/**
 * A consumer group that reads along. It must skip nothing, and no broker may report an older committed offset than
 * one that was reported before.
 * Runs on: the process of a chaos run. Touches: the group.
 */
import { setTimeout as delay } from 'node:timers/promises'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Testbed } from '#src/tools/chaos/testbed.js'
import type { Call } from '#src/client/connection.js'
import type { Consumer } from '#src/client/index.js'

const group = 'witness'

export class GroupWitness {
  private readonly committed: number[]
  private readonly members: Consumer[]
  private readonly fail: (reason: string) => void
  private isRunning = true

  constructor({ client, brokerConnections }: Testbed, topic: codecs.TopicInfo, fail: (reason: string) => void) {
    this.fail = fail
    this.committed = topic.partitions.map(() => 0)
    const reached = topic.partitions.map(() => 0)
    this.members = [0, 1].map(() => client.consumer({ topic: topic.name, group, from: 'earliest' }))
    for (const member of this.members) this.consume(member, reached).catch((error) => fail(`a member ended: ${error}`))
    for (const brokerConnection of brokerConnections) void this.watch(brokerConnection, topic)
  }

  get committedRecords(): number {
    return this.committed.reduce((sum, offset) => sum + offset, 0)
  }

  async stop(): Promise<void> {
    this.isRunning = false
    await Promise.all(this.members.map((member) => member.close()))
  }

  private async consume(member: Consumer, reached: number[]): Promise<void> {
    for await (const { partition, offset } of member.records()) {
      const next = reached[partition]!
      if (offset > next) this.fail(`the group skipped offsets ${next} to ${offset - 1} of partition ${partition}`)
      reached[partition] = Math.max(next, offset + 1)
    }
  }

  private async watch(
    { client, brokerId }: Testbed['brokerConnections'][number],
    { topicId }: codecs.TopicInfo,
  ): Promise<void> {
    const call: Call<codecs.FetchOffsetsResponse> = {
      api: codecs.Api.FetchOffsets,
      write: (writer) => codecs.writeFetchOffsetsRequest(writer, { group, topicIds: [topicId] }),
      read: codecs.readFetchOffsetsResponse,
      isRepeatable: true,
    }
    for (; this.isRunning; await delay(150)) {
      const before = [...this.committed]
      const answer = await client.connection.request(call, { signal: AbortSignal.timeout(500) }).catch(() => undefined)
      if (answer === undefined) continue
      for (const [partition, least] of before.entries()) {
        const offset = answer.offsets.find((entry) => entry.partition === partition)?.offset ?? 0
        if (offset < least) {
          this.fail(
            `broker ${brokerId}: the committed offset of partition ${partition} fell from ${least} to ${offset}`,
          )
        }
        this.committed[partition] = Math.max(this.committed[partition]!, offset)
      }
    }
  }
}
