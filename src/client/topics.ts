/**
 * Caches topic metadata for a few seconds, and polls the topics in use because partitions may be added.
 * Runs on: main thread of clients, browsers. Touches: its map, the connection.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  type MetadataRequest,
  type MetadataResponse,
  readListOffsetsResponse,
  readMetadataResponse,
  type TopicInfo,
  writeListOffsetsRequest,
  writeMetadataRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { Call, CallOptions, Connection } from './connection.js'
import { orAborted } from './waiter.js'
import { checkStartPoint, startOffsets } from './start-point.js'

export function metadataCall(request: MetadataRequest): Call<MetadataResponse> {
  return {
    api: Api.Metadata,
    write: (writer) => writeMetadataRequest(writer, request),
    read: readMetadataResponse,
    isRepeatable: true,
  }
}

export function listOffsetsCall(request: ListOffsetsRequest): Call<ListOffsetsResponse> {
  return {
    api: Api.ListOffsets,
    write: (writer) => writeListOffsetsRequest(writer, request),
    read: readListOffsetsResponse,
    isRepeatable: true,
  }
}

/** A producer or consumer that picks up partitions added to its topics. */
export interface TopicWatcher {
  topicNames(): Iterable<string>
  /** May be called for a topic that the watcher doesn't use. */
  readonly topicFound: (info: TopicInfo) => void
}

/** The pause between two rounds of polling for the watchers. */
const watchIntervalMs = 10_000
/** They share a frame, so the broker wakes once for them. Thousands at once would hold it up. */
const watchedAtOnce = 50
const maxAgeMs = 5000

export class Topics {
  readonly watchers = new Set<TopicWatcher>()
  /** Exposed for lazily loaded modules, because an import would give them a second copy of this code. */
  readonly startPoints = { check: checkStartPoint, offsets: startOffsets }
  private readonly connection: Connection
  private readonly known = new Map<string, { readonly info: TopicInfo; readonly expiresAtMs: number }>()
  private readonly asked = new Map<string, Promise<TopicInfo>>()
  private watchAtMs = Date.now() + watchIntervalMs

  constructor(connection: Connection) {
    this.connection = connection
  }

  /** Throws UNKNOWN_TOPIC_OR_PARTITION. */
  get(name: string, { signal }: CallOptions = {}): Promise<TopicInfo> {
    const topic = this.known.get(name)
    if (topic !== undefined && Date.now() < topic.expiresAtMs) return Promise.resolve(topic.info)
    // All callers share one request, so a signal cancels only its own caller's wait.
    const answer = this.asked.get(name) ?? this.ask(name)
    return signal === undefined ? answer : orAborted(answer, signal)
  }

  /**
   * Like `get`, but asks the broker again if the topic lacks the partition, because it may have been recreated since.
   */
  async getWith(name: string, partition: number, options: CallOptions = {}): Promise<TopicInfo> {
    const info = await this.get(name, options)
    return partition < info.partitions.length ? info : this.refresh(name, options)
  }

  /** Calls `ask` with the topic, and once more if the topic turns out to have been deleted and recreated. */
  async use<Result>(name: string, options: CallOptions, ask: (info: TopicInfo) => Promise<Result>): Promise<Result> {
    const info = await this.get(name, options)
    try {
      return await ask(info)
    } catch (error) {
      if (!StreamBusError.is(error) || error.name !== 'UNKNOWN_TOPIC_ID') throw error
      return await ask(await this.refresh(name, options))
    }
  }

  /** Asks the broker again. */
  refresh(name: string, options?: CallOptions): Promise<TopicInfo> {
    this.forget(name)
    return this.get(name, options)
  }

  tick(nowMs: number): void {
    if (nowMs >= this.watchAtMs) void this.askForWatchers()
  }

  /** Errors are left for reads and writes to report. */
  private async askForWatchers(): Promise<void> {
    this.watchAtMs = Number.POSITIVE_INFINITY
    const asked: Promise<void>[] = []
    for (const watcher of this.watchers) {
      for (const name of watcher.topicNames()) {
        if (asked.push(this.get(name).then(watcher.topicFound, () => {})) === watchedAtOnce)
          await Promise.all(asked.splice(0))
      }
    }
    await Promise.all(asked)
    this.watchAtMs = Date.now() + watchIntervalMs
  }

  forgetAll(): void {
    this.known.clear()
    this.asked.clear()
  }

  forget(name: string): void {
    this.known.delete(name)
  }

  private ask(name: string): Promise<TopicInfo> {
    const answer = this.lookUp(name).finally(() => {
      if (this.asked.get(name) === answer) this.asked.delete(name)
    })
    this.asked.set(name, answer)
    return answer
  }

  private async lookUp(name: string): Promise<TopicInfo> {
    const { topics } = await this.connection.request(metadataCall({ all: false, names: [name] }))
    const topic = topics.find((found) => found.name === name)
    if (topic === undefined) throw unknownTopic(name)
    this.known.set(name, { info: topic, expiresAtMs: Date.now() + maxAgeMs })
    return topic
  }
}

export function unknownTopic(name: string): StreamBusError {
  return new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic "${name}"`, {
    remedy: 'Check the name, or create the topic with admin().createTopic().',
  })
}

export function unknownPartition(topic: TopicInfo, partition: number): StreamBusError {
  const count = topic.partitions.length
  const message = `topic "${topic.name}" has no partition ${partition}`
  const remedy = count === 1 ? 'Its only partition is 0.' : `Its partitions are 0 to ${count - 1}.`
  const error = new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', message, { remedy })
  return withReason(error, { reason: 'NO_SUCH_PARTITION' })
}
