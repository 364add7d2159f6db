/**
 * The program's side of the heartbeat thread. There is one thread per process, with one channel per client.
 * Runs on: main thread of clients, browsers. Touches: the thread.
 *
 * Where no thread can be started, this does nothing. `Heartbeat` notices the missing responses and sends the heartbeats
 * itself.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type GroupHeartbeatResponse,
  readErrorBody,
  readGroupHeartbeatResponse,
  readRenewJobsResponse,
  writeAuthenticateRequest,
  writeGroupHeartbeatRequest,
  writeHelloRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag, readFrame } from '#core/wire/protocol/frame.js'
import type { Connection } from '../connection.js'
import type { HeartbeatThread, StartHeartbeats } from '../platform/platform.js'
import { tokenListeners } from '../token-renewal.js'
import type { MemberIdentity } from './heartbeat.js'
import type { Opening, HeartbeatReply, HeartbeatCommand } from './heartbeat-sender.js'
import { browserHeartbeats } from './thread-source.generated.js'

export interface BeatListener {
  answered(response: GroupHeartbeatResponse, askedAtMs: number): void
  refused(error: StreamBusError): void
}

/** A queue's worker learns how many locks it had when the renewal arrived. */
export interface RenewalListener {
  renewed(lockCount: number, askedAtMs: number): void
}

/** How long to wait before asking for a new token after the broker refused the last one. */
const newTokenAfterMs = 1000
const idleThreadMs = 2000
/** The thread counts responses, and later protocol versions would add pushes. */
const protocolVersion = 2

const channels = new Map<number, HeartbeatProxy>()
const channelOf = new WeakMap<Connection, HeartbeatProxy>()
let starting: Promise<void> | undefined
/** Undefined if the thread has not started yet or can't run here. */
let thread: HeartbeatThread | undefined
let endTimer: ReturnType<typeof setTimeout> | undefined
let nextNumber = 1

/** A browser's Worker, declared here because this file is also type-checked without the DOM types. */
interface BrowserWorker {
  onmessage: ((event: { readonly data: HeartbeatReply }) => void) | null
  postMessage(message: HeartbeatCommand): void
  terminate(): void
}

/** Pages may forbid workers, in which case this throws or the worker fails later. */
const startInBrowser: StartHeartbeats = (onReply) => {
  const { Worker } = globalThis as unknown as { readonly Worker: new (url: string) => BrowserWorker }
  const worker = new Worker(URL.createObjectURL(new Blob([browserHeartbeats], { type: 'text/javascript' })))
  worker.onmessage = ({ data }) => onReply(data)
  return { post: (command) => worker.postMessage(command), end: () => worker.terminate() }
}

export class HeartbeatProxy {
  private readonly connection: Connection
  private readonly number = nextNumber++
  private readonly listeners = new Map<number, Partial<BeatListener & RenewalListener>>()
  /** Kept for replay to a thread that starts late. */
  private readonly commands = new Map<number, HeartbeatCommand>()
  private url = ''
  /** The spare URLs last sent to the thread, joined. Undefined while the channel is not open. */
  private spares: string | undefined
  private opened: Promise<void> = Promise.resolve()

  private constructor(connection: Connection) {
    this.connection = connection
    // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
    nodeOnly: tokenListeners.set(connection, (token) => {
      const opening = openingOf(connection.clientName, token)
      if (this.spares !== undefined) thread?.post({ kind: 'renew', channel: this.number, opening })
    })
  }

  /** Returns the client's proxy, which all its members share. */
  static of(connection: Connection): HeartbeatProxy {
    const channel = channelOf.get(connection) ?? new HeartbeatProxy(connection)
    channelOf.set(connection, channel)
    return channel
  }

  /**
   * Starts the thread and the connection if needed. Once this resolves, heartbeats are sent whatever the program does.
   * Never rejects.
   */
  prepare(): Promise<void> {
    if (this.url === '') this.opened = this.open()
    return this.opened
  }

  /** Starts sending a member's heartbeats, and returns the number that identifies them. */
  begin(member: MemberIdentity, everyMs: number, listener: BeatListener): number {
    const beat = this.listen(listener)
    this.set(beat, member, everyMs)
    return beat
  }

  /** Keeps the channel open until `end`. */
  listen(listener: BeatListener | RenewalListener): number {
    const beat = nextNumber++
    void this.prepare()
    this.listeners.set(beat, listener)
    return beat
  }

  set(beat: number, member: MemberIdentity, everyMs: number): void {
    const writer = new FrameWriter()
    writeGroupHeartbeatRequest(writer.begin(Api.GroupHeartbeat, 0, beat), { ...member, idleMs: 0 })
    writer.end()
    this.repeat(beat, writer.view().slice(), everyMs)
  }

  /** The frame's correlation id must be `beat`. The thread overwrites its last four bytes. */
  repeat(beat: number, frame: Uint8Array, everyMs: number): void {
    const command: HeartbeatCommand = { kind: 'beat', channel: this.number, beat, frame, everyMs }
    this.commands.set(beat, command)
    thread?.post(command)
  }

  /**
   * Reports that the program is taking work or waiting. The message is posted before this returns, so the program may
   * hang afterwards.
   */
  progress(beat: number, isWaiting: boolean): void {
    thread?.post({ kind: 'progress', channel: this.number, beat, isWaiting })
  }

  pause(beat: number): void {
    this.commands.delete(beat)
    thread?.post({ kind: 'end', channel: this.number, beat })
  }

  end(beat: number): void {
    this.listeners.delete(beat)
    this.pause(beat)
    this.endIfUnused()
  }

  /** Closes the channel unless a member needs it, even if it was prepared for a member that never started. */
  endIfUnused(): void {
    if (this.listeners.size > 0 || this.url === '') return
    thread?.post({ kind: 'close', channel: this.number })
    channels.delete(this.number)
    this.url = ''
    this.spares = undefined
    if (channels.size === 0) endThreadLater()
  }

  /** The client may be connected to another broker now. */
  reconnected(): void {
    if (this.url !== '' && this.url !== this.connection.address.url) void this.open()
  }

  /** Gives the thread the other brokers in advance, because its own broker may fail while the program is busy. */
  shareSpares(): void {
    const urls = this.connection.cluster?.spareUrls
    if (urls === undefined || this.spares === undefined || this.spares === urls.join()) return
    this.spares = urls.join()
    thread?.post({ kind: 'spares', channel: this.number, urls })
  }

  /** Never rejects. */
  private async open(): Promise<void> {
    const { platform } = this.connection
    channels.set(this.number, this)
    this.url = this.connection.address.url
    starting ??= start(platform.startHeartbeats ?? startInBrowser)
    await starting
    if (thread === undefined) return
    try {
      const { tls, token } = await this.connection.credentials()
      // The last member left in the meantime.
      if (channels.get(this.number) !== this) return
      const opening = openingOf(this.connection.clientName, token)
      thread.post({ kind: 'open', channel: this.number, address: { url: this.url, tls }, opening })
      this.spares = ''
      for (const command of this.commands.values()) thread.post(command)
    } catch {
      // The program's token function failed.
      this.openLater()
    }
  }

  private openLater(): void {
    setTimeout(() => {
      if (this.listeners.size > 0) void this.open()
    }, newTokenAfterMs)
  }

  received({ frame, askedAtMs }: HeartbeatReply): void {
    readFrame(frame, (header, body) => {
      const listener = this.listeners.get(header.correlationId)
      if ((header.flags & MessageFlag.error) === 0) {
        if (header.api === Api.GroupHeartbeat) listener?.answered?.(readGroupHeartbeatResponse(body), askedAtMs)
        if (header.api === Api.RenewJobs) listener?.renewed?.(readRenewJobsResponse(body).jobs, askedAtMs)
        return
      }
      const { code, message } = readErrorBody(body)
      if (header.api === Api.GroupHeartbeat) listener?.refused?.(StreamBusError.fromCode(code, message))
      else if (header.api !== Api.RenewJobs) this.openLater()
    })
  }
}

/** Never rejects. */
async function start(startThread: StartHeartbeats): Promise<void> {
  try {
    thread = await startThread((reply) => channels.get(reply.channel)?.received(reply))
  } catch {
    // Some pages and sandboxes allow no threads.
  }
}

/**
 * Keeps the thread briefly, so that consecutive consumers don't restart it. The delay is short because Node.js 22 and
 * 24 sometimes keep a process alive for a thread that shouldn't do so.
 */
function endThreadLater(): void {
  clearTimeout(endTimer)
  endTimer = setTimeout(() => {
    if (channels.size > 0) return
    thread?.end()
    thread = undefined
    starting = undefined
  }, idleThreadMs)
  // In Node.js, the timer would keep the process alive.
  ;(endTimer as { unref?(): void }).unref?.()
}

/** Builds the handshake that starts every connection. */
function openingOf(clientName: string, token: string | undefined): Opening {
  const writer = new FrameWriter()
  // These correlation ids may collide with beat numbers, so responses are told apart by their api.
  writeHelloRequest(writer.begin(Api.Hello, 0, 1), { protocolVersion, clientName })
  writer.end()
  if (token !== undefined) {
    writeAuthenticateRequest(writer.begin(Api.Authenticate, 0, 2), { mechanism: 'TOKEN', token })
    writer.end()
  }
  return { frame: writer.view().slice(), answerCount: writer.messageCount }
}
