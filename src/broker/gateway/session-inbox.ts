/**
 * Takes one WebSocket's frames through the thread's gate, in order. While many of them wait, the socket isn't read, so
 * a flood stays in its sender's TCP buffers.
 * Runs on: main. Touches: its socket's flow control.
 */
import { type Block, snugSizeFor, threadBlocks } from '#core/base/bytes/block-pool.js'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Account } from '#core/frontend/fair/account.js'
import { receiveMsPerByte, type ThreadGate, turnMs } from '#core/frontend/fair/thread-gate.js'
import type { Socket } from './transport.js'

export interface InboxOwner {
  readonly account: Account
  readonly isAuthenticated: boolean
  readonly isClosed: boolean
  readonly isRejected: boolean
  /** Processes a frame, or its first messages, and returns the bytes consumed. It must not keep them. */
  takeFrame(bytes: Uint8Array, isBinary: boolean): number
  /** Returns the size of the frame's first message if that is a binary Produce, or 0. */
  leadingProduceBytes(bytes: Uint8Array): number
  fail(error: StreamBusError): void
  onClose(): void
}

interface InboxContext {
  readonly turns: ThreadGate
  readonly config: { readonly maxFrameBytes: number }
}

interface Frame {
  bytes: Uint8Array
  /** Has the bytes, if they are from the pool. */
  readonly block: Block | undefined
  readonly isBinary: boolean
  next: Frame | undefined
}

/** The heap that each waiting frame takes. */
const frameOverheadBytes = 256
const pooledFromBytes = 1024
const pauseBytes = 32 * 1024
/** From this size on, keeping a batch for later costs as much as passing it to its shard. */
const bulkBytes = 8 * 1024
const receiveMsPerFrame = 0.002
/** A login can't wait, because the transport drops a peer that sends much before it has logged in. */
const loginFrames = 2
/** uWebSockets.js confirms a close at once. A long step then keeps a JSON request ahead of the next connection's. */
const lastTextMs = 2000

export class SessionInbox {
  /** A producer with acks=0 leaves as soon as it has sent everything, so its frames are still taken. */
  hasPeerLeft = false
  private readonly owner: InboxOwner
  private readonly socket: Pick<Socket, 'pause' | 'resume'>
  private readonly context: InboxContext
  private first: Frame | undefined
  private last: Frame | undefined
  private count = 0
  private sizeBytes = 0
  private earlyFrames = 0
  private holdCount = 0
  private isAtGate = false
  private isPaused = false
  /** What it cost to receive the frames that came out of turn. The next read of the socket will cost about as much. */
  private receiveMs = 0
  private onTaken: (() => void) | undefined

  constructor(owner: InboxOwner, socket: SessionInbox['socket'], context: InboxContext) {
    this.owner = owner
    this.socket = socket
    this.context = context
  }

  get isWaiting(): boolean {
    return this.count > 0 || this.isPaused
  }

  get isHeld(): boolean {
    return this.holdCount > 0
  }

  get heldBytes(): number {
    return this.sizeBytes + frameOverheadBytes * this.count
  }

  /** `bytes` are needed during the call only. */
  receive(bytes: Uint8Array, isBinary: boolean): void {
    const { owner } = this
    const { turns } = this.context
    const isFirst = this.count === 0 && !this.isHeld
    const isProduce = owner.leadingProduceBytes(bytes) > 0
    const { account } = owner
    const isInTurn = isFirst && (isProduce ? turns.tryEnterBriefly(account, 'frame') : turns.tryEnter(account, 'frame'))
    const isTaken = isInTurn || (isFirst && this.cannotWait(bytes))
    if (isTaken) turns.enter(account, 'frame')
    const takenBytes = isTaken ? owner.takeFrame(bytes, isBinary) : 0
    if (isProduce) turns.leave()
    if (isInTurn) turns.reserve(bytes.length * receiveMsPerByte)
    else this.receiveMs += receiveMsPerFrame + bytes.length * receiveMsPerByte
    if (!isTaken || takenBytes < bytes.length) this.keep(bytes.subarray(takenBytes), isBinary)
    else if (!isInTurn) this.pause()
    this.requestStep()
  }

  /** Takes nothing more until the promise has settled. */
  holdUntil(ready: Promise<unknown>): void {
    const release = (): void => {
      this.holdCount--
      this.requestStep()
    }
    this.holdCount++
    ready.then(release, release)
  }

  /** Calls `task` when no frame waits for a turn. Frames that are held don't count, since that may take hours. */
  whenTaken(task: () => void): void {
    this.onTaken = this.mayTake ? task : undefined
    if (!this.mayTake) task()
  }

  /** For a client that has left: takes its batches, and one turn's worth of other requests, at once. */
  takeLast(): void {
    const { owner } = this
    const endMs = performance.now() + turnMs
    const text = this.socket.pause === undefined && this.first?.isBinary === false ? this.first : undefined
    const hasTime = (): boolean => performance.now() < endMs + (this.first === text ? lastTextMs : 0)
    while (this.mayTake && (hasTime() || owner.leadingProduceBytes(this.first!.bytes) > 0)) {
      this.context.turns.enter(owner.account, 'frame')
      this.takeFirst()
    }
  }

  /** Whether the session must stay until its frames are taken. */
  get outlivesPeer(): boolean {
    return this.hasPeerLeft && this.count > 0 && !this.owner.isRejected
  }

  clear(): void {
    this.first = this.last = undefined
    this.count = this.sizeBytes = 0
  }

  private get mayTake(): boolean {
    return this.count > 0 && !this.isHeld && !this.owner.isRejected
  }

  private cannotWait(bytes: Uint8Array): boolean {
    const { owner } = this
    if (!owner.isAuthenticated) return this.earlyFrames++ < loginFrames
    if (this.socket.pause !== undefined) return !this.isPaused && owner.leadingProduceBytes(bytes) >= bulkBytes
    // Without a way to pause, the batches of a fast producer would pile up until it is disconnected.
    return owner.leadingProduceBytes(bytes) > 0
  }

  private keep(bytes: Uint8Array, isBinary: boolean): void {
    if (this.owner.isClosed || this.owner.isRejected) return
    const sizeBytes = this.sizeBytes + bytes.length
    const maxBytes = 2 * this.context.config.maxFrameBytes
    // A paused socket delivers only what it had already read.
    if (this.socket.pause === undefined && sizeBytes > maxBytes)
      return this.refuse(`${sizeBytes} bytes of requests wait for their turn; at most ${maxBytes} may`)
    if (this.count >= fixedLimits.waitingFrames) return this.refuse(`${this.count} frames wait for their turn`)
    const { length } = bytes
    const block = length >= pooledFromBytes ? threadBlocks.take(length, snugSizeFor(length)) : undefined
    const frame = {
      bytes: block?.bytes.subarray(0, length) ?? new Uint8Array(length),
      block,
      isBinary,
      next: undefined,
    }
    copyBytes(bytes, frame.bytes, 0)
    if (this.last === undefined) this.first = frame
    else this.last.next = frame
    this.last = frame
    this.count++
    this.sizeBytes = sizeBytes
    if (this.heldBytes >= pauseBytes) this.pause()
  }

  private refuse(why: string): void {
    this.owner.fail(new StreamBusError('THROTTLING_QUOTA_EXCEEDED', why))
  }

  private pause(): void {
    if (this.isPaused || this.socket.pause === undefined || this.owner.isClosed) return
    this.isPaused = true
    this.socket.pause()
  }

  private requestStep(): void {
    const { owner } = this
    if (!this.isWaiting || this.isAtGate || this.isHeld || owner.isClosed || owner.isRejected) return
    this.isAtGate = true
    this.context.turns.wait(owner.account, 'frame', () => this.step(), this)
  }

  private step(): void {
    const { turns } = this.context
    this.isAtGate = false
    while (this.mayTake) {
      this.takeFirst()
      if (turns.isOver()) break
    }
    if (this.onTaken !== undefined) this.whenTaken(this.onTaken)
    if (this.hasPeerLeft && !this.outlivesPeer) return this.owner.onClose()
    if (this.count > 0 || this.isHeld || this.owner.isClosed) return this.requestStep()
    turns.reserve(this.receiveMs)
    this.receiveMs = 0
    if (!this.isPaused) return
    this.isPaused = false
    this.socket.resume?.()
  }

  private takeFirst(): void {
    const frame = this.first!
    const takenBytes = this.owner.takeFrame(frame.bytes, frame.isBinary)
    if (frame === this.first) this.consume(takenBytes)
  }

  private consume(sizeBytes: number): void {
    const frame = this.first!
    this.sizeBytes -= sizeBytes
    if (sizeBytes < frame.bytes.length) return void (frame.bytes = frame.bytes.subarray(sizeBytes))
    this.first = frame.next
    if (frame.block !== undefined) threadBlocks.release(frame.block)
    if (--this.count === 0) this.last = undefined
  }
}
