/**
 * The steps of a flow, and their division into stages. A stage is what is connected without a topic in between.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { checkOptions } from '../check-options.js'
import { awaited, type Codec, isPlain, json, nullable, string } from '../codecs.js'
import { checkName, durationMs, usage } from './checks.js'
import type { FlowOptions, FlowTopic } from './flow-types.js'
import { Cipher } from './state/cipher.js'
import type { Step } from './step.js'

export interface CodedTopic {
  readonly name: string
  readonly key: Codec<unknown>
  readonly value: Codec<unknown>
}

export interface Source extends CodedTopic {
  /** A `rekeyed` topic is the flow's own, behind a `keyBy`. */
  readonly kind: 'values' | 'records' | 'table' | 'rekeyed'
  readonly time?: ((value: never) => number | Date) | undefined
  readonly partitions?: number | undefined
}

export interface Node {
  /** The method that added it, and the topic that it writes if it is a sink. The console shows both. */
  readonly kind: string
  readonly sink?: string | undefined
  readonly step: Step
  readonly parents: readonly Node[]
  readonly source: Source | undefined
  /** The sources that decide its time, each with how long the steps in between may hold a record. */
  readonly lagsMs: ReadonlyMap<string, number>
}

export type Label = Pick<Node, 'kind' | 'sink'>

const sourceMethods = { values: 'from', records: 'records', table: 'table', rekeyed: 'keyBy' } as const

export interface Stage {
  /** Parents come before their children. */
  readonly nodes: readonly Node[]
  readonly sources: readonly Source[]
  /** The sources of the whole flow whose time some step needs. */
  readonly timed: ReadonlySet<string>
}

export function codedTopic<Value, Key>(topic: FlowTopic<Value, Key>): CodedTopic {
  const given = typeof topic === 'string' ? { name: topic } : topic
  if (typeof given?.name !== 'string' || given.name === '') {
    throw usage('a topic of the flow has no name', 'Give a name, or the result of client.topic().')
  }
  if ('codecs' in given) return { name: given.name, ...given.codecs }
  checkOptions('a topic', given, { name: 1, key: 1, value: 1 })
  return {
    name: given.name,
    key: nullable<unknown>(given.key ?? string),
    value: awaited<unknown>(given.value ?? json()),
  }
}

/** Returns the topics that a step stores its values in. */
export function topicsOf({ step }: Node): string[] {
  return step.stores?.map(({ topic }) => topic) ?? (step.passesTo === undefined ? [] : [step.passesTo])
}

/** The flow can't see what a program's own codec does. */
function mayDecrypt({ key, value }: Source): boolean {
  return !isPlain(key) || !isPlain(value)
}

export class Graph {
  readonly name: string
  readonly deadLetters: string | undefined
  readonly idleMs: number
  readonly cipher: Cipher | undefined
  readonly sources = new Map<string, Source>()
  readonly sinks = new Map<string, CodedTopic>()
  /** The topics that keep the late records of steps without the option `late`. */
  readonly lateTopics = new Set<string>()
  readonly nodes: Node[] = []
  private readonly ownTopics = new Set<string>()
  private readonly allowsPlainText: boolean
  private isSealed = false

  constructor(name: string, options: FlowOptions) {
    checkName('a flow', name, /^[a-z\d][\w.-]{0,99}$/i)
    checkOptions('flow()', options, { deadLetters: 1, idle: 1, encryption: 1 })
    const { deadLetters, idle = '30s', encryption } = options
    this.name = name
    this.deadLetters = deadLetters === undefined ? undefined : codedTopic(deadLetters).name
    this.idleMs = idle === false ? Number.POSITIVE_INFINITY : durationMs('idle', idle, 1)
    this.allowsPlainText = encryption === false
    this.cipher = encryption === undefined || encryption === false ? undefined : new Cipher(encryption)
  }

  /** Whether the text of an error must stay in this process, because it may quote what was encrypted. */
  get hidesReasons(): boolean {
    return this.cipher !== undefined || (!this.allowsPlainText && [...this.sources.values()].some(mayDecrypt))
  }

  /** The topics of its steps, and those of their late records. */
  get storedTopics(): string[] {
    return [...this.nodes.flatMap(topicsOf), ...this.lateTopics]
  }

  /** Reserves a step's name, and returns its topic. Names have no dots, so a step may add suffixes to that. */
  topicOf(step: string): string {
    checkName('a step', step, /^[\w-]{1,100}$/)
    const topic = `${this.name}.${step}`
    if (this.ownTopics.has(topic)) throw usage(`two steps have the name "${step}"`, 'Give each its own.')
    this.ownTopics.add(topic)
    return topic
  }

  addSink<Value, Key>(topic: FlowTopic<Value, Key>): CodedTopic {
    const sink = codedTopic(topic)
    this.sinks.set(sink.name, sink)
    return sink
  }

  addSource(source: Source): Node {
    if (this.sources.has(source.name)) {
      throw usage(`the flow reads ${source.name} twice`, 'Keep the stream in a variable: several steps can follow it.')
    }
    const step: Step = { start: (_, emit) => [emit] }
    const node = this.push({
      kind: sourceMethods[source.kind],
      step,
      parents: [],
      source,
      lagsMs: new Map([[source.name, 0]]),
    })
    this.sources.set(source.name, source)
    return node
  }

  /** A table belongs to the step's stage, but doesn't hold back its time. */
  add(label: Label, step: Step, streams: readonly Node[], tables: readonly Node[] = []): Node {
    const parents = [...streams, ...tables]
    if (!parents.every((parent) => this.nodes.includes(parent))) {
      throw usage("a step's input is not part of this flow", 'Use a stream or a table of the same flow.')
    }
    const lagsMs = new Map<string, number>()
    for (const parent of streams) {
      for (const [topic, lagMs] of parent.lagsMs) {
        lagsMs.set(topic, Math.max(lagsMs.get(topic) ?? 0, lagMs + (parent.step.holdsMs ?? 0)))
      }
    }
    return this.push({ ...label, step, parents, source: undefined, lagsMs })
  }

  /** Accepts no more steps afterwards. */
  stages(): Stage[] {
    this.checkTopics()
    if (this.cipher === undefined && !this.allowsPlainText) this.refusePlainText()
    this.isSealed = true
    const timed = new Set<string>()
    for (const { step, lagsMs } of [...this.nodes].reverse()) {
      if (step.time === 'records' || timed.has(step.passesTo ?? '')) for (const topic of lagsMs.keys()) timed.add(topic)
    }
    let groups: Node[][] = []
    for (const node of this.nodes) {
      const joined = groups.filter((group) => node.parents.some((parent) => group.includes(parent)))
      groups = [...groups.filter((group) => !joined.includes(group)), [...joined.flat(), node]]
    }
    return groups.map((group) => {
      const nodes = this.nodes.filter((node) => group.includes(node))
      return { nodes, sources: nodes.flatMap(({ source }) => source ?? []), timed }
    })
  }

  private push(node: Node): Node {
    if (this.isSealed) throw usage('the flow has started', 'Add all steps before run().')
    this.nodes.push(node)
    return node
  }

  private checkTopics(): void {
    const { sources, sinks, deadLetters = '' } = this
    if (sources.size === 0) throw usage('the flow reads no topic', "Begin with app.from('TOPIC').")
    if (sources.has(deadLetters)) {
      throw usage(`deadLetters is "${deadLetters}", which the flow reads itself`, 'Name another topic.')
    }
    const taken = this.storedTopics.find((topic) => sinks.has(topic) || topic === deadLetters)
    if (taken !== undefined) throw usage(`the flow writes to ${taken}, which is a step's own topic`, 'Rename either.')
  }

  private refusePlainText(): void {
    const origins = new Map<Node, Source | undefined>()
    for (const node of this.nodes) {
      const origin = [node.source, ...node.parents.map((one) => origins.get(one))].find((one) => one && mayDecrypt(one))
      const [topic] = topicsOf(node)
      origins.set(node, origin)
      if (origin === undefined || topic === undefined) continue
      throw usage(
        `${topic} would hold in plain text what the codec of ${origin.name} may have decrypted`,
        "Give flow() the option encryption: { secret }. If the codec doesn't encrypt, give it encryption: false.",
      )
    }
  }
}
