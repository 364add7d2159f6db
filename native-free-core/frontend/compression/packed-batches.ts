/**
 * Decompresses batches on their way to a shard, and checks their records and schemas before they enter its ring.
 * Where the topic's compression.type applies, it then gives them that codec.
 * Runs on: front-end threads; the codecs of large batches on threads of their own. Touches: the shards' proxies.
 *
 * A shard doesn't do this: its other partitions would wait, and native codecs free their memory only when an event
 * loop turns. A connection's batches keep their order, so those behind a compressed batch wait for it.
 */
import { type Block, snugSizeFor, threadBlocks } from '#core/base/bytes/block-pool.js'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import type { ThreadGate } from '../fair/thread-gate.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { findBadRecords, type TimeLimits } from '#core/storage/log/bad-records.js'
import { refusalCode } from '#core/storage/log/batch-refusal.js'
import { checkCopiedBatch, isCopied, missingRecordsOf } from '#core/storage/log/copied-batch.js'
import {
  BatchAttribute,
  BatchLayout,
  type BatchProblem,
  batchHeaderBytes,
  checkProducedBatch,
  minRecordBytes,
  RecordBatchView,
} from '#core/storage/log/record-batch.js'
import { anyKeys, type KeyRules } from '#core/storage/log/key-rules.js'
import { RecordCheck } from '#core/storage/log/record-check.js'
import { maxUnpackedBytes } from '#core/storage/log/unpacked-size.js'
import type { Principal } from '../auth/principal.js'
import type { ProducedBatch, ProduceOwner, ProduceTarget } from '../shards/produce-target.js'
import { mayWait, type WaitingBudget, waitingOverheadBytes } from '../shards/waiting-budget.js'
import { applyTimes, maxQuickBytes, quicklyChecked, type QuickUnpack, type TimeRules } from './quick-check.js'
import type { Pack } from './packers.js'
import { type TopicCodec, withRecords } from './topic-codec.js'
import { UnpackingBudget } from './unpacking-budget.js'
import type { StoreTracer } from '../tracing/store-tracer.js'
import type { Account } from '../fair/account.js'
import { payerOf } from '../shards/sender.js'
import { addTo } from '../shards/add-to.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { SchemaChecks } from '../schemas/schema-checks.js'

/** Rejects for bytes that can't be unpacked, or that unpack to more than `maxBytes` where the codec has a limit. */
export type Unpack = (bytes: Uint8Array, maxBytes: number) => Promise<Uint8Array>

/** This thread's support for compressed batches. */
export interface Codecs {
  /** Called before each batch. The first call loads the fast checksum code. */
  prepare(): void
  /** Returns undefined if the codec's package is not installed. */
  unpackerOf(codec: number): Unpack | undefined
  readonly unpackAtOnce?: QuickUnpack
  /** Returns undefined if the codec's package is not installed. */
  packerOf?(codec: number): Pack | undefined
}

interface BatchOwner extends ProduceOwner {
  readonly principal: Principal
}

type Verdict = BatchProblem | 'timestamp' | 'ok'

/** What the quick check has found to be right. After `records`, the registry has to judge the schemas. */
type Passed = 'nothing' | 'records' | 'all'

interface Times {
  /** The wall clock. */
  nowMs(): number
  limitsOf(partitionId: number): TimeLimits | undefined
}

interface WaitingBatch {
  readonly proxy: ProduceTarget
  /** Holds its own copy of the bytes. */
  readonly produced: ProducedBatch
  /** Has that copy, if it is from the pool. */
  readonly block: Block | undefined
  readonly keys: KeyRules
  /** Undefined while it is being checked. */
  verdict: Verdict | undefined
  /** The record with the problem, or the bad timestamp, or -1. */
  detail: number
  badRecords?: readonly number[]
  /** Its topic, until the batch is known to fit that topic's schemas. */
  unchecked: TopicImage | undefined
  error?: StreamBusError
  /** The codec that it has yet to get. */
  wanted: TopicCodec | undefined
  /** The batch with that codec. */
  repacked?: Uint8Array | undefined
}

interface SenderQueue {
  readonly account: Account
  readonly batches: WaitingBatch[]
  /** Those that wait for a step of this thread, to get the quick check. */
  readonly deferred: WaitingBatch[]
  sizeBytes: number
}

/** Records that are checked in one turn: half a millisecond. Headers take longer. */
const recordsPerTurn = 50_000
const headersPerTurn = 10_000
/** New memory for the copies of waiting batches causes full garbage collections. */
const pooledFromBytes = 1024

export class PackedBatches {
  private readonly queues = new Map<BatchOwner, SenderQueue>()
  private readonly bytesByAccount = new Map<Account, number>()
  private readonly turns: ThreadGate
  private readonly budget: WaitingBudget
  private readonly flushShards: () => void
  private readonly codecs: Codecs
  private readonly keyRulesOf: (partitionId: number) => KeyRules
  /** Shared by everything that unpacks on this thread. */
  readonly unpackingBudget: UnpackingBudget
  /** If set, sampled records are noted while their batch is unpacked. */
  tracer: StoreTracer | undefined
  schemas: SchemaChecks | undefined
  /** A batch that may unpack to more is refused. */
  maxUnpackedBytes = defaultMaxDecompressedBytes
  /** The shard sees only the first and the latest timestamp of a compressed batch, so they are checked here. */
  times: Times | undefined
  /** Set if the broker applies compression.type. */
  topicCodecOf: ((partitionId: number) => TopicCodec | undefined) | undefined

  /** `flushShards` wakes the shards that got batches. */
  constructor(
    thread: { readonly turns: ThreadGate; readonly nowMs: () => number },
    budget: WaitingBudget,
    flushShards: () => void,
    codecs: Codecs,
    keyRulesOf: (partitionId: number) => KeyRules = () => anyKeys,
  ) {
    this.keyRulesOf = keyRulesOf
    this.turns = thread.turns
    this.unpackingBudget = new UnpackingBudget(thread.nowMs)
    this.budget = budget
    this.flushShards = flushShards
    this.codecs = codecs
  }

  /** Returns whether a client's batch must go through this class. */
  concerns(owner: BatchOwner, produced: ProducedBatch): boolean {
    if (this.mustUnpack(owner, produced) || this.wantedFor(produced) !== undefined) return true
    const topic = this.schemas?.topicOf(produced.partitionId)
    if (topic === undefined) return false
    const { bytes, start, length } = produced
    const batch = new RecordBatchView(bytes.subarray(start, start + length))
    return !this.schemas!.passes(topic, batch, owner.account ?? payerOf(owner))
  }

  /** Whether this thread must see every batch of the partition, so that no shard may read them from a socket. */
  needsEveryBatch(partitionId: number): boolean {
    return (this.schemas?.topicOf(partitionId) ?? this.topicCodecOf?.(partitionId)) !== undefined
  }

  /** Returns undefined if the batch keeps its codec. The shard refuses one that is too large as it came. */
  private wantedFor(produced: ProducedBatch): TopicCodec | undefined {
    const wanted = this.topicCodecOf?.(produced.partitionId)
    if (wanted === undefined || produced.length <= batchHeaderBytes || produced.length > wanted.maxBytes)
      return undefined
    return codecOf(produced) === wanted.codec ? undefined : wanted
  }

  /** Returns whether the batch is compressed, or follows one that waits here. */
  mustUnpack(owner: BatchOwner, produced: ProducedBatch): boolean {
    return codecOf(produced) !== 0 || this.isWaiting(owner)
  }

  waitingBytesOf({ payer }: Account): number {
    return this.bytesByAccount.get(payer) ?? 0
  }

  isWaiting(owner: BatchOwner): boolean {
    return this.queues.size > 0 && this.queues.has(owner)
  }

  /** Like `ShardProxy.produce`. The owner is notified of a refusal later, never during the call. */
  produce(proxy: ProduceTarget, owner: BatchOwner, sent: ProducedBatch, origin?: 'forwarded'): number {
    const { bytes, start, length, partitionId } = sent
    if (length > proxy.largestBatchBytes) return errorTable.MESSAGE_TOO_LARGE.code
    const produced = this.tracer === undefined ? sent : { ...sent, sampled: this.tracer.listFor(owner) }
    const topic = origin === 'forwarded' ? undefined : this.schemas?.topicOf(partitionId)
    const isQuick = codecOf(sent) !== 0 && length <= maxQuickBytes && this.codecs.unpackAtOnce !== undefined
    const isDeferred = isQuick && this.turns.isOver()
    const passed = isQuick && !isDeferred ? this.checkAtOnce(owner, produced, topic) : 'nothing'
    const isChecked = passed === 'all'
    const wanted = origin === 'forwarded' ? undefined : this.wantedFor(produced)
    if (isChecked && wanted === undefined && !this.isWaiting(owner)) return proxy.produce(owner, produced)
    const queue = this.queues.get(owner) ?? { account: payerOf(owner), batches: [], deferred: [], sizeBytes: 0 }
    const cost = length + waitingOverheadBytes
    const accountBytes = this.bytesByAccount.get(queue.account)
    if (!mayWait(this.budget, queue.sizeBytes, cost, accountBytes)) return errorTable.THROTTLING_QUOTA_EXCEEDED.code
    this.budget.usedBytes += cost
    queue.sizeBytes += cost
    addTo(this.bytesByAccount, queue.account, cost)
    this.queues.set(owner, queue)
    const block = length >= pooledFromBytes ? threadBlocks.take(length, snugSizeFor(length)) : undefined
    const own = block?.bytes.subarray(0, length) ?? new Uint8Array(length)
    copyBytes(bytes.subarray(start, start + length), own, 0)
    const batch: WaitingBatch = {
      proxy,
      block,
      produced: { ...produced, bytes: own, start: 0 },
      keys: this.keyRulesOf(partitionId),
      verdict: isChecked ? 'ok' : undefined,
      detail: -1,
      wanted,
      unchecked: topic,
    }
    queue.batches.push(batch)
    if (isDeferred && queue.deferred.push(batch) === 1) this.checkDeferredSoon(owner, queue)
    if (!isDeferred && !isChecked) this.checkRest(owner, queue, batch, passed)
    if (isChecked && queue.batches.length === 1) this.repackFirst(owner, queue)
    return 0
  }

  private checkDeferredSoon(owner: BatchOwner, queue: SenderQueue): void {
    const step = (): void => {
      do {
        const batch = queue.deferred.shift()!
        const passed = this.checkAtOnce(owner, batch.produced, batch.unchecked)
        if (passed === 'all') batch.verdict = 'ok'
        else this.checkRest(owner, queue, batch, passed)
      } while (queue.deferred.length > 0 && !this.turns.isOver())
      if (queue.deferred.length > 0) this.checkDeferredSoon(owner, queue)
      this.release(owner, queue)
    }
    this.turns.wait(owner.account ?? queue.account, 'records', step, owner)
  }

  private checkRest(owner: BatchOwner, queue: SenderQueue, batch: WaitingBatch, passed: Passed): void {
    const account = owner.account ?? queue.account
    const checking = passed === 'records' ? Promise.resolve<Verdict>('ok') : this.check(batch, account)
    void checking.then(async (verdict) => {
      batch.verdict =
        verdict === 'ok' && batch.unchecked ? await this.checkSchemas(batch, batch.unchecked, account) : verdict
      this.release(owner, queue)
    })
  }

  /** Call it only while the sender's step has time left. `topic` is given if it has schemas. */
  private checkAtOnce(owner: BatchOwner, produced: ProducedBatch, topic: TopicImage | undefined): Passed {
    const { bytes, start, length, partitionId } = produced
    this.codecs.prepare()
    const batch = new RecordBatchView(bytes.subarray(start, start + length))
    const records = quicklyChecked(batch, this.codecs.unpackAtOnce!, {
      keys: this.keyRulesOf(partitionId),
      limits: this.times?.limitsOf(partitionId),
      nowMs: this.times?.nowMs() ?? 0,
    })
    if (records === undefined) return 'nothing'
    produced.sampled?.scan(records, 0, records.length)
    if (topic === undefined) return 'all'
    return this.schemas!.passes(topic, batch, owner.account ?? payerOf(owner), records) ? 'all' : 'records'
  }

  /** Passes the checked batches to their shards, and stops at the first unchecked one. */
  private release(owner: BatchOwner, queue: SenderQueue): void {
    while (queue.batches[0]?.verdict !== undefined) {
      if (this.repackFirst(owner, queue)) break
      const batch = queue.batches.shift()!
      const cost = batch.produced.length + waitingOverheadBytes
      this.budget.usedBytes -= cost
      queue.sizeBytes -= cost
      addTo(this.bytesByAccount, queue.account, -cost)
      this.handOver(owner, batch)
      if (batch.block !== undefined) threadBlocks.release(batch.block)
    }
    if (queue.batches.length === 0) this.queues.delete(owner)
    this.flushShards()
  }

  /**
   * Returns false if the queue's first batch needs no other codec. A connection's batches take turns, because each may
   * grow to max.message.bytes.
   */
  private repackFirst(owner: BatchOwner, queue: SenderQueue): boolean {
    const batch = queue.batches[0]!
    const { wanted } = batch
    if (wanted === undefined || batch.verdict !== 'ok' || batch.error !== undefined) return false
    batch.wanted = batch.verdict = undefined
    const finish = (repacked?: Uint8Array): void => {
      batch.repacked = repacked
      batch.verdict = 'ok'
      this.release(owner, queue)
    }
    // A codec that fails loses no record: the batch is stored as it came.
    this.repack(batch, wanted, owner.account ?? queue.account).then(finish, () => finish())
    return true
  }

  /** Returns undefined if the batch must stay as it is. That includes one that the shard will refuse. */
  private async repack(waiting: WaitingBatch, wanted: TopicCodec, account: Account): Promise<Uint8Array | undefined> {
    const batch = new RecordBatchView(waiting.produced.bytes)
    const { bytes, view } = batch
    const isProduced =
      batch.validate() === 'ok' && batch.sizeBytes === bytes.length && checkProducedBatch(view, 0) === 'ok'
    const pack = this.codecs.packerOf?.(wanted.codec)
    if (!isProduced || isCopied(view, 0, bytes.length) || pack === undefined) return undefined
    const body = bytes.subarray(batchHeaderBytes)
    const sizeBytes = batch.codec === 0 ? body.length : unpackedBytesOf(batch.codec, body)
    const packed = await this.unpackingBudget.run(account, sizeBytes, async () => {
      // A shard doesn't look into a compressed batch, so the records that it would have checked are checked here.
      if (batch.codec === 0)
        return (await this.inspect(waiting, batch, body, account)) === 'ok' ? pack(body) : undefined
      const records = await this.codecs.unpackerOf(batch.codec)?.(body, sizeBytes)
      return records && pack(records)
    })
    const maxBytes = Math.min(wanted.maxBytes, waiting.proxy.largestBatchBytes) - batchHeaderBytes
    return packed === undefined || packed.length > maxBytes ? undefined : withRecords(batch, wanted.codec, packed)
  }

  private handOver(owner: BatchOwner, batch: WaitingBatch): void {
    const { proxy, verdict, detail, badRecords, error, repacked: bytes } = batch
    const { token, partitionId, acks, length: batchBytes, startedMs } = batch.produced
    const produced = bytes ? { ...batch.produced, bytes, length: bytes.length, sentBytes: batchBytes } : batch.produced
    const code = error?.code ?? (verdict === 'ok' ? proxy.produce(owner, produced) : codeOf(verdict!))
    if (code === 0 || acks === 0) return
    owner.produced({
      token,
      code,
      baseOffset: detail,
      badRecords,
      logStartOffset: -1,
      partitionId,
      batchBytes,
      startedMs,
      ...(error && { error }),
    })
  }

  /** It runs outside the unpacking budget, so that a slow schema holds up no other topic. */
  private async checkSchemas(waiting: WaitingBatch, topic: TopicImage, account: Account): Promise<BatchProblem | 'ok'> {
    const batch = new RecordBatchView(waiting.produced.bytes)
    const problem = batch.validate()
    if (problem !== 'ok' || (batch.codec === 0 && this.schemas!.passes(topic, batch, account))) return problem
    const refusal = await this.schemas!.refusalOf(topic, batch.bytes, account)
    if (refusal !== undefined) waiting.error = refusal
    return 'ok'
  }

  /** Lets through batches that the shard will refuse anyway, so that the shard reports the reason. */
  private async check(waiting: WaitingBatch, account: Account): Promise<Verdict> {
    this.codecs.prepare()
    const batch = new RecordBatchView(waiting.produced.bytes)
    if (batch.bytes.length < batchHeaderBytes || batch.codec === 0 || batch.validate() !== 'ok') return 'ok'
    const checkHeader = isCopied(batch.view, batch.position, batch.sizeBytes) ? checkCopiedBatch : checkProducedBatch
    if (checkHeader(batch.view, batch.position) !== 'ok') return 'ok'
    const packed = batch.bytes.subarray(batchHeaderBytes, batch.sizeBytes)
    const sizeBytes = unpackedBytesOf(batch.codec, packed)
    if (sizeBytes < 0) return 'packed'
    if (sizeBytes > this.maxUnpackedBytes) return 'packedSize'
    if (sizeBytes < batch.recordCount * minRecordBytes) return 'packedCount'
    const unpack = this.codecs.unpackerOf(batch.codec)
    if (unpack === undefined) return 'ok'
    const inspect = async (): Promise<Verdict> => {
      const records = await unpack(packed, sizeBytes)
      const problem = await this.inspect(waiting, batch, records, account)
      if (waiting.unchecked && this.schemas!.passes(waiting.unchecked, batch, account, records))
        waiting.unchecked = undefined
      return problem
    }
    return this.unpackingBudget.run(account, sizeBytes, inspect).catch(() => 'packed')
  }

  private async inspect(
    waiting: WaitingBatch,
    batch: RecordBatchView,
    records: Uint8Array,
    account: Account,
  ): Promise<Verdict> {
    const isCopy = isCopied(batch.view, batch.position, batch.sizeBytes)
    const limits = isCopy ? undefined : this.times?.limitsOf(waiting.produced.partitionId)
    const nowMs = this.times?.nowMs() ?? 0
    const turn = () => this.turns.turn(account, 'records')
    const problem = await checkRecords(waiting, batch, records, turn, { limits, nowMs })
    // The search doesn't yield to other work, so a huge batch gets no list.
    if (problem !== 'ok' && batch.recordCount <= recordsPerTurn) {
      const indexes = findBadRecords(batch, { code: codeOf(problem), keys: waiting.keys, limits, nowMs }, records)
      if (indexes.length > 0) waiting.badRecords = indexes
    }
    return problem
  }
}

function codecOf({ bytes, start, length }: ProducedBatch): number {
  return length > batchHeaderBytes ? bytes[start + BatchLayout.attributesAt + 1]! & BatchAttribute.codecMask : 0
}

function codeOf(verdict: Exclude<Verdict, 'ok'>): number {
  return verdict === 'timestamp' ? errorTable.INVALID_TIMESTAMP.code : refusalCode(verdict)
}

/** Returns an upper bound on the unpacked size from the codec's headers, or -1 if they are invalid. */
function unpackedBytesOf(codec: number, packed: Uint8Array): number {
  try {
    return maxUnpackedBytes(codec, packed, defaultMaxDecompressedBytes)
  } catch {
    return -1
  }
}

async function checkRecords(
  waiting: WaitingBatch,
  batch: RecordBatchView,
  records: Uint8Array,
  turn: () => Promise<void> | undefined,
  rules: TimeRules,
): Promise<Verdict> {
  const check = new RecordCheck()
  check.keys = isCopied(batch.view, batch.position, batch.sizeBytes) ? anyKeys : waiting.keys
  check.maxMissing = missingRecordsOf(batch.view, batch.position)
  const { recordCount } = batch
  for (let from = 0; from < recordCount; from = check.index + 1) {
    await turn()
    check.headersLeft = headersPerTurn
    const start = check.position
    const problem = check.walk(records, start, records.length, from, Math.min(recordCount, from + recordsPerTurn))
    if (problem !== 'ok') {
      waiting.detail = check.index
      return problem
    }
    waiting.produced.sampled?.scan(records, start, check.position)
  }
  if (check.position !== records.length) return 'records'
  const problem = applyTimes(batch, check, rules)
  if (problem !== undefined) waiting.detail = problem.detail
  return problem?.verdict ?? 'ok'
}
