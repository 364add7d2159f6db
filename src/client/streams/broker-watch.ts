/**
 * Watches the broker that a client's stream requests go to, and aborts them if it is unreachable while another broker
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
  private readonly brokers: Brokers
  private readonly carrier: Carrier
  private readonly newCarrier: () => Carrier
  private readonly open = new Map<Scope, OpenRequest>()
  /** When each server may be pinged again. Infinity while a ping is unanswered. */
  private readonly mayPingAtMs = new Map<string, number>()
  private server = ''
  private watch = new SilenceWatch(0)
  /** The scope of the pings and the probe. It ends when the broker responds. */
  private inquiry: Scope | undefined
  private witness = ''
  private timer: ReturnType<typeof setInterval> | undefined
  private hasHeard = false
  private dataAtMs = 0

  /** `newCarrier` must return a carrier that shares no connection with `carrier`. */
  constructor(brokers: Brokers, carrier: Carrier, newCarrier: () => Carrier) {
    this.brokers = brokers
    this.carrier = carrier
    this.newCarrier = newCarrier
  }

  /** Watches a request until its scope ends. Returns a function to call whenever part of the response arrives. */
  add(request: CarriedRequest, scope: Scope): () => void {
    const entry = { request, isAnswered: false }
    if (this.brokers.mayHaveOthers && !scope.signal.aborted) {
      this.open.set(scope, entry)
      scope.signal.addEventListener('abort', () => this.open.delete(scope))
      this.timer ??= setInterval(() => this.tick(performance.now()), tickIntervalMs)
    }
    return () => {
      entry.isAnswered = true
      this.hasHeard ||= request.server === this.server
    }
  }

  /** Call this when a reader starts or receives data. */
  progressed(): void {
    this.dataAtMs = performance.now()
  }

  private tick(nowMs: number): void {
    // The oldest request may still be waiting on a broker that newer requests have left.
    const [oldest] = this.open.values()
    if (oldest?.request.server !== this.server) this.turnTo(oldest?.request.server ?? '', nowMs)
    if (oldest === undefined) return this.stop()
    const { watch, server, hasHeard } = this
    const others = this.brokers.othersThan(server)
    const expects = others.length === 0 ? 'nothing' : this.expectation(nowMs)
    this.hasHeard = false
    if (hasHeard) this.endInquiry()
    const action = watch.step(nowMs, { hasHeard, expects, isAccused: false })
    if (watch.state === 'unreachable') return this.leave()
    if (watch.state === 'quiet') return
    const request = [...this.open.values()].reverse().find((one) => one.request.server === server)!.request
    if (action === 'probe') void this.probe(request, nowMs)
    for (const to of watch.needsWitness(nowMs) ? [server, ...others] : [server]) void this.ping(to, request, nowMs)
  }

  private expectation(nowMs: number): Expectation {
    for (const { request, isAnswered } of this.open.values()) {
      if (request.server === this.server && !(request.isLive && isAnswered)) return 'an answer'
    }
    return nowMs - this.dataAtMs < rareAfterMs ? 'records' : 'rare records'
  }

  /** Never rejects. */
  private async ping(server: string, request: CarriedRequest, nowMs: number): Promise<void> {
    if (nowMs < (this.mayPingAtMs.get(server) ?? 0)) return
    this.mayPingAtMs.set(server, Infinity)
    const isAlive = await this.ask(this.carrier, { ...request, server })
    if (isAlive === undefined) return
    this.mayPingAtMs.set(server, isAlive ? 0 : performance.now() + pauseAfterRefusalMs)
    if (!isAlive) return
    if (server === this.server) return void (this.hasHeard = true)
    this.witness = server
    this.watch.witnessAnswered(server)
  }

  /** Never rejects. */
  private async probe(request: CarriedRequest, nowMs: number): Promise<void> {
    const carrier = this.newCarrier()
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

  private leave(): void {
    const { server } = this
    this.brokers.avoid(server, this.witness)
    const error = new Error("it doesn't answer, while another broker does")
    for (const [scope, { request }] of this.open) if (request.server === server) scope.end(error)
    this.turnTo('', 0)
  }

  private turnTo(server: string, nowMs: number): void {
    this.endInquiry()
    this.server = server
    this.watch = new SilenceWatch(nowMs)
  }

  private endInquiry(): void {
    this.inquiry?.end()
    this.inquiry = undefined
    this.mayPingAtMs.clear()
  }

  stop(): void {
    this.turnTo('', 0)
    clearInterval(this.timer)
    this.timer = undefined
  }
}
