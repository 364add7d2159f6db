/**
 * One stream's access to its shard and to the key index. It checks no rights.
 * Runs on: main. Touches: the stream proxy, the key index.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { forEachBatch } from '#core/storage/log/record-batch.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { StreamCommand, StreamOutcome } from '#core/coordinators/streams/stream-commands.js'
import { streamPartitionOf, streamProxyOf } from './stream-proxy.js'
import { readStreamBatch, type StreamBatch } from '#core/coordinators/streams/stream-record.js'
import type { StreamState } from '#core/coordinators/streams/stream-state.js'
import type { FrontEndServices } from '../front-end-services.js'
import { shownState } from './stream-offset.js'
import type { StreamCaller } from './stream-types.js'

export interface BatchPage {
  /** Empty only if the stream has no more. */
  readonly batches: readonly StreamBatch[]
  readonly sizeBytes: number
}

export class StoredStream {
  readonly caller: StreamCaller
  readonly path: string
  private readonly services: FrontEndServices
  private readonly topic: TopicImage

  constructor(services: FrontEndServices, caller: StreamCaller, topic: TopicImage, path: string) {
    this.services = services
    this.caller = caller
    this.topic = topic
    this.path = path
  }

  get partitionId(): number {
    return streamPartitionOf(this.topic, this.path).partitionId
  }

  /** Another stream of the same topic. */
  sibling(path: string): StoredStream {
    return new StoredStream(this.services, this.caller, this.topic, path)
  }

  ask(command: StreamCommand): Promise<StreamOutcome> {
    const { services, topic } = this
    const isTopicGone = services.context.cluster.image().topicByName(topic.name)?.topicId !== topic.topicId
    if (isTopicGone) return Promise.resolve({ kind: 'missing' })
    const outcome = streamProxyOf(services).ask(this.caller, topic, this.path, command)
    if (topic.archive?.losses === undefined) return outcome
    return outcome.then((one) => ('state' in one ? { ...one, state: this.shown(one.state) } : one))
  }

  /** Converts a state from the log. */
  shown(state: StreamState): StreamState {
    return shownState(state, this.topic)
  }

  /** The batches that have a record at or after `offset`, up to the one that wrote `state`. */
  async page(state: StreamState, offset: number, most: { limit: number } | { maxBytes: number }): Promise<BatchPage> {
    const belowOffset = state.lastOffset + 1
    const batches: StreamBatch[] = []
    for (let fromOffset = offset; fromOffset >= 0 && fromOffset < belowOffset;) {
      const range = { fromOffset, belowOffset, coverOffset: belowOffset, ...most }
      const found = await this.services.keys.of(this.caller).batches(this.partitionId, encodeUtf8(this.path), range)
      forEachBatch(found.batches, 0, found.batches.length, (batch) => batches.push(readStreamBatch(batch)))
      if (batches.length > 0) return { batches, sizeBytes: found.batches.length }
      fromOffset = found.nextOffset
    }
    return { batches, sizeBytes: 0 }
  }
}
