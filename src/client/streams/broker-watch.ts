/**
 * Watches each broker that a client's stream requests go to, and aborts them if it is unreachable while another broker
 * responds.
 * Runs on: main thread of clients, browsers. Touches: the carrier, a timer while requests are open.
 *
 * A ping is a HEAD request for a stream that is in use. A broker that is cut off from its peers fails that, too.
 */
import { type Expectation, rareAfterMs, SilenceWatch } from '#core/client/silence-watch.js'
import type { Brokers } from './brokers.js'
import type { CarriedRequest, Carrier } from './carriers/carrier.js'
import { Scope } from './scope.js'

interface OpenRequest {
  readonly request: CarriedRequest
  /** Whether its response has started. */
  isAnswered: boolean
}

const tickIntervalMs = 100
/** The pause for any broker that refuses a ping, as all of them do while a stream has no leader. */
const pauseAfterRefusalMs = 300

export class BrokerWatch {
  readonly brokers: Brokers
  readonly carrier: Carrier
  readonly newCarrier: () => Carrier
  dataAtMs = 0
  /** A reader may stay on one broker while a retry has moved on to another. */
  private readonly byServer = new Map<string, ServerWatch>()
  private timer: ReturnType<typeof setInterval> | undefined

  /** `newCarrier` must return a carrier that shares no connection with `carrier`. */
  constructor(brokers: Brokers, carrier: Carrier, newCarrier: () => Carrier) {
    this.brokers = brokers
    this.carrier = carrier
    this.newCarrier = newCarrier
  }

  /** Watches a request until its scope ends. Returns a function to call whenever part of the response arrives. */
  add(request: CarriedRequest, scope: Scope): () => void {
    const entry = { request, isAnswered: false }
    const one = this.byServer.get(request.server) ?? new ServerWatch(this, request.server)
    if (this.brokers.mayHaveOthers && !scope.signal.aborted) {
      this.byServer.set(request.server, one)
      one.open.set(scope, entry)
      scope.signal.addEventListener('abort', () => one.open.delete(scope))
      this.timer ??= setInterval(() => this.tick(performance.now()), tickIntervalMs)
    }
    return () => {
      entry.isAnswered = one.hasHeard = true
    }
  }

  /** Call this when a reader starts or receives data. */
  progressed(): void {
    this.dataAtMs = performance.now()
  }

  private tick(nowMs: number): void {
    for (const [server, one] of this.byServer) {
      if (one.open.size > 0 && one.tick(nowMs)) continue
      one.endInquiry()
      this.byServer.delete(server)
    }
    if (this.byServer.size === 0) this.stop()
  }

  stop(): void {
    for (const one of this.byServer.values()) one.endInquiry()
    this.byServer.clear()
    clearInterval(this.timer)
    this.timer = undefined
  }
}

class ServerWatch {
  readonly open = new Map<Scope, OpenRequest>()
  hasHeard = false
  private readonly owner: BrokerWatch
  private readonly server: string
  /** When each server may be pinged again. Infinity while a ping is unanswered. */
  private readonly mayPingAtMs = new Map<string, number>()
  private readonly watch = new SilenceWatch(performance.now())
  /** The scope of the pings and the probe. It ends when the broker responds. */
  private inquiry: Scope | undefined
  private witness = ''

  constructor(owner: BrokerWatch, server: string) {
    this.owner = owner
    this.server = server
  }

  /** Returns false once it has aborted the requests. */
  tick(nowMs: number): boolean {
    const { watch, server, hasHeard } = this
    const others = this.owner.brokers.othersThan(server)
    const expects = others.length === 0 ? 'nothing' : this.expectation(nowMs)
    this.hasHeard = false
    if (hasHeard) this.endInquiry()
    const action = watch.step(nowMs, { hasHeard, expects, isAccused: false })
    if (watch.state === 'unreachable') return this.leave()
    if (watch.state === 'quiet') return true
    const { request } = [...this.open.values()].at(-1)!
    if (action === 'probe') void this.probe(request, nowMs)
    for (const to of watch.needsWitness(nowMs) ? [server, ...others] : [server]) void this.ping(to, request, nowMs)
    return true
  }

  private expectation(nowMs: number): Expectation {
    for (const { request, isAnswered } of this.open.values()) if (!(request.isLive && isAnswered)) return 'an answer'
    return nowMs - this.owner.dataAtMs < rareAfterMs ? 'records' : 'rare records'
  }

  /** Never rejects. */
  private async ping(server: string, request: CarriedRequest, nowMs: number): Promise<void> {
    if (nowMs < (this.mayPingAtMs.get(server) ?? 0)) return
    this.mayPingAtMs.set(server, Infinity)
    const isAlive = await this.ask(this.owner.carrier, { ...request, server })
    if (isAlive === undefined) return
    this.mayPingAtMs.set(server, isAlive ? 0 : performance.now() + pauseAfterRefusalMs)
    if (!isAlive) return
    if (server === this.server) return void (this.hasHeard = true)
    this.witness = server
    this.watch.witnessAnswered(server)
  }

  /** Never rejects. */
  private async probe(request: CarriedRequest, nowMs: number): Promise<void> {
    const carrier = this.owner.newCarrier()
    this.watch.probeBegan(nowMs)
    if (await this.ask(carrier, request)) this.watch.probeSucceeded(performance.now())
    carrier.close()
  }

  /** Resolves to whether the broker serves the stream, or to undefined if the inquiry has ended. Never rejects. */
  private async ask(carrier: Carrier, { server, target, token }: CarriedRequest): Promise<boolean | undefined> {
    const inquiry = (this.inquiry ??= new Scope())
    const scope = new Scope(inquiry.signal)
    const head = { server, token, method: 'HEAD', target: target.split('?')[0]!, headers: {} }
    // Why it failed makes no difference.
    const answer = await scope.wait(carrier.send(head, scope.signal)).catch(() => undefined)
    scope.end()
    return inquiry.signal.aborted ? undefined : answer !== undefined && answer.status < 500
  }

  private leave(): false {
    this.owner.brokers.avoid(this.server, this.witness)
    const error = new Error("it doesn't answer, while another broker does")
    for (const scope of this.open.keys()) scope.end(error)
    return false
  }

  endInquiry(): void {
    this.inquiry?.end()
    this.inquiry = undefined
    this.mayPingAtMs.clear()
  }
}
