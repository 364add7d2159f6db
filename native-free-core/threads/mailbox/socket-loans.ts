/**
 * How the Kafka worker lends a busy producer's socket to a shard, and gets it back. Main passes the messages on.
 * Runs on: Kafka worker, shards, main. Touches: the memory of one loan.
 */

/** The lane takes no larger request. Kafka's clients stay below it by default. */
export const maxLaneRequestBytes = 1 << 20

/** Admission's verdict that a connection may produce to a topic. */
export interface AdmittedTopic {
  /** The name or the id, as requests have it. */
  readonly key: Uint8Array
  readonly isId: boolean
  readonly partitions: readonly { readonly partitionId: number }[]
}

/** The limits of one connection. */
export interface LoanLimits {
  readonly requestBytes: number
  readonly inFlightRequests: number
  readonly inFlightBytes: number
}

export interface SocketLoan {
  readonly id: number
  readonly shard: number
  /** A duplicate, which the shard closes. The lender neither reads nor writes until the loan has ended. */
  readonly descriptor: number
  /** By `process.hrtime`, which all threads share. */
  readonly lentNs: bigint
  /** What the lender has read, but not used. */
  readonly received: Uint8Array
  readonly clientId: Uint8Array
  readonly topics: readonly AdmittedTopic[]
  /** The verdicts hold for this version of the metadata only. */
  readonly imageVersion: number
  readonly payer: { readonly id: number; readonly weight: number }
  readonly limits: LoanLimits
  /** See LoanBoard. */
  readonly board: SharedArrayBuffer
}

export type ToBorrower =
  /** The shard's own rings to every shard, and the memory for what it counts. It precedes the first loan. */
  | {
      readonly kind: 'socketRings'
      readonly rings: readonly Readonly<Record<'requests' | 'replies' | 'doorbell', SharedArrayBuffer>>[]
      readonly metrics: SharedArrayBuffer
    }
  | { readonly kind: 'lend'; readonly frontEnd: number; readonly loan: SocketLoan }

export interface LoanEnd<Rest = unknown> {
  readonly kind: 'loanEnded'
  readonly frontEnd: number
  readonly id: number
  /** What the lender needs to go on. Undefined if it must close the connection. */
  readonly rest: Rest | undefined
}

export const LoanState = { open: 0, recalled: 1, closed: 2 } as const
const counters = ['receivedBytes', 'sentBytes', 'writtenRecords', 'timeUs'] as const
export type LoanUsage = Record<(typeof counters)[number], number>
const stateIndex = 0
const heldIndex = 1
const producingIndex = 2

/** The lender writes the state, which the shard reads before each request. The shard writes the figures. */
export class LoanBoard {
  readonly memory: SharedArrayBuffer
  private readonly words: Int32Array
  private readonly counts: BigInt64Array

  constructor(memory = new SharedArrayBuffer(16 + 8 * counters.length)) {
    this.memory = memory
    this.words = new Int32Array(memory, 0, 3)
    this.counts = new BigInt64Array(memory, 16)
  }

  get state(): number {
    return Atomics.load(this.words, stateIndex)
  }

  /** A state never goes back. */
  advanceTo(state: number): void {
    if (state > this.state) Atomics.store(this.words, stateIndex, state)
  }

  get heldBytes(): number {
    return Atomics.load(this.words, heldIndex)
  }

  /** Whether batches wait for their outcomes. */
  get isProducing(): boolean {
    return Atomics.load(this.words, producingIndex) === 1
  }

  /** Moves the usage to the board, and leaves zeros in it. */
  report(usage: LoanUsage, heldBytes: number, batchCount: number): void {
    Atomics.store(this.words, producingIndex, Math.min(1, batchCount))
    Atomics.store(this.words, heldIndex, heldBytes)
    for (const [index, name] of counters.entries()) {
      Atomics.add(this.counts, index, BigInt(Math.round(usage[name])))
      usage[name] = 0
    }
  }

  /** Returns what was reported since the last call. */
  take(name: keyof LoanUsage): number {
    return Number(Atomics.exchange(this.counts, counters.indexOf(name), 0n))
  }
}
