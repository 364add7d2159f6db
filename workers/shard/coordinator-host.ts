/**
 * Runs a coordinator: a state machine whose log is one partition. The host loads the machine from the partition, writes
 * the records that its steps produce, and sends its replies once those records can't be rolled back.
 * Runs on: shard worker. Touches: its partition, the open commit, reply ports.
 *
 *   idle --lead--> loading (requests wait) --> serving --unlead--> idle
 *
 * One turn: requests -> steps -> one batch for all their records -> the shard's commit -> replies. Reads wait too,
 * because they may reveal records that are in the same commit.
 *
 * A machine has no undo. If the journal is full, the batch stays here and no further step is taken until it fits. If
 * the records can't be stored at all, the machine is dropped and loaded again.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { damagedStateError, deleteDamagedCommand } from '#core/coordinators/common/damaged-groups.js'
import { errorBytesOf } from '#core/threads/mailbox/error-bytes.js'
import type { Machine, MachineEvent, MachineReply, MachineRequest } from '#core/coordinators/common/machine.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { entryBytes } from '#core/storage/journal/entry-format.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { Replica } from '#core/storage/replica/replica.js'
import type { Requester } from './requester-cache.js'
import { Checkpoint } from './checkpoint.js'
import type { Completion } from '#core/storage/replica/completions.js'
import { IncomingBatch } from './incoming-batch.js'
import { LogReplay } from './log-replay.js'
import { noJournalSpace, Origin, type Partition, type PartitionHost } from './partition.js'
import { type ReplyPort, shortAnswerBytes } from './reply-port.js'

/** How much one turn loads, which takes about a millisecond. */
const loadSliceBytes = 128 * 1024
/** Steps share a batch up to this size. */
const sharedBatchBytes = 64 * 1024
/** Larger buffers are not kept. */
const keptBuilderBytes = 256 * 1024

export interface HostOptions {
  readonly partition: Partition
  readonly shard: Pick<PartitionHost, 'commit' | 'gate'>
  readonly clock: CoordinatorClock
  readonly makeMachine: () => Machine
  readonly onEvents: (events: readonly MachineEvent[]) => void
  readonly onNote: (line: string) => void
  readonly log: (level: 'info' | 'error', message: string) => void
}

export interface CoordinatorClock {
  /** Wall-clock time. */
  readonly nowMs: number
  /** Never jumps, and stops while the shard is stalled. */
  readonly steadyMs: number
}

/** A request and where its answer goes. */
export interface HostRequest extends Pick<MachineRequest, 'api' | 'body' | 'owner'>, ReplyAddress {}

interface ReplyAddress {
  readonly port: ReplyPort
  readonly requestId: number
  readonly requester: Requester
}

/** Output that is held back until the log is agreed. */
interface Held {
  readonly replies: MachineReply[]
  readonly events: MachineEvent[]
  readonly notes: string[]
}

const nothingHeld = (): Held => ({ replies: [], events: [], notes: [] })

export class CoordinatorHost implements Completion {
  readonly partition: Partition
  private readonly options: HostOptions
  private machine: Machine | undefined
  private replay: LogReplay | undefined
  private checkpoint: Checkpoint | undefined
  /** Why the host refuses all requests although it leads. */
  private refusal: StreamBusError | undefined
  /** The log start offset if the records can't be read, or else -1. */
  private damagedStart = -1
  /** Requests that arrived while the machine was loading and aren't served yet. */
  private readonly waiting: HostRequest[] = []
  private waitingBytes = 0
  /** The callers waiting for a reply, by call id. */
  private readonly unanswered = new Map<number, ReplyAddress>()
  private nextCallId = 1
  private builder = new RecordBatchBuilder(1024)
  private readonly batch = new IncomingBatch()
  /** Answers of the steps since the last batch. */
  private held: Held = nothingHeld()
  /** Answers that wait for the log to be agreed, by the ticket of their completion. */
  private readonly unagreed = new Map<number, Held>()
  private nextCompletion = 1
  /** True if the journal had no space for the batch. */
  private isFull = false
  /** The partition's leader epoch when the machine was made. */
  private epoch = -1

  constructor(options: HostOptions) {
    this.options = options
    this.partition = options.partition
  }

  /** Call it before each turn's requests. Returns whether the lead has changed. */
  followLeader(): boolean {
    const { servingEpoch } = this.partition
    if (servingEpoch === this.epoch) return false
    this.epoch = servingEpoch
    this.refusal = undefined
    this.unlead()
    if (servingEpoch >= 0) this.lead()
    return true
  }

  /** Call it when this broker becomes the partition's leader and has all of its log. */
  lead(): void {
    this.machine = this.options.makeMachine()
    this.replay = new LogReplay(this.partition)
    this.refusal = undefined
    this.damagedStart = -1
  }

  /** True if its records can't be read. It then refuses requests until an operator restores or deletes them. */
  get isDamaged(): boolean {
    return this.damagedStart >= 0
  }

  /** Gives up leadership, whether or not another broker leads: fails every waiting request and drops all state. */
  unlead(reason: ErrorName = 'NOT_COORDINATOR', message = 'another broker coordinates this group now'): void {
    this.machine?.close()
    this.machine = undefined
    this.replay = undefined
    this.checkpoint = undefined
    this.builder.reset()
    this.held = nothingHeld()
    this.unagreed.clear()
    this.isFull = false
    const error = new StreamBusError(reason, message)
    for (const request of this.waiting.splice(0)) refuse(request, error)
    this.waitingBytes = 0
    for (const address of this.unanswered.values()) refuse(address, error)
    this.unanswered.clear()
  }

  // ---- requests

  /**
   * Returns false if the request must wait for journal space. The caller may overwrite the request's body afterwards.
   */
  take(request: HostRequest): boolean {
    if (this.isFull) return false
    if (this.isDamaged && this.partition.logStartOffset > this.damagedStart && this.epoch >= 0) this.lead()
    const { failure, isStopping } = this.options.shard.gate
    if (isStopping) refuse(request, new StreamBusError('SHUTTING_DOWN', 'the broker is being stopped'))
    else if (failure !== undefined) refuse(request, unavailable(failure.message))
    else if (this.refusal !== undefined) refuse(request, this.refusal)
    else if (this.replay !== undefined || this.waiting.length > 0) this.wait(request)
    else if (this.machine !== undefined) this.step(this.machine, request)
    else refuse(request, new StreamBusError('NOT_COORDINATOR', 'this broker does not coordinate the group'))
    return true
  }

  private wait(request: HostRequest): void {
    const { waitingGroupRequests, waitingGroupBytes } = fixedLimits
    if (this.waiting.length >= waitingGroupRequests || this.waitingBytes + request.body.length > waitingGroupBytes) {
      return refuse(request, unavailable('the coordinator is loading, and many requests wait for it'))
    }
    this.waiting.push({ ...request, body: request.body.slice() })
    this.waitingBytes += request.body.length
  }

  private step(machine: Machine, request: HostRequest): void {
    const { nowMs, steadyMs } = this.options.clock
    const callId = this.nextCallId++
    this.unanswered.set(callId, request)
    const { api, body, owner, requester } = request
    const { principal, address, readable } = requester
    try {
      machine.step({ callId, api, body, principal, address, owner, readable }, nowMs, steadyMs)
      this.takeEffects(machine)
    } catch (error) {
      const failure = new StreamBusError('UNKNOWN_SERVER_ERROR', 'the coordinator failed at this request')
      if (this.unanswered.delete(callId)) refuse(request, failure)
      this.startOver(`a request failed: ${stackOf(error)}`)
    }
  }

  /** The records of one step stay together: they go into one batch. */
  private takeEffects(machine: Machine): void {
    const { records, replies, events, notes } = machine.takeEffects()
    const { builder } = this
    for (const { key, value } of records) builder.append(key, value, this.options.clock.nowMs)
    for (const reply of replies) this.held.replies.push(reply)
    for (const event of events) this.held.events.push(event)
    if (notes !== undefined) this.held.notes.push(...notes)
    if (entryBytes(builder.sizeBytes) > this.partition.ring.largestEntryBytes) {
      this.startOver('a change was too large to store')
    } else if (builder.sizeBytes >= this.sharedBytes) this.flush()
  }

  private get sharedBytes(): number {
    return Math.min(sharedBatchBytes, this.partition.ring.largestEntryBytes / 4)
  }

  /**
   * Reloads the machine when it holds a change that isn't stored, or half of one after a bug. No client has seen that
   * change, so the log is still correct. One request must not bring down the broker for everyone else.
   */
  private startOver(why: string): void {
    this.options.log('error', `${this.partition.name}: the coordinator loads again, because ${why}`)
    this.unlead('COORDINATOR_NOT_AVAILABLE', 'the coordinator of the group loads again')
    this.lead()
  }

  // ---- turns

  /** Does one slice of the work that `hasWork` reports. */
  work(): void {
    if (this.replay !== undefined || this.waiting.length > 0) this.load()
    else this.writeCheckpoint()
  }

  /** Loads a slice or, after the last one, serves the waiting requests. */
  private load(): void {
    const { machine, replay } = this
    if (machine === undefined) return
    if (replay === undefined) return this.serveWaiting(machine)
    if (!this.canLoad) return
    try {
      if (replay.step(loadSliceBytes, (batch) => machine.apply(batch))) return
    } catch (error) {
      return this.refuseAll(error)
    }
    const { nowMs, steadyMs } = this.options.clock
    this.replay = undefined
    this.checkpoint = new Checkpoint(this.partition, replay.readBytes)
    machine.finishLoading(nowMs, steadyMs)
    this.takeEffects(machine)
    this.serveWaiting(machine)
  }

  /** In a replica set, what an earlier machine wrote can be read only once it is agreed. */
  private get canLoad(): boolean {
    const { partition } = this
    return partition.set === undefined || partition.isAgreed(partition.logEndOffset)
  }

  private serveWaiting(machine: Machine): void {
    // A step may end with `unlead`, which refuses all that are still in the queue.
    while (this.waiting.length > 0 && this.isServing) {
      const request = this.waiting.shift()!
      this.waitingBytes -= request.body.length
      this.step(machine, request)
    }
  }

  /**
   * Refuses all requests because the stored state can't be read. A coordinator that guessed could skip records that
   * nobody has read.
   */
  private refuseAll(error: unknown): void {
    if (!StreamBusError.is(error)) throw error
    const refusal = damagedStateError(this.partition.identity, error.message)
    const what = refusal.message
    const command = deleteDamagedCommand(this.partition.identity)
    const loss =
      this.partition.identity.topicName === '__transaction_state'
        ? 'its open transactions hang until you abort them'
        : 'these groups begin without committed offsets'
    const remedy = `${error.remedy} Or accept that ${loss}: ${command}`
    this.options.log('error', `${what}. ${remedy}`)
    this.unlead('COORDINATOR_NOT_AVAILABLE', what)
    this.refusal = refusal
    this.damagedStart = this.partition.logStartOffset
  }

  /** Handles deadlines. Call it once the pending requests are served. For `trustedMs`, see Machine.tick. */
  tick(trustedMs: number): void {
    const { machine } = this
    const { nowMs, steadyMs } = this.options.clock
    if (machine === undefined || !this.isServing || machine.nextDeadlineMs > steadyMs) return
    machine.tick(nowMs, steadyMs, trustedMs)
    this.takeEffects(machine)
  }

  topicsChanged(): void {
    const { machine } = this
    if (machine === undefined || this.replay !== undefined) return
    machine.topicsChanged(this.options.clock.nowMs, this.options.clock.steadyMs)
    this.takeEffects(machine)
  }

  /** Writes a slice of a checkpoint, if one is due. */
  private writeCheckpoint(): void {
    const { machine, checkpoint } = this
    // A slice gets its own batch, because together with the steps' records it might be too large.
    this.flush()
    if (machine === undefined || checkpoint === undefined || !this.isServing) return
    const slice = checkpoint.nextSlice(machine, this.sharedBytes)
    if (slice === undefined) return
    for (const { key, value } of slice) this.builder.append(key, value, this.options.clock.nowMs)
    this.flush()
    checkpoint.appended()
  }

  /** True if the machine can take steps: it has loaded, and the journal had space for the last step. */
  private get isServing(): boolean {
    const { failure, isStopping } = this.options.shard.gate
    return this.replay === undefined && !this.isFull && failure === undefined && !isStopping
  }

  /** True if requests are waiting for the machine to load. */
  get hasWaiting(): boolean {
    return this.waiting.length > 0 && (this.replay === undefined ? this.isServing : this.canLoad)
  }

  /** True if there is work to do right away, even without a request. */
  get hasWork(): boolean {
    if (this.replay !== undefined) return this.canLoad
    return this.isServing && (this.waiting.length > 0 || this.checkpoint?.hasWork === true)
  }

  /** After `flush`: true if only a request, a change of topics or of the lead, or its deadline can give it work. */
  get mayRest(): boolean {
    if (this.machine === undefined) return true
    const isDone = this.isServing && this.waiting.length === 0 && this.checkpoint?.isPending !== true
    return isDone && this.nextDeadlineMs > this.options.clock.steadyMs
  }

  /** Measured on the coordinators' clock. */
  get nextDeadlineMs(): number {
    return this.isServing && this.machine !== undefined ? this.machine.nextDeadlineMs : Number.POSITIVE_INFINITY
  }

  // ---- storing, answering

  /** Appends the steps' records to the open commit, and releases their replies once that is agreed. */
  flush(): void {
    const { partition, builder, held } = this
    if (builder.isEmpty && held.replies.length === 0 && held.events.length === 0) return
    if (partition.servingEpoch !== this.epoch) return void this.followLeader()
    const callId = this.nextCompletion
    if (builder.isEmpty) {
      const { logEndOffset } = partition
      if (partition.set === undefined && partition.isAgreed(logEndOffset)) {
        this.held = nothingHeld()
        return this.answer(held)
      }
      partition.awaitAgreement(this, callId, logEndOffset)
    } else {
      const bytes = builder.finish()
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
      const code = partition.append(this.batch.set(bytes, view, 0, bytes.length), Origin.coordinator, this, callId)
      this.isFull = code === noJournalSpace
      if (code === noJournalSpace) return
      if (code !== 0) return this.giveUp(code)
      this.checkpoint?.grew(bytes.length)
      if (builder.memoryBytes > keptBuilderBytes) this.builder = new RecordBatchBuilder(1024)
      else builder.reset()
    }
    this.nextCompletion++
    this.unagreed.set(callId, held)
    this.held = nothingHeld()
  }

  /** Sends the held replies, whose records can't be rolled back any more. */
  agreed(callId: number): void {
    const held = this.unagreed.get(callId)
    this.unagreed.delete(callId)
    if (held !== undefined) this.answer(held)
  }

  /** Called when the shard has stopped writing, or another broker leads. */
  takenBack(_ticket: number, _replica: Replica, code: number): void {
    this.giveUp(code)
  }

  private giveUp(code: number): void {
    const { name, message } = StreamBusError.fromCode(code, '')
    if (name === 'NOT_LEADER_OR_FOLLOWER' || name === 'NOT_ENOUGH_REPLICAS' || name === 'MESSAGE_TOO_LARGE') {
      // If this broker still leads, the machine is loaded again in the next turn.
      this.epoch = -1
      return this.unlead()
    }
    const isStopping = name === 'SHUTTING_DOWN'
    this.unlead(isStopping ? name : 'COORDINATOR_NOT_AVAILABLE', message)
    if (!isStopping) this.refusal = unavailable(message)
  }

  private answer({ replies, events, notes }: Held): void {
    for (const { callId, code, message, body } of replies) {
      const address = this.unanswered.get(callId)
      this.unanswered.delete(callId)
      if (address === undefined) continue
      const { port, requestId, requester } = address
      const answer = code === 0 ? body : encodeUtf8(message)
      if (answer.length > shortAnswerBytes && port.answers.isFullFor(requester.principal)) {
        refuse(address, unavailable('many long answers wait to be sent'))
      } else port.coordinated(requestId, code, answer, requester.principal)
    }
    if (events.length > 0) this.options.onEvents(events)
    for (const line of notes) this.options.onNote(line)
  }
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}

function unavailable(message: string): StreamBusError {
  return new StreamBusError('COORDINATOR_NOT_AVAILABLE', message)
}

function refuse({ port, requestId }: ReplyAddress, error: StreamBusError): void {
  port.coordinated(requestId, error.code, errorBytesOf(error))
}
