/**
 * Sends the heartbeats of all consumers of a process, from a thread that a busy program can't stop.
 * Runs on: a worker of clients and browsers. Touches: its sockets and timers.
 *
 * It does not speak the protocol: it gets ready-made frames, repeats them, and passes the answers on. The last four
 * bytes of a heartbeat say for how long the program has made no progress; they are all that it writes. The program's
 * thread tells it of progress, so a program that hangs falls silent here.
 */

import type { TlsOptions } from '../platform/platform.js'

/** What a thread is told. */
export type HeartbeatCommand =
  /** Opens a line to a broker, or opens it again elsewhere. `opening` holds requests with `answerCount` answers. */
  | { readonly kind: 'open'; readonly channel: number; readonly address: ChannelAddress; readonly opening: Opening }
  /** Other brokers of the cluster, which the line tries in turn when its own fails. */
  | { readonly kind: 'spares'; readonly channel: number; readonly urls: readonly string[] }
  | { readonly kind: 'close'; readonly channel: number }
  | {
      readonly kind: 'beat'
      readonly channel: number
      readonly beat: number
      readonly frame: Uint8Array
      everyMs: number
    }
  | { readonly kind: 'end'; readonly channel: number; readonly beat: number }
  /** The program has taken something to work on, or waits. */
  | { readonly kind: 'progress'; readonly channel: number; readonly beat: number; readonly isWaiting: boolean }

export interface ChannelAddress {
  readonly url: string
  /** Of Node.js only. */
  readonly tls: TlsOptions | undefined
}

export interface Opening {
  readonly frame: Uint8Array
  readonly answerCount: number
}

/** What a thread tells: a frame that came. */
export interface HeartbeatReply {
  readonly channel: number
  /** When the heartbeat was sent that it answers: the answer may have waited in a frozen process. */
  readonly askedAtMs: number
  readonly frame: Uint8Array
}

export interface HeartbeatSocket {
  send(frame: Uint8Array): void
  /** At once; `ended` is not called. */
  close(): void
}

export interface SocketEvents {
  opened(): void
  received(frame: Uint8Array): void
  /** Called once. */
  ended(): void
}

export type OpenHeartbeatSocket = (address: ChannelAddress, events: SocketEvents) => HeartbeatSocket

interface Beat {
  frame: Uint8Array
  readonly timer: ReturnType<typeof setInterval>
  /** Undefined: the program waits. */
  progressAtMs: number | undefined
}

const firstRetryMs = 100
const maxRetryMs = 2000
/** So many unanswered heartbeats of each member mean that the connection is dead. */
const maxUnanswered = 3
/** With another broker at hand, an answer may take this long. Each miss doubles it, for the sake of slow networks. */
const firstAnswerTimeoutMs = 1500
/** So many refused heartbeats of each member in a row mean that the broker can't reach the coordinator. */
const maxRefused = 2
/** The flag `error` of a frame's first message. */
const errorFlag = { position: 7, bit: 2 }

/** The connection to one broker, for all members there. */
class HeartbeatChannel {
  readonly beats = new Map<number, Beat>()
  private readonly openSocket: OpenHeartbeatSocket
  private readonly onFrame: (frame: Uint8Array, askedAtMs: number) => void
  private address: ChannelAddress | undefined
  private opening: Opening | undefined
  private socket: HeartbeatSocket | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  private answerTimer: ReturnType<typeof setTimeout> | undefined
  private retryMs = firstRetryMs
  private answerTimeoutMs = firstAnswerTimeoutMs
  private refusedCount = 0
  private spares: readonly string[] = []
  private failureCount = 0
  /** Answers to the opening that are missing; the broker takes heartbeats after them. */
  private missingAnswers = 0
  /** When the unanswered heartbeats were sent. Their answers come in this order. */
  private unanswered: number[] = []

  constructor(openSocket: OpenHeartbeatSocket, onFrame: HeartbeatChannel['onFrame']) {
    this.openSocket = openSocket
    this.onFrame = onFrame
  }

  open(address: ChannelAddress, opening: Opening): void {
    this.close()
    this.address = address
    this.opening = opening
    this.spares = []
    this.failureCount = 0
    this.connect()
  }

  setSpares(urls: readonly string[]): void {
    this.spares = urls
    this.awaitAnswer()
  }

  private connect(): void {
    const { frame, answerCount } = this.opening!
    this.missingAnswers = answerCount
    this.unanswered = []
    this.refusedCount = 0
    const urls = [this.address!.url, ...this.spares]
    const address = { ...this.address!, url: urls[this.failureCount % urls.length]! }
    const socket = this.openSocket(address, {
      opened: () => socket.send(frame),
      received: (answer) => this.received(answer),
      ended: () => this.connectLater(),
    })
    this.socket = socket
    this.awaitAnswer()
  }

  private awaitAnswer(): void {
    const isDue = this.socket !== undefined && (this.missingAnswers > 0 || this.unanswered.length > 0)
    if (!isDue || this.spares.length === 0) return
    this.answerTimer ??= setTimeout(() => {
      this.answerTimeoutMs = Math.min(4 * firstAnswerTimeoutMs, 2 * this.answerTimeoutMs)
      this.connectLater()
    }, this.answerTimeoutMs)
  }

  private stopWaiting(): void {
    clearTimeout(this.answerTimer)
    this.answerTimer = undefined
  }

  private connectLater(): void {
    this.close()
    this.failureCount++
    this.timer = setTimeout(() => this.connect(), this.retryMs * (0.5 + Math.random() / 2))
    this.retryMs = Math.min(maxRetryMs, this.retryMs * 2)
  }

  private received(frame: Uint8Array): void {
    this.stopWaiting()
    const wasOpening = this.missingAnswers > 0
    if (wasOpening) this.missingAnswers -= messagesIn(frame)
    if (wasOpening && this.missingAnswers <= 0) for (const beat of this.beats.values()) this.send(beat)
    const askedAtMs = this.unanswered[0] ?? 0
    if (!wasOpening) this.unanswered.splice(0, messagesIn(frame))
    this.onFrame(frame, askedAtMs)
    if (!wasOpening) this.checkAnswers(frame)
    this.awaitAnswer()
  }

  private checkAnswers(answers: Uint8Array): void {
    if (((answers[errorFlag.position] ?? 0) & errorFlag.bit) === 0) {
      this.refusedCount = 0
      this.retryMs = firstRetryMs
      this.answerTimeoutMs = firstAnswerTimeoutMs
      return
    }
    this.refusedCount += messagesIn(answers)
    if (this.spares.length > 0 && this.refusedCount >= maxRefused * this.beats.size) this.connectLater()
  }

  send({ frame, progressAtMs }: Beat): void {
    const { socket } = this
    if (socket === undefined || this.missingAnswers > 0) return
    // With another broker at hand, it does not wait until the session is over.
    const unansweredLimit = this.spares.length > 0 ? 1 : maxUnanswered
    if (this.unanswered.push(Date.now()) > unansweredLimit * this.beats.size) return this.connectLater()
    const idleMs = progressAtMs === undefined ? 0 : performance.now() - progressAtMs
    new DataView(frame.buffer, frame.byteOffset).setUint32(frame.length - 4, Math.min(idleMs, 0xffffffff))
    socket.send(frame)
    this.awaitAnswer()
  }

  close(): void {
    clearTimeout(this.timer)
    this.stopWaiting()
    this.socket?.close()
    this.socket = undefined
  }
}

/** Each message begins with the length of the rest. */
function messagesIn(frame: Uint8Array): number {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
  let count = 0
  for (let position = 0; position + 4 <= frame.length; position += 4 + view.getUint32(position)) count++
  return count
}

export class HeartbeatSender {
  private readonly channels = new Map<number, HeartbeatChannel>()
  private readonly openSocket: OpenHeartbeatSocket
  private readonly onReply: (reply: HeartbeatReply) => void

  constructor(openSocket: OpenHeartbeatSocket, onReply: (reply: HeartbeatReply) => void) {
    this.openSocket = openSocket
    this.onReply = onReply
  }

  take(command: HeartbeatCommand): void {
    const channel = this.channelOf(command.channel)
    if (command.kind === 'open') return channel.open(command.address, command.opening)
    if (command.kind === 'spares') return channel.setSpares(command.urls)
    if (command.kind === 'close') {
      for (const { timer } of channel.beats.values()) clearInterval(timer)
      channel.close()
      return void this.channels.delete(command.channel)
    }
    const beat = channel.beats.get(command.beat)
    if (command.kind === 'beat') {
      if (beat === undefined) this.begin(channel, command.beat, command.frame, command.everyMs)
      else beat.frame = command.frame
    } else if (command.kind === 'progress') {
      if (beat !== undefined) beat.progressAtMs = command.isWaiting ? undefined : performance.now()
    } else {
      clearInterval(beat?.timer)
      channel.beats.delete(command.beat)
    }
  }

  private channelOf(number: number): HeartbeatChannel {
    const channel =
      this.channels.get(number) ??
      new HeartbeatChannel(this.openSocket, (frame, askedAtMs) => this.onReply({ channel: number, frame, askedAtMs }))
    this.channels.set(number, channel)
    return channel
  }

  private begin(channel: HeartbeatChannel, number: number, frame: Uint8Array, everyMs: number): void {
    const beat: Beat = { frame, progressAtMs: performance.now(), timer: setInterval(() => channel.send(beat), everyMs) }
    channel.beats.set(number, beat)
  }
}
