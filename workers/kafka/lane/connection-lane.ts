/**
 * One connection's use of the lane: its verdicts, and when it is busy enough for a shard to take its socket.
 * Runs on: Kafka worker. Touches: counters.
 */
import { KafkaReader } from '#core/wire/kafka/kafka-wire.js'
import { readProduceResponse } from '#core/wire/kafka/messages.generated.js'
import { type DraftResponse, Since } from '../../shared/kafka-lane/lane-response.js'
import { addRefusals, produce } from '../apis/produce.js'
import { writeResponse } from '../envelope.js'
import { AdmittedTopics } from './admitted-topics.js'
import { Loan, type LoanParts, mayLend } from './loan.js'

/** A socket moves after this many requests in a row that a shard could have served. */
const firstRun = 64
/** Each move stops the requests for a few milliseconds, so a socket that has come back needs a longer run. */
const laterRun = 512
const minRequestsPerSecond = 100

export class ConnectionLane {
  private readonly parts: LoanParts
  private wantedRun = firstRun
  private runLength = 0
  private runStartedMs = 0

  constructor(parts: Omit<LoanParts, 'verdicts'>) {
    this.parts = { ...parts, verdicts: new AdmittedTopics(parts.broker, parts.connection) }
  }

  /** Returns whether the thread's lane takes the next frame, which must be a whole Produce. */
  scan(): boolean {
    const { broker, connection, frames, verdicts } = this.parts
    verdicts.refresh()
    const isLoggedIn = connection.isAuthenticated && !connection.login.hasLapsed
    const exit = isLoggedIn ? broker.lane.scan(frames.bytes, frames.nextStart, frames.nextEnd, verdicts) : 'admission'
    if (exit === undefined) broker.metrics.tookLane('listener')
    else broker.metrics.leftLane(exit)
    return exit === undefined
  }

  /** Returns the response with its refusals, in the words of the general handler. */
  finish({ version, frame, refused }: DraftResponse): Uint8Array[] {
    if (refused === undefined) return [frame]
    this.interrupt()
    const reader = new KafkaReader(frame, 4)
    const correlationId = reader.int32()
    if (version >= Since.flexible) reader.skipTags()
    const response = readProduceResponse(reader, version)
    addRefusals({ broker: this.parts.broker, caller: this.parts.connection, version }, response, refused)
    return writeResponse({ api: produce, version, correlationId }, response)
  }

  /** Call it for anything that would end a loan. */
  interrupt(): void {
    this.runLength = 0
  }

  /** Call it after the lane has sent a request. Returns a loan if the socket should move now. */
  sent(nowMs: number): Loan | undefined {
    const { lane, lender } = this.parts.broker
    if (this.runLength++ === 0) this.runStartedMs = nowMs
    if (lane.needsListener) this.interrupt()
    if (this.runLength < this.wantedRun) return undefined
    this.runLength = 0
    if (nowMs - this.runStartedMs > (1000 * this.wantedRun) / minRequestsPerSecond) return undefined
    const shard = lender.shardFor(lane.partitionIds.subarray(0, lane.batchCount))
    if (shard === undefined || !mayLend(this.parts)) return undefined
    this.wantedRun = laterRun
    return new Loan(this.parts, shard)
  }
}
