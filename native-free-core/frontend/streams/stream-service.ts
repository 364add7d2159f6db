/**
 * Streams as every protocol sees them. Each call checks the caller's rights, and fails with a StreamBusError.
 * Runs on: main. Touches: shards and the key index through StoredStream, the audit log, counters.
 */
import { topicConfigRows } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { hasLevel10 } from '#core/cluster/metadata/feature-level.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { CreateStream, StreamVerdict } from '#core/coordinators/streams/stream-commands.js'
import { mediaTypeOf, type StreamState } from '#core/coordinators/streams/stream-state.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { StreamRight } from '#core/wire/protocol/ticket-claims.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { ThreadGate } from '../fair/thread-gate.js'
import { createDefaultTopic, defaultTopic } from './default-topic.js'
import { LiveReaders } from './live-readers.js'
import { endOfAppend, readChunk, type StreamSnapshot, type StoredChunk } from './read-chunk.js'
import { ReadSlots } from './read-slots.js'
import { StoredStream } from './stored-stream.js'
import { accepted, deletedSource, invalid, notFound, quoted, StreamRefusal } from './stream-errors.js'
import { positionIn, wantedPosition } from './stream-offset.js'
import type {
  AppendOptions,
  CreateOptions,
  Following,
  ForkPoint,
  StreamCaller,
  StreamChunk,
  StreamName,
  StreamSink,
} from './stream-types.js'
import { WriteBudget } from './write-budget.js'
import { writeTraced } from './traced-write.js'

const streamServices = new WeakMap<FrontEndServices, StreamService>()

export function streamsOf(services: FrontEndServices): StreamService {
  let service = streamServices.get(services)
  if (service === undefined) streamServices.set(services, (service = new StreamService(services)))
  return service
}

/** Offsets are those of stream-offset.ts, `-1` for the beginning, or `now`. */
export class StreamService {
  private readonly services: FrontEndServices
  private readonly slots = new ReadSlots(() => this.services.context.loop.nowMs())
  private readonly writes: WriteBudget
  private readonly readers: LiveReaders
  private readonly turns: ThreadGate
  private topicCreation: Promise<void> | undefined

  constructor(services: FrontEndServices) {
    const { loop, router, metrics } = services.context
    const readersAt = metrics.writer.index('streambus_stream_readers')
    this.services = services
    this.turns = router.turns
    this.writes = new WriteBudget(router.turns)
    this.readers = new LiveReaders(loop, router, (change) => metrics.writer.add(readersAt, change))
  }

  /** The topic's max.message.bytes. An append has to fit into it together with the path and the stream's state. */
  largestAppendBytes({ topic }: StreamName): number {
    const setting = 'max.message.bytes'
    const { defaultValue, min, max } = topicConfigRows[setting]
    return Math.min(Math.max(Number(this.topicNamed(topic)?.configs[setting] ?? defaultValue), min!), max!)
  }

  /** The outcome is `created`, or `found` if the same stream exists. */
  async create(caller: StreamCaller, name: StreamName, options: CreateOptions): Promise<StreamVerdict> {
    this.services.admission.rights.requireForStream(caller, name, 'create')
    if (/^__ds($|\/)/.test(name.path)) throw invalid('the protocol reserves paths below __ds', 'Use another path.')
    const { fork, body, closes, ttlSeconds, expiresAtMs, contentType = 'application/octet-stream' } = options
    const settings =
      fork === undefined
        ? { contentType, ttlSeconds, expiresAtMs }
        : await this.forkSettings(this.open(caller, { topic: name.topic, path: fork.path }, 'read'), fork, options)
    const outcome = await this.writes.run(caller, settings.contentType, body, async (messages) => {
      if (name.topic === defaultTopic) await this.ensureDefaultTopic(caller)
      return writeTraced(this.services, this.open(caller, name, 'create'), {
        kind: 'create',
        ...settings,
        messages,
        closes,
      })
    })
    return accepted(fork === undefined || 'state' in outcome ? name.path : fork.path, outcome)
  }

  /** The outcome is `appended` or `repeated`. One account's appends to a stream keep their order. */
  async append(caller: StreamCaller, name: StreamName, options: AppendOptions): Promise<StreamVerdict> {
    const stream = this.open(caller, name, 'append')
    const { body, contentType, closes, seq, producer, firstOffset } = options
    if (body.length > 0 && contentType === undefined) {
      throw invalid('the append has no content type', "Send the stream's Content-Type.")
    }
    const isChecked = producer !== undefined && hasLevel10(this.services.context.cluster.image())
    const outcome = await this.writes.run(caller, contentType ?? '', body, (messages) => {
      if (messages.length === 0 && (body.length > 0 || !closes)) {
        throw invalid(
          'the append is empty',
          'Send some data. To close the stream, send Stream-Closed: true and no body.',
        )
      }
      return writeTraced(this.services, stream, {
        kind: 'append',
        messages,
        contentType,
        closes,
        seq,
        producer,
        firstOffset,
        ...(isChecked && { traceHeaders: [], checksum: 1 + Number(closes) + (crc32cOf(body) >>> 0) }),
      })
    })
    return accepted(name.path, outcome)
  }

  async head(caller: StreamCaller, name: StreamName, right: StreamRight = 'read'): Promise<StreamState> {
    return accepted(name.path, await this.open(caller, name, right).ask({ kind: 'head', touches: false })).state
  }

  async delete(caller: StreamCaller, name: StreamName): Promise<void> {
    accepted(name.path, await this.open(caller, name, 'delete').ask({ kind: 'delete' }))
  }

  async read(caller: StreamCaller, name: StreamName, offset: string): Promise<StreamChunk> {
    const stream = this.open(caller, name, 'read')
    const outcome = await stream.ask({ kind: 'head', touches: true, position: wantedPosition(offset) })
    const found = accepted(name.path, outcome)
    return this.readFrom(stream, found, positionIn(found.state, offset))
  }

  /** The caller must stop it when the client leaves or loses its right. */
  follow(caller: StreamCaller, name: StreamName, offset: string, sink: StreamSink): Following {
    const stream = this.open(caller, name, 'read')
    return this.readers.add({ stream, offset, sink, read: (snapshot, from) => this.readFrom(stream, snapshot, from) })
  }

  /** Calls a writer back as soon as the stream is closed or gone, with the error that its next append would get. */
  watchEnd(caller: StreamCaller, name: StreamName, onError: (error: StreamBusError) => void): Following {
    const onChunk = ({ state }: StreamChunk): boolean => {
      if (state.isClosed) onError(new StreamRefusal(name.path, { kind: 'closed', state }))
      return true
    }
    const stream = this.open(caller, name, 'append')
    return this.readers.add({ stream, offset: 'now', sink: { onChunk, onError }, read: skipToEnd })
  }

  private readFrom(stream: StoredStream, snapshot: StreamSnapshot, from: number): Promise<StoredChunk> {
    if (from === snapshot.state.position) return skipToEnd(snapshot, from)
    return this.slots.run(stream.partitionId, stream.caller, async () => {
      const chunk = await readChunk(stream, snapshot, from)
      // Turning a chunk into an answer can take long.
      await this.turns.next(stream.caller.account, 'records')
      return chunk
    })
  }

  /** A fork has its source's content type, and its lifetime unless it names one. */
  private async forkSettings(
    source: StoredStream,
    { offset = 'now', subOffset = 0 }: ForkPoint,
    options: CreateOptions,
  ): Promise<Omit<CreateStream, 'kind' | 'messages' | 'closes'>> {
    const outcome = await source.ask({ kind: 'head', touches: false, position: wantedPosition(offset) })
    if (outcome.kind === 'deleted') throw deletedSource(source.path)
    const found = accepted(source.path, outcome)
    const { state } = found
    const { contentType = state.contentType } = options
    if (mediaTypeOf(contentType) !== mediaTypeOf(state.contentType)) {
      throw new StreamRefusal(source.path, { kind: 'wrongType', state })
    }
    const start = forkPositionIn(state, offset)
    if (subOffset > 0) {
      const end = await this.slots.run(source.partitionId, source.caller, () => endOfAppend(source, found, start))
      const message = `the sub-offset ${subOffset} reaches beyond the append at that offset`
      if (start + subOffset > end) throw invalid(message, `Use at most ${end - start}.`)
    }
    const { ttlSeconds, expiresAtMs } = (options.ttlSeconds ?? options.expiresAtMs) === undefined ? state : options
    const fork = { key: source.path, firstOffset: state.firstOffset, position: start + subOffset }
    return { contentType, ttlSeconds, expiresAtMs, fork }
  }

  /** The metadata has the topic before every shard does, so all callers wait for a creation in progress. */
  private ensureDefaultTopic(caller: StreamCaller): Promise<void> | undefined {
    if (this.topicNamed(defaultTopic) !== undefined) return this.topicCreation
    this.topicCreation ??= createDefaultTopic(this.services.context, caller).finally(() => {
      this.topicCreation = undefined
    })
    return this.topicCreation
  }

  private open(caller: StreamCaller, name: StreamName, right: StreamRight): StoredStream {
    const topic = this.services.admission.admitToStream(caller, name, right)
    if (topic !== undefined) return new StoredStream(this.services, caller, topic, name.path)
    if (name.topic === defaultTopic && right !== 'create') throw notFound(name.path)
    const remedy = 'Check the name, or create the topic with the setting kind=streams.'
    throw new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${quoted(name.topic)}`, { remedy })
  }

  private topicNamed(name: string): TopicImage | undefined {
    return this.services.context.cluster.image().topicByName(name)
  }
}

async function skipToEnd({ state, seek }: StreamSnapshot, from: number): Promise<StoredChunk> {
  return { state, seek, from, to: state.position, parts: [] }
}

/** A reader can start again after STREAM_GONE. For a fork, a foreign offset is simply a wrong request. */
function forkPositionIn(state: StreamState, offset: string): number {
  try {
    return positionIn(state, offset)
  } catch (error) {
    throw invalid(StreamBusError.from(error).message, 'Fork at an offset of the source.')
  }
}
