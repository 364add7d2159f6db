/**
 * The documents of DescribePipeline and ReportFlow. They carry ages instead of times, because clocks differ.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export interface PipelineAnswers {
  readonly summary: PipelineSummary
  readonly connector: ConnectorSummary | null
  readonly flow: FlowSummary | null
  readonly map: PipelineMap
  readonly neighbours: PipelineMap
}

export type PipelineView = keyof PipelineAnswers

export interface PipelineSummary {
  /** Their lists are left empty. The views `connector` and `flow` have them. */
  readonly connectors: readonly ConnectorSummary[]
  readonly flows: readonly FlowSummary[]
  /** The newest first. */
  readonly refusals: readonly RefusedWrites[]
  /** The queues that need a look. A release without queues leaves it out. */
  readonly queues?: readonly TroubledQueue[]
  /** False while the brokers are still looking at the queues. A release before 0.28 leaves it out. */
  readonly hasAllQueues?: boolean
  /** Why the connectors can't be read, or empty. */
  readonly connectorError: string
  readonly missingBrokers: readonly number[]
}

export interface TroubledQueue {
  /** Its alias. */
  readonly name: string
  /** What is wrong, in a few words. */
  readonly problem: string
  readonly reason: string
}

export interface RefusedWrites {
  readonly topic: string
  /** Both are empty if the caller may not see other users. */
  readonly user: string
  readonly client: string
  /** Batches, since the writer's last hour without a refusal. */
  readonly count: number
  readonly error: string
  /** False for an error after which clients repeat the write. */
  readonly isFinal: boolean
  /** Empty if the caller may not read the topic, because it may quote a record. */
  readonly message: string
  readonly ageMs: number
}

export type ConnectorState = 'RUNNING' | 'GAP' | 'RESTARTING' | 'FAILED' | 'PAUSED' | 'STOPPED' | 'UNASSIGNED'

export interface ConnectorGap {
  readonly table?: string | undefined
  readonly reason: string
  readonly fix?: string | undefined
  readonly repair?: string | undefined
}

export interface ConnectorSummary {
  readonly name: string
  /** The workers' `--group`, or empty. */
  readonly group: string
  readonly class: string
  /** What its operator wants. `state` follows within seconds. */
  readonly target: string
  readonly state: ConnectorState
  readonly worker: string
  /** What is wrong, in a few words, or empty. */
  readonly problem: string
  readonly reason: string
  readonly progress: string
  /** The log that PostgreSQL keeps for its slot, or -1. */
  readonly retainedBytes: number
  readonly gapCount: number
  readonly gaps: readonly ConnectorGap[]
  readonly tables: readonly { readonly table: string; readonly topic: string }[]
  /** The topics that it reads. */
  readonly inputs: readonly string[]
  /** It writes the topics that begin with these. */
  readonly prefixes: readonly string[]
  readonly deadLetters: string
}

export interface FlowStep {
  /** The method that added it, such as `keyBy`. */
  readonly kind: string
  /** Those that it reads, writes or keeps its state in. */
  readonly topics: readonly string[]
  /** The indexes of the steps that feed it. */
  readonly after: readonly number[]
}

export interface FlowShape {
  readonly inputs: readonly string[]
  readonly outputs: readonly string[]
  /** Its own topics, for state and behind each `keyBy`. */
  readonly inner: readonly string[]
  readonly deadLetters: string
  readonly steps: readonly FlowStep[]
}

export interface FlowTotals {
  readonly records: number
  readonly late: number
  readonly deadLetters: number
}

/** What one process of a flow says about itself. */
export interface FlowReport extends FlowShape {
  readonly instance: string
  readonly state: 'running' | 'ended' | 'failed'
  /** The error that ended it, or a recent warning. */
  readonly reason: string
  readonly counts: FlowTotals
}

export interface FlowSummary extends FlowShape {
  readonly name: string
  /** `silent`: its processes have stopped reporting, without saying why. */
  readonly state: FlowReport['state'] | 'silent'
  readonly processes: number
  readonly problem: string
  readonly reason: string
  readonly counts: FlowTotals
  /** -1 while it is unknown. */
  readonly lagMs: number
}

export type NodeKind = 'topic' | 'producer' | 'group' | 'queue' | 'flow' | 'connector'

export interface PipelineNode {
  /** `KIND:NAME`. A connector's name is `NAME` or `GROUP/NAME`, and a producer's is `USER/CLIENT`. */
  readonly id: string
  readonly kind: NodeKind
  readonly name: string
  /** A producer's user, a connector's class, or the flow that owns a topic. */
  readonly detail: string
  readonly problem: string
  /** Neighbours that the map leaves out. */
  readonly more: number
}

export interface PipelineEdge {
  readonly from: string
  readonly to: string
  /** Records sent, offsets committed, or jobs done. -1 while it is unknown. */
  readonly perS: number
  /** The age of the oldest unread record or waiting job. -1 for a write, and while it is unknown. */
  readonly lagMs: number
  /** Why it is stuck, or empty. */
  readonly problem: string
  /** On the way from a queue to its dead letters, while some are pending: words such as "has 6 dead letters". */
  readonly letters?: string
}

export interface PipelineMap {
  /** Empty if the caller sees nothing that writes or reads. */
  readonly centre: string
  readonly nodes: readonly PipelineNode[]
  readonly edges: readonly PipelineEdge[]
  /** False while the broker is still measuring groups or queues. */
  readonly isWhole: boolean
  readonly missingBrokers: readonly number[]
}

/** A flow reports this often. After three intervals, its process counts as gone. */
export const flowReportIntervalMs = 10_000
