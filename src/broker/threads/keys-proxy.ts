/**
 * The main thread's proxy for the keys worker. The thread starts with the first partition that needs an index. If it
 * exits, its queries fail and a new one takes over.
 * Runs on: main. Touches: the worker's port.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { type Holder, replicaRoleOf, memberOf } from '#core/cluster/placement/replica-role.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { hasDelays, keyIndexModeOf } from '#core/base/config/topic-config.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { maxMessageBytesOf } from '#core/frontend/requests/batch-size.js'
import { brokerSender, payerOf } from '#core/frontend/shards/sender.js'
import { type KeyTarget, noIndex, type OnKeyAnswer } from '#core/frontend/keys/key-index.js'
import type { FromKeys, IndexedPartition, KeysSettings, ToKeys } from '#core/frontend/workers/key-messages.js'
import { accessOf } from '#core/cluster/metadata/archive-image.js'
import type { MetadataImage, PartitionPlace, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { FrontEndWorker, FrontEndWorkers } from './front-end-workers.js'

export interface KeysProxyOptions {
  readonly frontEnds: Pick<FrontEndWorkers, 'start'>
  readonly holder: Holder
  /** Absolute. */
  readonly dataFolder: string
  readonly config: { readonly journalMemoryBytes: number }
  image(): MetadataImage
  warn(message: string): void
}

interface Pending {
  readonly partitionId: number
  readonly costBytes: number
  /** Undefined if the query was cancelled. */
  onAnswer: OnKeyAnswer | undefined
}

const rings = { requestBytes: 4 * fixedLimits.keyRequestBytes, writesBatches: true, replyBytes: 2 << 20 }
const queryOverheadBytes = 1024
/** Batches changes, so that all topics aren't scanned after each one. Queries don't wait for this delay. */
const reviewDelayMs = 100
const restartDelayMs = 1000

function modeOf({ configs }: TopicImage): IndexedPartition['mode'] | 'none' {
  return hasDelays(configs) ? 'due' : keyIndexModeOf(configs)
}

export class KeysProxy implements KeyTarget {
  private readonly options: KeysProxyOptions
  private readonly indexed = new Map<number, IndexedPartition>()
  private readonly pending = new Map<number, Pending>()
  private worker: FrontEndWorker | undefined
  private timer: NodeJS.Timeout | undefined
  private reviewedVersion = -1
  private pendingBytes = 0
  private nextId = 0
  private isStopped = false

  constructor(options: KeysProxyOptions) {
    this.options = options
    this.review()
  }

  imageChanged(delayMs = reviewDelayMs): void {
    this.timer ??= setTimeout(() => this.review(), delayMs).unref()
  }

  askKeys(partitionId: number, query: Uint8Array, onAnswer: OnKeyAnswer, sender = brokerSender): () => void {
    if (this.reviewedVersion !== this.options.image().version) this.review()
    const id = this.nextId++
    const pending: Pending = { partitionId, costBytes: query.length + queryOverheadBytes, onAnswer }
    const refusal = this.refusalOf(partitionId, query.length)
    if (refusal === undefined) {
      this.pending.set(id, pending)
      this.pendingBytes += pending.costBytes
      // Copy the query, because posting a view would clone its whole buffer.
      this.post({ kind: 'query', id, partitionId, bytes: new Uint8Array(query), payer: payerOf(sender).tag })
    } else queueMicrotask(() => pending.onAnswer?.(refusal.code, encodeUtf8(refusal.message)))
    return () => {
      pending.onAnswer = undefined
      if (this.pending.has(id)) this.post({ kind: 'cancel', id })
    }
  }

  /** The fleet ends the thread. */
  stop(): void {
    this.isStopped = true
    clearTimeout(this.timer)
    this.failAll(new StreamBusError('SHUTTING_DOWN', 'the broker is stopping'))
  }

  private refusalOf(partitionId: number, sizeBytes: number): StreamBusError | undefined {
    const { keyRequestBytes, keyQueryBytes } = fixedLimits
    if (this.isStopped) return new StreamBusError('SHUTTING_DOWN', 'the broker is stopping')
    if (!this.indexed.has(partitionId)) return this.whyNotIndexed(partitionId)
    const topic = this.options.image().partitionById(partitionId)?.topic
    const maxBytes = Math.max(keyRequestBytes, topic === undefined ? 0 : maxMessageBytesOf(topic))
    if (sizeBytes > maxBytes + queryOverheadBytes) {
      return new StreamBusError('MESSAGE_TOO_LARGE', `a key request has ${sizeBytes} bytes; at most ${maxBytes}`)
    }
    // Large writes get half of the budget, so that they can't crowd out lookups.
    if (this.pendingBytes < (sizeBytes > queryOverheadBytes ? keyQueryBytes / 2 : keyQueryBytes)) return undefined
    return new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `${this.pending.size} queries wait for the key index`)
  }

  private whyNotIndexed(partitionId: number): StreamBusError {
    const topic = this.options.image().partitionById(partitionId)?.topic
    if (topic === undefined) return new StreamBusError('UNKNOWN_TOPIC_ID', `there is no partition id ${partitionId}`)
    if (accessOf(this.options.image(), topic) === 'restoring')
      return new StreamBusError('TOPIC_RESTORING', `${topic.name} is being restored`)
    return modeOf(topic) === 'none'
      ? noIndex(topic.name)
      : new StreamBusError('NOT_LEADER_OR_FOLLOWER', `this broker has no copy of partition id ${partitionId}`)
  }

  /** Closes indexes before it opens others, because a recreated topic uses the folders of the deleted one. */
  private review(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    if (this.isStopped) return
    const image = this.options.image()
    this.reviewedVersion = image.version
    for (const partitionId of this.indexed.keys()) {
      const place = image.partitionById(partitionId)
      if (place !== undefined && this.wantedFor(place) !== undefined) continue
      this.indexed.delete(partitionId)
      this.post({ kind: 'close', partitionId, code: this.whyNotIndexed(partitionId).code })
    }
    for (const topic of image.topics) if (modeOf(topic) !== 'none') this.index(topic)
  }

  private index(topic: TopicImage): void {
    for (const partition of topic.partitions) {
      const wanted = this.wantedFor({ topic, partition })
      const known = this.indexed.get(partition.partitionId)
      if (wanted === undefined || (known?.mode === wanted.mode && known.copy === wanted.copy)) continue
      this.indexed.set(partition.partitionId, wanted)
      this.post({ kind: 'index', partition: wanted })
    }
  }

  private wantedFor(place: PartitionPlace): IndexedPartition | undefined {
    const { holder, dataFolder } = this.options
    const image = this.options.image()
    const mode = modeOf(place.topic)
    const holding = replicaRoleOf(image, place, holder)
    if (accessOf(image, place.topic) === 'restoring') return undefined
    if (mode === 'none' || holding === 'none' || holding === 'incoming') return undefined
    const { partitionId, partition, setId, leaderEpoch } = place.partition
    const set = setId === undefined ? undefined : image.cluster?.sets[setId]
    const copy = [leaderEpoch, set?.recoveredVersion, set && memberOf(set, holder)?.raftId].join()
    const name = `${place.topic.name}-${partition}`
    return { partitionId, topic: place.topic.name, name, folder: `${dataFolder}/topics/${name}`, mode, copy }
  }

  private post(message: ToKeys): void {
    const dataFolderBytes = Buffer.byteLength(this.options.dataFolder)
    this.worker ??= this.options.frontEnds.start(
      'keys',
      rings,
      (channel): KeysSettings => ({
        ...channel,
        dataFolderBytes,
        journalMemoryBytes: this.options.config.journalMemoryBytes,
      }),
      { received: (answer: FromKeys) => this.receive(answer), ended: () => this.ended() },
    )
    this.worker.post(message)
  }

  private receive(message: FromKeys): void {
    if (message.kind === 'warning') return this.options.warn(message.message)
    const pending = this.pending.get(message.id)
    if (pending === undefined) return
    this.pending.delete(message.id)
    this.pendingBytes -= pending.costBytes
    // After a deletion, the thread may have read the files of a new topic with the same name.
    if (this.options.image().partitionById(pending.partitionId)) pending.onAnswer?.(message.code, message.bytes)
    else pending.onAnswer?.(errorTable.UNKNOWN_TOPIC_ID.code, new Uint8Array(0))
  }

  private ended(): void {
    this.worker = undefined
    this.indexed.clear()
    this.reviewedVersion = -1
    this.imageChanged(restartDelayMs)
    this.failAll(new StreamBusError('REQUEST_TIMED_OUT', 'the thread of the key index ended before it answered'))
  }

  private failAll({ code, message }: StreamBusError): void {
    for (const id of Array.from(this.pending.keys()))
      this.receive({ kind: 'answer', id, code, bytes: encodeUtf8(message) })
  }
}
