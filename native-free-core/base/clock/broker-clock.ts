/**
 * The time that all threads of a broker go by, and whether anything may expire by it. docs/operating/clocks.md has the
 * rules.
 * Runs on: every thread. Touches: its shared memory, in which each field has one writer.
 *
 * Times are shared as offsets from the steady clock. So they need no updates to stay current, and a thread notices a
 * jump of the wall clock the first time it reads it.
 */

export interface MachineClocks {
  wallMs(): number
  /** Never jumps, and is the same on all threads of the process. */
  steadyMs(): number
}

/** Clocks agree if they differ by at most this much. */
export const toleranceMs = 10_000
/** A longer leap ahead puts expiry on hold. */
export const longestTrustedLeapMs = 3_600_000

/** Main writes the first three slots, and the metadata worker the others. NaN means that a slot has no value. */
const Slot = { agreed: 0, vouched: 1, maxHoldMs: 2, trusted: 3, holdEnd: 4 } as const
const slotCount = 5

export function createClockMemory(): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(8 * slotCount + 4)
  new Float64Array(memory, 0, slotCount).fill(Number.NaN)
  return memory
}

/** What a broker concludes from the clocks of its cluster. Both times are offsets from its steady clock, or NaN. */
export interface Verdict {
  /** Whether a majority confirms the time. A broker with no peers to compare with is its own majority. */
  readonly isConfirmed: boolean
  /** The time to use, or NaN to use the broker's own wall clock. */
  readonly agreedOffsetMs: number
  /** The latest time that another broker trusts. */
  readonly vouchedOffsetMs: number
}

export class BrokerClock {
  readonly memory: SharedArrayBuffer
  readonly machine: MachineClocks
  private readonly slots: Float64Array
  /** Written after the times that it confirms, and read before them. */
  private readonly unconfirmed: Int32Array

  constructor(machine: MachineClocks, memory = createClockMemory()) {
    this.machine = machine
    this.memory = memory
    this.slots = new Float64Array(memory, 0, slotCount)
    this.unconfirmed = new Int32Array(memory, 8 * slotCount, 1)
  }

  /** Returns the time for stamping and refusing: the wall clock, or the majority's time while the two disagree. */
  timeMs(): number {
    const wallMs = this.machine.wallMs()
    return Math.abs(this.aheadOfAgreed(wallMs)) > toleranceMs ? Math.round(this.at(Slot.agreed)) : wallMs
  }

  /** Whether a majority confirms the time, and the wall clock agrees with it. */
  get isAgreed(): boolean {
    return this.isConfirmed && !(Math.abs(this.aheadOfAgreed(this.machine.wallMs())) > toleranceMs)
  }

  get mayExpire(): boolean {
    return this.isAgreed && this.leapMs === 0
  }

  /** Returns `timeMs` if expiry is allowed, or else a time at which nothing has expired. */
  forExpiry(timeMs: number): number {
    return this.mayExpire ? timeMs : Number.NEGATIVE_INFINITY
  }

  /** How far the time is ahead of the trusted one, if that is enough to hold expiry. Otherwise 0. */
  get leapMs(): number {
    const leapMs = this.timeMs() - this.trustedMs
    return leapMs > longestTrustedLeapMs ? leapMs : 0
  }

  get isConfirmed(): boolean {
    return Atomics.load(this.unconfirmed, 0) === 0
  }

  /** The time that the broker last accepted, plus how long it has run since. NaN if it has never run. */
  get trustedMs(): number {
    return this.at(Slot.trusted)
  }

  get vouchedMs(): number {
    return this.at(Slot.vouched)
  }

  get maxHoldMs(): number {
    return this.slots[Slot.maxHoldMs]!
  }

  /** NaN if expiry is not on hold. */
  get holdLeftMs(): number {
    return Math.max(0, this.slots[Slot.holdEnd]! - this.machine.steadyMs())
  }

  /** On main. */
  setVerdict({ isConfirmed, agreedOffsetMs, vouchedOffsetMs }: Verdict): void {
    if (!isConfirmed) Atomics.store(this.unconfirmed, 0, 1)
    this.slots[Slot.agreed] = agreedOffsetMs
    this.slots[Slot.vouched] = vouchedOffsetMs
    if (isConfirmed) Atomics.store(this.unconfirmed, 0, 0)
  }

  /** On main. */
  limitHold(maxHoldMs: number): void {
    this.slots[Slot.maxHoldMs] = maxHoldMs
  }

  /** On the metadata worker. */
  trust(timeMs: number): void {
    this.slots[Slot.trusted] = timeMs - this.machine.steadyMs()
    this.slots[Slot.holdEnd] = Number.NaN
  }

  /** On the metadata worker. */
  hold(leftMs: number): void {
    this.slots[Slot.holdEnd] = this.machine.steadyMs() + leftMs
  }

  private aheadOfAgreed(wallMs: number): number {
    return wallMs - this.at(Slot.agreed)
  }

  /** A standalone broker has no agreed time, so its turns skip reading the steady clock. */
  private at(slot: number): number {
    const offsetMs = this.slots[slot]!
    return Number.isNaN(offsetMs) ? offsetMs : this.machine.steadyMs() + offsetMs
  }
}
