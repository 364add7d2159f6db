/**
 * The active faults, in memory that all threads of a broker share. Each is stored with its end time, so it ends even if
 * main never runs again.
 * Runs on: main (writes), workers (read, and count failures). Touches: that memory.
 */
import { type Fault, type FaultKind, faultKinds } from './fault-table.js'

const failuresAt = 0
const endAt = (kind: FaultKind): number => 1 + 2 * faultKinds.indexOf(kind)

export function createFaultMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(8 * (1 + 2 * faultKinds.length))
}

export class FaultBoard {
  private readonly words: BigInt64Array<SharedArrayBuffer>
  private readonly nowNs: () => bigint

  /** `nowNs`: a clock that never jumps, and is the same on all threads. */
  constructor(memory: SharedArrayBuffer, nowNs: () => bigint) {
    this.words = new BigInt64Array(memory)
    this.nowNs = nowNs
  }

  /** Replaces an earlier fault of the same kind. */
  begin({ kind, durationMs, amountMs }: Fault): void {
    Atomics.store(this.words, endAt(kind) + 1, BigInt(amountMs))
    Atomics.store(this.words, endAt(kind), this.nowNs() + BigInt(durationMs) * 1_000_000n)
    Atomics.notify(this.words, endAt(kind))
  }

  end(kind: FaultKind): void {
    Atomics.store(this.words, endAt(kind), 0n)
    Atomics.notify(this.words, endAt(kind))
  }

  has(kind: FaultKind): boolean {
    const endNs = Atomics.load(this.words, endAt(kind))
    return endNs !== 0n && this.nowNs() < endNs
  }

  /** 0 while the fault is not in force. */
  amountMs(kind: FaultKind): number {
    return this.has(kind) ? Number(Atomics.load(this.words, endAt(kind) + 1)) : 0
  }

  /** Blocks the thread until the fault ends, or for `maxMs`. */
  waitOut(kind: FaultKind, maxMs = Number.POSITIVE_INFINITY): void {
    while (this.has(kind)) {
      const endNs = Atomics.load(this.words, endAt(kind))
      const leftMs = Number(endNs - this.nowNs()) / 1e6
      Atomics.wait(this.words, endAt(kind), endNs, Math.min(leftMs, maxMs))
      if (maxMs < leftMs) return
    }
  }

  noteFailedWrite(): void {
    Atomics.store(this.words, failuresAt, 1n)
  }

  get hasFailedWrite(): boolean {
    return Atomics.load(this.words, failuresAt) !== 0n
  }
}
