/**
 * How a shard gets a busy producer's socket. The Kafka worker lends one through main, and gets it back. Main gives a
 * produce socket away for good, and in the same way a data socket to a network worker.
 * Runs on: Kafka and network workers, shards, main. Touches: the memory of one loan.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { produceSocketExitLabels } from '../metrics/metric-table.js'

export function hasShardSockets({ produceLane, maxSocketsPerShard }: BrokerConfig): boolean {
  return produceLane && maxSocketsPerShard > 0
}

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

/** `limits.requestBytes` counts the batch alone. Main recalls the socket through the board when a term ends. */
export interface ProduceSocketTerms extends Pick<SocketLoan, 'payer' | 'limits' | 'board'> {
  readonly secret: string
  readonly partitionIds: ReadonlySet<number>
  /** Whether the client knows the Failure that says that no unanswered batch is stored. */
  readonly hearsFarewell: boolean
  /** Only data sockets use these two. */
  readonly readPartitionIds: ReadonlySet<number>
  readonly principal: string
}

export interface ProduceSocketStart extends ProduceSocketTerms, Pick<SocketLoan, 'descriptor' | 'received'> {
  /** The options of a TLS server, if the listener has TLS. */
  readonly tls: object | undefined
}

export type ProduceSocketExit = (typeof produceSocketExitLabels)[number]

export interface ProduceSocketEnd {
  readonly kind: 'produceSocketEnded'
  readonly id: number
  readonly exit: ProduceSocketExit
}

export type ToBorrower =
  /** The rings to each shard that its sockets may write to, and the memory for its counters. It comes first. */
  | {
      readonly kind: 'socketRings'
      readonly rings: readonly (Readonly<Record<'requests' | 'replies' | 'doorbell', SharedArrayBuffer>> | undefined)[]
      readonly metrics: SharedArrayBuffer
    }
  | { readonly kind: 'lend'; readonly frontEnd: number; readonly loan: SocketLoan }
  | { readonly kind: 'produceSocket'; readonly id: number; readonly start: ProduceSocketStart }

export interface LoanEnd<Rest = unknown> {
  readonly kind: 'loanEnded'
  readonly frontEnd: number
  readonly id: number
  /** What the lender needs to go on. Undefined if it must close the connection. */
  readonly rest: Rest | undefined
}

export const LoanState = { open: 0, recalled: 1, closed: 2 } as const
const counters = ['receivedBytes', 'sentBytes', 'writtenRecords', 'timeUs', 'waitedBytes'] as const
export type LoanUsage = Record<(typeof counters)[number], number>
type ByteCounts = Pick<LoanUsage, 'receivedBytes' | 'sentBytes'>
const stateIndex = 0
const heldIndex = 1
const producingIndex = 2
const writtenAt = 16 + 8 * counters.length

/** The lender writes the state, which the shard reads before each request. The shard writes the figures. */
export class LoanBoard {
  readonly memory: SharedArrayBuffer
  private readonly words: Int32Array
  private readonly counts: BigInt64Array
  /** Pairs of a partition's id and its records. */
  private readonly written: Uint32Array
  private indexes: Map<number, number> | undefined

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory
    this.words = new Int32Array(memory, 0, 3)
    this.counts = new BigInt64Array(memory, 16, counters.length)
    this.written = new Uint32Array(memory, writtenAt)
  }

  /** Makes a board that counts the records of these partitions. */
  static over(partitionIds: readonly number[]): LoanBoard {
    const board = new LoanBoard(new SharedArrayBuffer(writtenAt + 8 * partitionIds.length))
    for (const [index, partitionId] of partitionIds.entries()) board.written[2 * index] = partitionId
    return board
  }

  wrote(partitionId: number, recordCount: number): void {
    const { written } = this
    if (this.indexes === undefined) {
      this.indexes = new Map()
      for (let at = 0; at < written.length; at += 2) this.indexes.set(written[at]!, at + 1)
    }
    const index = this.indexes.get(partitionId)
    if (index !== undefined) Atomics.add(written, index, recordCount)
  }

  /** Reports each partition that has had records since the last call. */
  takeWritten(take: (partitionId: number, recordCount: number) => void): void {
    const { written } = this
    for (let at = 0; at < written.length; at += 2) {
      if (written[at + 1] !== 0) take(written[at]!, Atomics.exchange(written, at + 1, 0))
    }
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

  /** Adds what was reported since the last call to a connection's figures and its user's. Returns the bytes. */
  moveUsage(traffic: ByteCounts & { writtenRecords: number }, meter: ByteCounts & { timeMs: number }): ByteCounts {
    const [receivedBytes, sentBytes] = [this.take('receivedBytes'), this.take('sentBytes')]
    for (const counts of [traffic, meter]) {
      counts.receivedBytes += receivedBytes
      counts.sentBytes += sentBytes
    }
    traffic.writtenRecords += this.take('writtenRecords')
    meter.timeMs += this.take('timeUs') / 1000
    return { receivedBytes, sentBytes }
  }

  /** Returns what was reported since the last call. */
  take(name: keyof LoanUsage): number {
    return Number(Atomics.exchange(this.counts, counters.indexOf(name), 0n))
  }
}
