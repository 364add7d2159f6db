/**
 * The front end's part of timing a produce stage by stage: which requests are sampled, and when they passed here.
 * Runs on: front-end threads. Touches: its counters.
 *
 *   frame arrives -> in the ring        receive   (front end)
 *   -> taken by the shard               ring      (shard)
 *   -> the commit's write begins        gather    (shard)
 *   -> it is on the disk                commit    (shard)
 *   -> taken off the reply ring         reply     (front end)
 *   -> handed to the socket             send      (front end)
 *
 * A sampled request carries the time it entered the ring, and its answer carries the time the commit ended. At most one
 * per millisecond is sampled. That takes a measured 0.6 µs on both threads together, and 1 to 5 ns for other requests,
 * so sampling costs 0.06 % of a core at any rate.
 */
import type { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { stageLabels } from '#core/threads/metrics/metric-table.js'

export const sampleIntervalMs = 1

export class ProduceStages {
  private readonly writer: MetricsWriter
  private readonly nowMs: () => number
  private readonly clockOffsetMs: number
  private readonly receiveAt: number
  private readonly replyAt: number
  private readonly sendAt: number
  private readonly totalAt: number
  private nextMs = Number.NEGATIVE_INFINITY
  /**
   * For answers that were taken and wait for the end of the turn: when each was taken, and when its frame arrived. Only
   * the first `waiting` elements count, because emptying the arrays would reallocate them each turn.
   */
  private readonly takenMs: number[] = []
  private readonly startedMs: number[] = []
  private waiting = 0

  /** Adding `clockOffsetMs` to `nowMs()` gives the clock that all threads share. */
  constructor(writer: MetricsWriter, nowMs: () => number, clockOffsetMs: number) {
    this.writer = writer
    this.nowMs = nowMs
    this.clockOffsetMs = clockOffsetMs
    const indexOf = (stage: (typeof stageLabels)[number]): number =>
      writer.index('streambus_produce_stage_seconds', stageLabels.indexOf(stage))
    this.receiveAt = indexOf('receive')
    this.replyAt = indexOf('reply')
    this.sendAt = indexOf('send')
    this.totalAt = indexOf('total')
  }

  /** Called for each request. Returns the timestamp that it carries into the ring, or 0 if it is not sampled. */
  enter(startedMs: number): number {
    if (startedMs < this.nextMs) return 0
    this.nextMs = startedMs + sampleIntervalMs
    const nowMs = this.nowMs()
    this.writer.observe(this.receiveAt, (nowMs - startedMs) / 1000)
    return nowMs + this.clockOffsetMs
  }

  /** Records that a sampled request's answer was taken off the ring. */
  taken(startedMs: number, committedMs: number): void {
    const nowMs = this.nowMs()
    this.writer.observe(this.replyAt, Math.max(0, nowMs + this.clockOffsetMs - committedMs) / 1000)
    this.takenMs[this.waiting] = nowMs
    this.startedMs[this.waiting] = startedMs
    this.waiting++
  }

  /** Records that all answers taken so far were handed to their sockets. */
  sent(): void {
    if (this.waiting === 0) return
    const nowMs = this.nowMs()
    for (let index = 0; index < this.waiting; index++) {
      this.writer.observe(this.sendAt, (nowMs - this.takenMs[index]!) / 1000)
      this.writer.observe(this.totalAt, (nowMs - this.startedMs[index]!) / 1000)
    }
    this.waiting = 0
  }
}
