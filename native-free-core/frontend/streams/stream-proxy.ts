/**
 * Sends commands to a stream, through any broker. It checks no rights.
 * Runs on: main. Touches: the shards' rings, the key index, the forwarder.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { holdsStreams } from '#core/base/config/topic-kind.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FrontEndServices } from '../front-end-services.js'
import { answerHandler, firstPartBytes } from '../shards/long-answer.js'
import { murmur2, partitionForKey } from '#core/storage/log/murmur2.js'
import { RequestType, StreamFrame } from '#core/threads/mailbox/shard-frames.js'
import type { PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { ForkSteps } from './fork-steps.js'
import { lookUpStream } from './look-up-stream.js'
import { pack, unpack } from '#core/coordinators/streams/packing.js'
import type {
  KeyCommand,
  StreamCommand,
  StreamOutcome,
  StreamReply,
} from '#core/coordinators/streams/stream-commands.js'
import { StreamLoader } from './stream-loader.js'
import { replyLayout, requestLayout } from '#core/coordinators/streams/stream-messages.js'
import { brokerSender, type Sender, sharedSenderOf } from '../shards/sender.js'

export interface StreamRequester extends Sender {
  readonly principal: { readonly name: string }
}

const proxies = new WeakMap<FrontEndServices, StreamProxy>()

export function streamProxyOf(services: FrontEndServices): StreamProxy {
  if (!proxies.has(services)) proxies.set(services, new StreamProxy(services))
  return proxies.get(services)!
}

export function streamPartitionOf({ partitions }: TopicImage, key: string): PartitionImage {
  return partitions[partitionForKey(encodeUtf8(key), partitions.length)]!
}

export class StreamProxy {
  readonly loader: StreamLoader
  private readonly services: FrontEndServices

  constructor(services: FrontEndServices) {
    this.services = services
    this.loader = new StreamLoader({
      send: (partitionId, request, sender) => this.send(partitionId, request, sender),
      lookUp: (partitionId, key, endOffset) => lookUpStream(services.keys, partitionId, key, endOffset),
    })
  }

  /**
   * An account's commands for a stream take effect in the order of the calls, but one that fails doesn't stop the next.
   * After a retriable error, it may or may not have taken effect. Creating a fork takes several steps: wait for its
   * outcome before you send more, or reuse its messages' memory.
   */
  ask(caller: StreamRequester, topic: TopicImage, key: string, command: StreamCommand): Promise<StreamOutcome> {
    const owner = command.kind === 'create' ? murmur2(encodeUtf8(caller.principal.name)) >>> 0 : 0
    return this.stepsIn(topic, sharedSenderOf(caller)).run(key, command, owner)
  }

  stepsIn(topic: TopicImage, sender = brokerSender): ForkSteps {
    return new ForkSteps((key, command) => this.route(topic, key, command, sender))
  }

  /** Serves what the forwarder has routed to this broker. */
  async queryLocalShard(partitionId: number, request: Uint8Array, sender: Sender): Promise<Uint8Array> {
    const { key, command } = unpack(requestLayout, request)
    if (command.kind === 'create' || command.kind === 'append' || command.kind === 'delete') {
      const { admission, context } = this.services
      admission.requireStreamWritable(context.cluster.image().partitionById(partitionId)?.topic, undefined)
    }
    return pack(replyLayout, await this.loader.ask(partitionId, key, request, sender.account)).slice()
  }

  private route(topic: TopicImage, key: string, command: KeyCommand, sender: Sender): Promise<StreamReply> {
    if (!holdsStreams(topic.configs)) {
      const remedy = 'Use a topic that was created with the setting kind=streams.'
      throw new StreamBusError('INVALID_REQUEST', `topic ${topic.name} doesn't hold streams`, { remedy })
    }
    const { partitionId } = streamPartitionOf(topic, key)
    const { forwarder } = this.services.context.router
    const request = pack(requestLayout, { key, command }).slice()
    this.checkSize(request)
    if (forwarder === undefined) return this.loader.ask(partitionId, key, request, sender.account)
    const isRead = command.kind === 'head'
    return forwarder.askStream({ partitionId, request, isRead, sender }).then((reply) => unpack(replyLayout, reply))
  }

  private checkSize({ length }: Uint8Array): void {
    const { largestBatchBytes } = this.services.context.router.proxies[0]!
    if (length <= largestBatchBytes) return
    const what = `the append has ${length} bytes; the broker takes ${largestBatchBytes}`
    throw new StreamBusError('MESSAGE_TOO_LARGE', what)
  }

  private send(partitionId: number, request: Uint8Array, sender: Sender): Promise<Uint8Array> {
    const { router, config } = this.services.context
    const { proxy } = router.shardFor(partitionId)
    const fill = (view: DataView, at: number): void => {
      view.setUint32(at + StreamFrame.lengthAt, request.length, true)
      new Uint8Array(view.buffer, view.byteOffset + at + StreamFrame.requestAt, request.length).set(request)
    }
    return new Promise((resolve, reject) => {
      this.checkSize(request)
      const handler = answerHandler({ sender, proxy, partitionId, resolve, reject })
      const sizeBytes = StreamFrame.requestAt + request.length
      const id = proxy.request(RequestType.stream, partitionId, sizeBytes, firstPartBytes, handler, false, fill)
      if (id < 0) reject(this.services.throttled('maxInFlightBytes', config.maxInFlightBytes))
      router.flushShards()
    })
  }
}
