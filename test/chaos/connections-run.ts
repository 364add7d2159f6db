/**
 * Connections that hurt: thousands that idle, storms of them, ones that never finish what they began, and that do not
 * read; beside them a well-formed client, whose answers are timed.
 * Runs on: the process of a long run. Touches: a broker process, connections to it, a temporary folder.
 *
 * What must hold in each phase: the broker lives, the well-formed client is answered, and memory stays within what
 * docs/reference/memory.md says; at the end no handle is left and nothing acknowledged is lost. With `judgesSpeed`,
 * the client's P99 stays within `othersLimitMs` (`stormLimitMs` while all connect at once; `slowdownLimit` times what
 * it was alone, where that is more).
 */
import { connect as connectTcp, type Socket } from 'node:net'
import { setTimeout as pass } from 'node:timers/promises'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { connect } from '#src/client/index.js'
import { framed } from '../fuzz/messages.js'
import { RawWebSocket } from '../fuzz/raw-web-socket.js'
import { Bystander } from './bystander.js'
import { portsConnectedTo, type ProcessFacts, processFacts } from '../support/process-facts.js'
import { type LocalBroker, pidOf, startBrokerProcess, stopCleanly } from '../support/broker-processes.js'
import { inFolder } from './in-folder.js'
import { maxResidentBytes } from './memory-bound.js'

export interface ConnectionsOptions {
  readonly idle: number
  readonly storm: number
  readonly slowReaders: number
  readonly frontEnd: 'auto' | 'uws' | 'ws'
  readonly judgesSpeed: boolean
  readonly say?: (line: string) => void
}

const MiB = 2 ** 20
const idleTimeoutMs = 8000
/** Beyond the handshake's own limit of 10 s the server looks around every 5 s. */
const goneLimitMs = 45_000
const bytesPerIdleLimit = 64 * 1024
const othersLimitMs = 1000
const stormLimitMs = 3000
/** Where other programs take the machine's time: so many times what it was alone. */
const slowdownLimit = 20
/** Files of the topics that the run makes, and those of threads that start with the first need. */
const handlesOfTopics = 60
const handshakesAtATime = 250
const hello = framed(Api.Hello, 0, 1, Buffer.from('\x00\x01\x00\x04many', 'latin1'))

/** Throws with what did not hold. */
export function runConnections(options: ConnectionsOptions): Promise<void> {
  return inFolder('connections', (dataFolder) => new ConnectionsRun(options, dataFolder))
}

class ConnectionsRun {
  private readonly options: ConnectionsOptions
  private broker!: LocalBroker
  private readonly config
  private bystander: Bystander | undefined
  private aloneP99Ms = 0
  private readonly open: { destroy(): void }[] = []
  /** Of the connections that hurt. The bystander opens a produce socket whenever it gets fast enough. */
  private readonly ports = new Set<number>()

  constructor(options: ConnectionsOptions, dataFolder: string) {
    this.options = options
    this.config = {
      dataFolder,
      shards: 1,
      frontEnd: options.frontEnd,
      maxConnections: options.idle + options.storm + 1000,
      journalMemoryBytes: 16 * MiB,
      volatileMemoryBytes: 2 * MiB,
      maxSendBufferBytes: MiB,
      idleTimeoutMs,
    }
  }

  async run(): Promise<void> {
    this.broker = await startBrokerProcess(this.config)
    const { server } = this.broker
    this.bystander = await Bystander.open({ server, topic: 'kept', pauseMs: 5 })
    await pass(1500)
    this.aloneP99Ms = this.bystander.takeLatencies().p99
    this.say(`alone: P99 ${this.aloneP99Ms.toFixed(1)} ms`)
    const before = this.facts()
    await this.idle(before)
    await this.storm()
    await this.neverFinished(before)
    await this.slowReaders()
    await this.until('handles are closed', () => this.facts().openFiles <= before.openFiles + handlesOfTopics)
    await this.bystander.stop()
    const kept = await this.bystander.verify(server)
    await stopCleanly(this.broker)
    this.say(`end: ${kept} records kept, handles closed, stopped cleanly`)
  }

  async end(): Promise<void> {
    this.closeAll()
    await this.bystander?.stop().catch(() => undefined)
    await this.broker?.kill()
  }

  private say(line: string): void {
    this.options.say?.(line)
  }

  private facts(): ProcessFacts {
    return processFacts(pidOf(this.broker))
  }

  /** What the well-formed client saw since the last call; a short phase may end before its next answer. */
  private async judgeOthers(phase: string): Promise<string> {
    const bystander = this.bystander!
    const limitMs = Math.max(phase === 'storm' ? stormLimitMs : othersLimitMs, slowdownLimit * this.aloneP99Ms)
    const endMs = performance.now() + goneLimitMs
    let seen = bystander.takeLatencies()
    for (; seen.count === 0 && performance.now() < endMs; seen = bystander.takeLatencies()) await pass(5)
    if (bystander.failure !== undefined) {
      throw new Error(`${phase}: a well-formed client failed: ${bystander.failure.message}`)
    }
    const { count, p99, max } = seen
    if (count === 0) throw new Error(`${phase}: others had no answer in ${goneLimitMs} ms`)
    if (this.options.judgesSpeed && p99 > limitMs)
      throw new Error(`${phase}: others wait ${p99.toFixed(0)} ms; at most ${limitMs}`)
    return `others: P99 ${p99.toFixed(1)} ms, longest ${max.toFixed(0)}`
  }

  private judgeMemory(phase: string, connections: number): string {
    const { residentBytes } = this.facts()
    const bound = maxResidentBytes(brokerConfigOf(this.config), connections)
    if (residentBytes > bound) throw new Error(`${phase}: ${residentBytes} bytes of memory; the bound is ${bound}`)
    return `${Math.round(residentBytes / MiB)} MiB of at most ${Math.round(bound / MiB)}`
  }

  private async until(what: string, isSo: () => boolean): Promise<void> {
    const endMs = performance.now() + goneLimitMs
    while (!isSo()) {
      if (performance.now() > endMs) throw new Error(`not so after ${goneLimitMs} ms: ${what}`)
      await pass(100)
    }
  }

  private closeAll(): void {
    for (const one of this.open.splice(0)) one.destroy()
  }

  /** `count` connections that have said Hello, so many handshakes at a time. */
  private async connectMany(count: number, atATime: number): Promise<RawWebSocket[]> {
    const made: RawWebSocket[] = []
    while (made.length < count) {
      const some = Array.from({ length: Math.min(atATime, count - made.length) }, () => {
        const ws = new RawWebSocket(this.broker.port, 'streambus.v1')
        this.open.push(ws)
        return ws
      })
      const lines = await Promise.all(some.map((ws) => ws.answered))
      const refused = lines.find((line) => !line.includes(' 101 '))
      if (refused !== undefined) throw new Error(`a handshake was answered "${refused}"`)
      for (const ws of some) ws.send(hello, false)
      for (const ws of some) this.ports.add(ws.localPort!)
      made.push(...some)
    }
    return made
  }

  private async idle(before: ProcessFacts): Promise<void> {
    const { idle } = this.options
    const startMs = performance.now()
    await this.connectMany(idle, handshakesAtATime)
    const tookMs = performance.now() - startMs
    const after = this.facts()
    const perConnection = (after.residentBytes - before.residentBytes) / idle
    const others = await this.judgeOthers('idle')
    this.say(
      `idle: ${idle} connections in ${(tookMs / 1000).toFixed(1)} s, ${(perConnection / 1024).toFixed(1)} KiB each, ` +
        `${after.openFiles} files open; ${others}`,
    )
    if (perConnection > bytesPerIdleLimit) throw new Error(`an idle connection takes ${perConnection} bytes`)
    this.closeAll()
  }

  /** All come at once, as after a restart. */
  private async storm(): Promise<void> {
    const startMs = performance.now()
    await this.connectMany(this.options.storm, this.options.storm)
    const tookMs = performance.now() - startMs
    this.say(
      `storm: ${this.options.storm} at once in ${(tookMs / 1000).toFixed(1)} s; ${await this.judgeOthers('storm')}`,
    )
    this.closeAll()
  }

  /** Nothing at all, a part of a request, bit by bit, no Hello, and Hello and then silence with the reading stopped. */
  private async neverFinished(before: ProcessFacts): Promise<void> {
    const { port } = this.broker
    const startMs = performance.now()
    const kinds = ['silent', 'part', 'slowly', 'greeted not', 'vanished'] as const
    const left = new Map<string, number>(kinds.map((kind) => [kind, 20]))
    const timers: NodeJS.Timeout[] = []
    for (const kind of kinds) {
      for (let count = 20; count > 0; count--) {
        const over = (): unknown => left.set(kind, left.get(kind)! - 1)
        if (kind === 'greeted not') {
          const ws = new RawWebSocket(port, 'streambus.v1')
          this.open.push(ws)
          void ws.ended.then(() => this.ports.add(ws.localPort!)).then(over)
        } else this.open.push(this.halfOpen(kind, over, timers))
      }
    }
    try {
      await this.until(`ended: ${JSON.stringify([...left])}`, () =>
        [...left.values()].every((count) => count === 0),
      ).catch(() => {
        throw new Error(`connections that never finish are kept: ${JSON.stringify([...left])}`)
      })
    } finally {
      for (const timer of timers) clearInterval(timer)
    }
    await this.until('their sockets are closed', () => portsConnectedTo(port).isDisjointFrom(this.ports))
    await this.until('their handles are closed', () => this.facts().openFiles <= before.openFiles + 20)
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    this.say(`never finished: all 100 were let go within ${seconds} s; ${await this.judgeOthers('never finished')}`)
    this.closeAll()
  }

  private halfOpen(kind: string, over: () => void, timers: NodeJS.Timeout[]): Socket {
    const { port } = this.broker
    const socket = connectTcp({ host: '127.0.0.1', port })
    const head =
      `GET / HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n` +
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n' +
      'Sec-WebSocket-Protocol: streambus.json.v1\r\n\r\n'
    socket.on('error', () => undefined).on('connect', () => this.ports.add(socket.localPort!))
    if (kind === 'part') socket.write(head.slice(0, 60))
    if (kind === 'slowly') {
      let at = 0
      timers.push(setInterval(() => socket.write(head[at++ % head.length]!), 700))
    }
    if (kind === 'vanished') {
      // It reads nothing, so only the system's table of sockets shows that the broker has closed its end.
      socket.pause()
      socket.write(head, () => {
        const { localPort } = socket
        const timer = setInterval(() => {
          if (portsConnectedTo(port).has(localPort!)) return
          over()
          clearInterval(timer)
        }, 1000)
        timers.push(timer)
      })
      return socket
    }
    socket.on('close', over)
    socket.resume()
    return socket
  }

  /** They ask for everything and read nothing. */
  private async slowReaders(): Promise<void> {
    const { slowReaders } = this.options
    const { server, port } = this.broker
    const client = await connect({ server })
    await client.admin().createTopic({ name: 'much', partitions: 1 })
    const producer = client.producer({ batchBytes: 256 * 1024 })
    const value = Buffer.alloc(10_000, 7)
    for (let count = 0; count < 4000; count++) producer.write({ topic: 'much', value })
    await producer.close()
    await client.close()
    for (let count = 0; count < slowReaders; count++) {
      const ws = new RawWebSocket(port, 'streambus.json.v1')
      this.open.push(ws)
      await ws.answered
      const answer = new Promise<string>((resolve) => (ws.onMessage = (payload) => resolve(payload.toString())))
      ws.send(Buffer.from('{"op":"subscribe","topic":"much","partition":0,"from":"earliest"}'), true)
      const first = await Promise.race([answer, ws.ended.then(() => 'the end of the connection')])
      ws.pause()
      if (!first.includes('"subscription":'))
        throw new Error(`a slow reader has not subscribed: ${first.slice(0, 300)}`)
    }
    await pass(3000)
    const memory = this.judgeMemory('slow readers', slowReaders + 2)
    this.say(`slow readers: ${slowReaders}, ${memory}; ${await this.judgeOthers('slow readers')}`)
    this.closeAll()
  }
}
