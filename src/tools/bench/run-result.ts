/**
 * The result of one measured run: the format that every driver writes and every report, comparison and objective reads.
 * Runs on: main. Touches: nothing.
 */

/** The format grows by adding optional fields. A reader rejects a higher version. */
export const runResultVersion = 1

/** Describes the load, so that two results can be distinguished. Times are in seconds, sizes in bytes. */
export interface Load {
  readonly kind: 'produce' | 'consume' | 'e2e' | 'fanout' | 'replay'
  readonly topics: number
  /** Partitions per topic. */
  readonly partitions: number
  readonly connections: number
  readonly threads: number
  /** A size, or the distribution as it was given. */
  readonly recordBytes: number | string
  readonly keys?: number
  readonly batchBytes: number
  readonly lingerMs: number
  readonly compression: string
  /** Records per second over all connections; absent if unlimited. */
  readonly rate?: number
  /** With a rate: records fall due together in steps of this many milliseconds. */
  readonly stepMs?: number
  readonly subscribers?: number
  /** A closed loop: the next record was sent when the one before was delivered. */
  readonly oneAtATime?: boolean
  /** For `consume`: every record was decoded, not just whole batches. */
  readonly decode?: boolean
  readonly flush: string
}

/** Milliseconds, from when a record was due; `histogram` is HDR, compressed, base64, in microseconds. */
export interface LatencyResult {
  readonly count: number
  readonly meanMs: number
  readonly p50Ms: number
  readonly p90Ms: number
  readonly p95Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  readonly p9999Ms: number
  readonly maxMs: number
  readonly histogram?: string
}

/** One second of the run, by the client's clock; broker figures as its metrics gave them. */
export interface TimelinePoint {
  readonly atSeconds: number
  readonly records: number
  readonly p50Ms?: number
  readonly p99Ms?: number
  readonly maxMs?: number
  readonly brokerCpuPercent?: number
  readonly clientCpuPercent?: number
  readonly brokerResidentMiB?: number
  readonly commitP99Ms?: number
  readonly journalUsedPercent?: number
  readonly gcPauseMs?: number
}

/** Garbage collection in one broker thread during the run. */
export interface GcResult {
  readonly thread: string
  readonly pausesOver1Ms: number
  readonly longestPauseMs: number
  readonly pausedPercent: number
  readonly heapBytesPerRecord?: number
}

/** One stage of the broker's produce path, measured on the requests that the broker timed. */
export interface StageResult {
  /** As in the broker's metric: receive, ring, gather, commit, reply, send, total. */
  readonly stage: string
  readonly count: number
  readonly meanMs: number
  readonly p50Ms: number
  readonly p99Ms: number
}

export interface RunResult {
  readonly version: typeof runResultVersion
  /** The name of the result row, such as `produce 100 B, 1 partition, flat out`. */
  readonly name: string
  /** The system that was measured: `StreamBus`, `Kafka, synced` and so on. */
  readonly subject: string
  /** ISO 8601. */
  readonly startedAt: string
  readonly load: Load
  readonly environment: {
    readonly node: string
    readonly release: string
    readonly frontEnd?: string
    readonly processor: string
    readonly cores: number
    readonly platform: string
  }
  readonly warmUpSeconds: number
  readonly seconds: number
  readonly records: {
    readonly sent: number
    readonly acknowledged: number
    readonly failed: number
    readonly delivered?: number
    /** Found by reading back every acknowledged offset after the run; absent if the run was not verified. */
    readonly lost?: number
    readonly duplicated?: number
    readonly outOfOrder?: number
  }
  /** The first error that failed a record. */
  readonly firstError?: string
  readonly recordsPerSecond: number
  readonly mebibytesPerSecond: number
  readonly latency: {
    readonly produce?: LatencyResult
    readonly endToEnd?: LatencyResult
    /** Latency until the last subscriber received the record. */
    readonly fanOut?: LatencyResult
  }
  /** In a cluster: the longest time that a partition had records waiting without an acknowledgement. */
  readonly longestGapMs?: number
  /** How late the load itself was; it is part of the latency. */
  readonly lateness?: LatencyResult
  readonly cpu: {
    readonly clientSecondsPerMillion: number
    readonly brokerSecondsPerMillion?: number
    readonly clientPercent: number
    readonly brokerPercent?: number
  }
  readonly broker: {
    readonly residentMiB?: number
    readonly largestResidentMiB?: number
    readonly gc?: readonly GcResult[]
    /** The stages of a produce request, in order. */
    readonly stages?: readonly StageResult[]
  }
  /** Figures without a field of their own, such as a start's `readyMs`. Each name includes its unit. */
  readonly figures?: Readonly<Record<string, number>>
  readonly timeline: readonly TimelinePoint[]
  /** What limited the figure, if that can be determined. */
  readonly limitedBy?: 'broker' | 'client' | 'rate'
  /** Why the figure must not be used, for example because the load was too late or the harness itself lost records. */
  readonly void?: string
  /** The time of a fixed arithmetic loop before the run, which shows how fast the machine was. */
  readonly calibrationMs: number
}
