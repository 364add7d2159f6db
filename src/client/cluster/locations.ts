/**
 * Caches the replica set or broker of each partition that the client writes to. Nothing waits for a lookup: until it
 * completes, the home broker forwards.
 * Runs on: main thread of clients, browsers. Touches: the home.
 */
import {
  Api,
  type LocateTopicResponse,
  type PartitionLocation,
  readLocateTopicResponse,
  writeLocateTopicRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { Slot } from '../batch-sender.js'
import type { Call, Connection } from '../connection.js'

interface LocatedTopic {
  answer: LocateTopicResponse | undefined
  mayAskAtMs: number
  usedAtMs: number
}

const askPauseMs = 500
const unusedTopicMs = 600_000

export class Locations {
  private readonly home: Connection
  private readonly topics = new Map<string, LocatedTopic>()

  constructor(home: Connection) {
    this.home = home
  }

  /** Returns the cached location, and refreshes it if it is older than `placementVersion`. */
  of(slot: Slot, placementVersion: number, nowMs: number): PartitionLocation | undefined {
    const topic = this.topics.get(slot.topic) ?? this.add(slot.topic)
    topic.usedAtMs = nowMs
    const found = topic.answer?.partitions[slot.partition]
    // The topic may have been recreated.
    const location = found?.partitionId === slot.partitionId ? found : undefined
    const isCurrent = location !== undefined && topic.answer!.placementVersion >= placementVersion
    if (!isCurrent && nowMs >= topic.mayAskAtMs) void this.ask(slot.topic, topic)
    return location
  }

  private add(name: string): LocatedTopic {
    const topic = { answer: undefined, mayAskAtMs: 0, usedAtMs: 0 }
    this.topics.set(name, topic)
    return topic
  }

  /** Never rejects, because the responses to the topic's batches report any problem with it. */
  private async ask(name: string, topic: LocatedTopic): Promise<void> {
    const call: Call<LocateTopicResponse> = {
      api: Api.LocateTopic,
      write: (writer) => writeLocateTopicRequest(writer, { name }),
      read: readLocateTopicResponse,
      isRepeatable: true,
    }
    topic.mayAskAtMs = Number.POSITIVE_INFINITY
    topic.answer = await this.home.request(call).catch(() => topic.answer)
    topic.mayAskAtMs = Date.now() + askPauseMs
  }

  expire(nowMs: number): void {
    for (const [name, { usedAtMs }] of this.topics) if (nowMs - usedAtMs > unusedTopicMs) this.topics.delete(name)
  }
}
