/**
 * The program's end of the thread that sends heartbeats: one thread for the process, in it one line for each client.
 * Runs on: main thread of clients, browsers. Touches: the thread.
 *
 * Where no thread can be started, nothing happens here: `Heartbeat` notices that no answers come, and sends by itself.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  type GroupHeartbeatResponse,
  readErrorBody,
  readGroupHeartbeatResponse,
  writeAuthenticateRequest,
  writeGroupHeartbeatRequest,
  writeHelloRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag, readFrame } from '#core/wire/protocol/frame.js'
import type { Connection } from '../connection.js'
import type { HeartbeatThread, StartHeartbeats } from '../platform/platform.js'
import type { MemberIdentity } from './heartbeat.js'
import type { Opening, HeartbeatReply, HeartbeatCommand } from './heartbeat-sender.js'
import { browserHeartbeats } from './thread-source.generated.js'

export interface BeatListener {
  answered(response: GroupHeartbeatResponse, askedAtMs: number): void
  refused(error: StreamBusError): void
}

/** How long to wait before a new token is asked for, when the broker refused the last. */
const newTokenAfterMs = 1000
const idleThreadMs = 2000
/** The thread counts answers, and later versions bring pushes. */
const protocolVersion = 2

const channels = new Map<number, HeartbeatProxy>()
const channelOf = new WeakMap<Connection, HeartbeatProxy>()
let starting: Promise<void> | undefined
/** Undefined: it has not started yet, or may not run here. */
let thread: HeartbeatThread | undefined
let endTimer: ReturnType<typeof setTimeout> | undefined
let nextNumber = 1

/** A browser's workers; this file is checked without the types of browsers, too. */
interface BrowserWorker {
  onmessage: ((event: { readonly data: HeartbeatReply }) => void) | null
  postMessage(message: HeartbeatCommand): void
  terminate(): void
}

/** Pages may forbid workers: then this throws, or the worker fails later. */
const startInBrowser: StartHeartbeats = (onReply) => {
  const { Worker } = globalThis as unknown as { readonly Worker: new (url: string) => BrowserWorker }
  const worker = new Worker(URL.createObjectURL(new Blob([browserHeartbeats], { type: 'text/javascript' })))
  worker.onmessage = ({ data }) => onReply(data)
  return { post: (command) => worker.postMessage(command), end: () => worker.terminate() }
}

export class HeartbeatProxy {
  private readonly connection: Connection
  private readonly number = nextNumber++
  private readonly listeners = new Map<number, BeatListener>()
  /** For a thread that starts late. */
  private readonly commands = new Map<number, HeartbeatCommand>()
  private url = ''
  /** As the thread knows them, joined. Undefined: its line is not open. */
  private spares: string | undefined
  private opened: Promise<void> = Promise.resolve()

  private constructor(connection: Connection) {
    this.connection = connection
  }

  /** The line of a client, for all its members. */
  static of(connection: Connection): HeartbeatProxy {
    const channel = channelOf.get(connection) ?? new HeartbeatProxy(connection)
    channelOf.set(connection, channel)
    return channel
  }

  /**
   * Starts the thread and the connection, if they are not there. Once this resolves, heartbeats go out by themselves,
   * whatever the program does. Never rejects.
   */
  prepare(): Promise<void> {
    if (this.url === '') this.opened = this.open()
    return this.opened
  }

  /** Begins to send the heartbeats of a member; returns their number. */
  begin(member: MemberIdentity, everyMs: number, listener: BeatListener): number {
    const beat = nextNumber++
    void this.prepare()
    this.listeners.set(beat, listener)
    this.set(beat, member, everyMs)
    return beat
  }

  set(beat: number, member: MemberIdentity, everyMs: number): void {
    const writer = new FrameWriter()
    writeGroupHeartbeatRequest(writer.begin(Api.GroupHeartbeat, 0, beat), { ...member, idleMs: 0 })
    writer.end()
    const command: HeartbeatCommand = {
      kind: 'beat',
      channel: this.number,
      beat,
      frame: writer.view().slice(),
      everyMs,
    }
    this.commands.set(beat, command)
    thread?.post(command)
  }

  /** The program takes something, or waits. The thread knows before this returns, and the program may hang. */
  progress(beat: number, isWaiting: boolean): void {
    thread?.post({ kind: 'progress', channel: this.number, beat, isWaiting })
  }

  end(beat: number): void {
    this.listeners.delete(beat)
    this.commands.delete(beat)
    thread?.post({ kind: 'end', channel: this.number, beat })
    this.endIfUnused()
  }

  /** Ends the connection unless a member needs it, also one that was prepared for a member who never came. */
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

  /** The thread must know other brokers beforehand: its own may fail while the program is busy. */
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
      // The last member has left meanwhile.
      if (channels.get(this.number) !== this) return
      const opening = openingOf(this.connection.clientName, token)
      thread.post({ kind: 'open', channel: this.number, address: { url: this.url, tls }, opening })
      this.spares = ''
      for (const command of this.commands.values()) thread.post(command)
    } catch {
      // The program's own function has no token now.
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
        if (header.api === Api.GroupHeartbeat) listener?.answered(readGroupHeartbeatResponse(body), askedAtMs)
        return
      }
      const { code, message } = readErrorBody(body)
      if (header.api === Api.GroupHeartbeat) listener?.refused(StreamBusError.fromCode(code, message))
      else this.openLater()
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
 * Programs that make one consumer after the other need not start it each time. Not much later: Node.js 22 and 24
 * sometimes keep a process alive for a thread that should not.
 */
function endThreadLater(): void {
  clearTimeout(endTimer)
  endTimer = setTimeout(() => {
    if (channels.size > 0) return
    thread?.end()
    thread = undefined
    starting = undefined
  }, idleThreadMs)
  // A timer of Node.js would keep the process alive.
  ;(endTimer as { unref?(): void }).unref?.()
}

/** As every connection begins. */
function openingOf(clientName: string, token: string | undefined): Opening {
  const writer = new FrameWriter()
  // Numbers of beats are larger only by chance: answers are told apart by their api.
  writeHelloRequest(writer.begin(Api.Hello, 0, 1), { protocolVersion, clientName })
  writer.end()
  if (token !== undefined) {
    writeAuthenticateRequest(writer.begin(Api.Authenticate, 0, 2), { mechanism: 'TOKEN', token })
    writer.end()
  }
  return { frame: writer.view().slice(), answerCount: writer.messageCount }
}
