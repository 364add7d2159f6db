/**
 * Joins writers, groups, queues, flows and connectors into one graph, in which every edge begins or ends at a topic.
 * Runs on: main. Touches: nothing.
 */
import { errorTable, type ErrorName } from '#core/base/errors/error-table.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import type {
  ConnectorSummary,
  FlowSummary,
  NodeKind,
  PipelineEdge,
  PipelineNode,
} from '#core/wire/protocol/pipeline-documents.js'
import { letterTroubleOf, troubleOf } from '../figures/queue-trouble.js'
import type { Reading } from '../groups/reading.js'
import { configTopicOf, connectorPath, stateTopicOf, workerGroupOf } from './connector-summary.js'
import type { QueueRow } from './seen-queues.js'
import type { WriterRow } from './writers.js'

export interface SeenWriter extends WriterRow {
  /** The caller may not know who it is. */
  readonly isOther: boolean
}

/** All of it is what the caller may see. */
export interface GraphSources {
  readonly writers: readonly SeenWriter[]
  /** By group and topic. */
  readonly readings: ReadonlyMap<string, ReadonlyMap<string, Reading>>
  readonly queues: readonly QueueRow[]
  readonly connectors: readonly ConnectorSummary[]
  readonly flows: readonly FlowSummary[]
  /** The users and clients of each flow's processes. */
  readonly flowClients: ReadonlyMap<string, readonly Pick<WriterRow, 'user' | 'client'>[]>
  /** Whether the topic exists, and the caller may see it. */
  shows(topic: string): boolean
}

/** A writer counts as stuck for this long after a refusal. */
const refusedForMs = 60_000
const identityOf = ({ user, client }: Pick<WriterRow, 'user' | 'client'>): string => JSON.stringify([user, client])

/** Clients repeat a write after the other errors, and usually succeed. */
export const isFinal = ({ error }: Pick<WriterRow, 'error'>): boolean =>
  Object.hasOwn(errorTable, error) && !errorTable[error as ErrorName].retriable

export class PipelineGraph {
  readonly nodes = new Map<string, PipelineNode>()
  private readonly edgesByEnds = new Map<string, PipelineEdge>()
  private readonly sources: GraphSources
  /** The node that stands for a group, if that is a flow or a connector. */
  private readonly groupNodes = new Map<string, string>()
  /** The flow that owns each inner topic. */
  private readonly owners = new Map<string, string>()
  private readonly workerTopics = new Set<string>()
  /** The flows and connectors that may be behind the writes of a user and client. */
  private readonly claims = new Map<string, { readonly id: string; writes(topic: string): boolean }[]>()

  constructor(sources: GraphSources) {
    this.sources = sources
    for (const flow of sources.flows) for (const topic of flow.inner) this.owners.set(topic, flow.name)
    for (const flow of sources.flows) this.addFlow(flow)
    for (const connector of sources.connectors) this.addConnector(connector)
    for (const [group, topics] of sources.readings) for (const [topic, one] of topics) this.addReader(group, topic, one)
    for (const queue of sources.queues) this.addQueue(queue)
    for (const writer of sources.writers) this.addWriter(writer)
  }

  get edges(): PipelineEdge[] {
    return [...this.edgesByEnds.values()]
  }

  /** Adds the topic if it is missing, and returns its id. A flow writes each of its inner topics that is shown. */
  topic(name: string): string {
    const owner = this.owners.get(name)
    const id = this.node('topic', name, name, owner ?? '')
    if (owner !== undefined) this.edge(`flow:${owner}`, id, {})
    return id
  }

  private addFlow({ name, problem, reason, inputs, outputs, inner, deadLetters }: FlowSummary): void {
    const id = this.node('flow', name, name, '', problem && `${problem}: ${reason}`)
    this.groupNodes.set(name, id)
    this.connect(id, inputs, outputs)
    const written = new Set([...outputs, ...inner, deadLetters])
    for (const client of this.sources.flowClients.get(name) ?? []) this.claim(client, id, (topic) => written.has(topic))
  }

  private addConnector(connector: ConnectorSummary): void {
    const { name, group, target, problem, reason, inputs, tables, prefixes, deadLetters } = connector
    const rest = target === 'RUNNING' ? '' : `is ${target.toLowerCase()}`
    const id = this.node(
      'connector',
      connectorPath(connector),
      name,
      connector.class,
      problem === '' ? rest : `${problem}: ${reason}`,
    )
    this.groupNodes.set(`${workerGroupOf(group)}.${name}`, id)
    this.workerTopics.add(configTopicOf(group)).add(stateTopicOf(group))
    this.connect(
      id,
      inputs,
      tables.map(({ topic }) => topic),
    )
    const writes = (topic: string): boolean => topic === deadLetters || prefixes.some((one) => topic.startsWith(one))
    // A worker is whoever writes the statuses.
    for (const one of this.sources.writers) if (one.topic === stateTopicOf(group)) this.claim(one, id, writes)
  }

  /** A problem shows on the edges that bring the work, or else on those that take it away. */
  private connect(id: string, inputs: readonly string[], outputs: readonly string[]): void {
    const { problem } = this.nodes.get(id)!
    const { shows } = this.sources
    for (const topic of inputs.filter(shows)) this.edge(this.topic(topic), id, { problem })
    const onOutputs = inputs.length === 0 ? problem : ''
    for (const topic of outputs.filter(shows)) this.edge(id, this.topic(topic), { perS: 0, problem: onOutputs })
  }

  private claim(client: Pick<WriterRow, 'user' | 'client'>, id: string, writes: (topic: string) => boolean): void {
    const known = this.claims.get(identityOf(client)) ?? []
    if (!known.some((one) => one.id === id)) this.claims.set(identityOf(client), [...known, { id, writes }])
  }

  private addReader(group: string, topic: string, { perS, lagMs, stall }: Reading): void {
    if (this.workerTopics.has(topic) || this.owners.get(topic) === group || !this.sources.shows(topic)) return
    const id = this.groupNodes.get(group) ?? this.node('group', aliasOf(group), aliasOf(group))
    const from = this.topic(topic)
    // A flow or a connector keeps its offsets in a topic that it no longer reads.
    if (this.groupNodes.has(group) && !this.edgesByEnds.has(`${from} ${id}`)) return
    this.edge(from, id, { perS, lagMs, problem: stall })
  }

  /** A queue has one rate and one oldest job, so those of its other topics are unknown. */
  private addQueue(queue: QueueRow): void {
    const { group, topics, deadLetterTopic, oldest, donePerS, deadPerS } = queue
    const { shows } = this.sources
    const trouble = troubleOf(queue)
    const problem = queue.problem === '' ? (trouble === 'is behind' ? '' : trouble) : `${trouble}: ${queue.problem}`
    const id = this.node('queue', aliasOf(group), aliasOf(group), '', problem)
    for (const topic of topics.filter(shows)) {
      const lagMs = oldest === null ? 0 : oldest.topic === topic ? oldest.waitedMs : -1
      this.edge(this.topic(topic), id, { perS: topics.length === 1 ? donePerS : -1, lagMs, problem })
    }
    if (shows(deadLetterTopic))
      this.edge(id, this.topic(deadLetterTopic), { perS: deadPerS, letters: letterTroubleOf(queue) })
  }

  private addWriter(writer: SeenWriter): void {
    const { topic, perS, error, message, refusedAgeMs } = writer
    if (this.workerTopics.has(topic) || !this.sources.shows(topic)) return
    const id = this.claims.get(identityOf(writer))?.find((one) => one.writes(topic))?.id ?? this.producer(writer)
    if (id === `flow:${this.owners.get(topic)}` && !this.nodes.has(`topic:${topic}`)) return
    const isStuck = refusedAgeMs >= 0 && refusedAgeMs < refusedForMs && isFinal(writer)
    this.edge(id, this.topic(topic), { perS, problem: isStuck ? `is refused: ${message || error}` : '' })
  }

  /**
   * A client that is named after a group or a queue is its program. Kafka Streams names its clients so. Whoever adds a
   * queue's jobs stays apart from its workers.
   */
  private producer({ topic, user, client, isOther }: SeenWriter): string {
    if (isOther) return this.node('producer', '', 'Other users')
    const ends = [client.length, ...Array.from(client.matchAll(/[-./ ]/g), ({ index }) => index).reverse()]
    const feeds = (one: string): boolean => one.startsWith('queue:') && this.edgesByEnds.has(`topic:${topic} ${one}`)
    const id = ends
      .flatMap((end) => [`group:${client.slice(0, end)}`, `queue:${client.slice(0, end)}`])
      .find((one) => this.nodes.has(one) && !feeds(one))
    return id ?? this.node('producer', `${user}/${client}`, client || 'No name', user)
  }

  private node(kind: NodeKind, key: string, name: string, detail = '', problem = ''): string {
    const id = `${kind}:${key}`
    if (!this.nodes.has(id)) this.nodes.set(id, { id, kind, name, detail, problem, more: 0 })
    return id
  }

  /** Rates add up, and the first problem stays. */
  private edge(from: string, to: string, facts: Partial<PipelineEdge>): void {
    const { perS = -1, lagMs = -1, problem = '', letters = '' } = facts
    const known = this.edgesByEnds.get(`${from} ${to}`) ?? { perS: -1, lagMs: -1, problem: '' }
    this.edgesByEnds.set(`${from} ${to}`, {
      ...known,
      ...(letters !== '' && { letters }),
      from,
      to,
      perS: perS < 0 ? known.perS : perS + Math.max(0, known.perS),
      lagMs: Math.max(lagMs, known.lagMs),
      problem: known.problem || problem,
    })
  }
}
