/**
 * The topics that the programs of examples/kafka work on, and groups of such programs.
 * Runs on: the test process. Touches: brokers, child processes.
 */
import type { GroupDescription } from '#src/index.js'
import { until } from '../support/cluster-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'
import type { KafkaBrokers } from './brokers.js'
import type { Example } from './examples.js'
import { patienceMs, Program } from './program.js'

export const partitionCount = 6

export async function createTopics({ client }: KafkaBrokers): Promise<void> {
  for (const name of ['orders', 'receipts']) await client.admin().createTopic({ name, partitions: partitionCount })
}

/** Writes two orders to each partition, and returns them. */
export async function placeOrders({ client }: KafkaBrokers, label: string): Promise<string[]> {
  const producer = client.producer()
  const orders = Array.from({ length: 2 * partitionCount }, (_, number) => `${label}-${number}`)
  await Promise.all(
    orders.map((value, at) => producer.send({ topic: 'orders', partition: at % partitionCount, value })),
  )
  return orders
}

export async function coordinatorOf({ bootstrap }: KafkaBrokers, group: string): Promise<number> {
  const client = await KafkaClient.connect(bootstrap.split(',')[0]!)
  let nodeId = -1
  await until(`${group} has a coordinator`, async () => {
    nodeId = (await client.ask('FindCoordinator', { key: group }, 3)).nodeId
    return nodeId >= 0
  })
  client.close()
  return nodeId
}

export const ordersOf = ({ stdout }: Program): string[] =>
  Array.from(stdout.matchAll(/^partition \d+: (.*)\n/gm), (match) => match[1]!)

export class Team {
  readonly group: string
  readonly programs: Program[] = []
  /** What former members, and members in this process, have read. */
  readonly readByOthers: string[] = []
  private readonly brokers: KafkaBrokers

  constructor(brokers: KafkaBrokers, group: string) {
    this.brokers = brokers
    this.group = group
  }

  get read(): string[] {
    return [...this.readByOthers, ...this.programs.flatMap(ordersOf)]
  }

  async add(example: Example): Promise<void> {
    const env = { KAFKA_BROKERS: this.brokers.bootstrap, KAFKA_GROUP: this.group }
    this.programs.push(new Program(await example.build(), { env }))
  }

  async stopOldest(): Promise<void> {
    const program = this.programs.shift()!
    await program.stop()
    this.readByOthers.push(...ordersOf(program))
  }

  /** Until all partitions are assigned, and each member has some. */
  untilShared(kind: GroupDescription['kind'], memberCount = this.programs.length): Promise<void> {
    return this.untilGroup(`is a stable ${kind} group of ${memberCount}`, (group) => {
      const shares = group.members.map(({ partitions }) => partitions.length)
      const isWhole = shares.reduce((sum, share) => sum + share, 0) === partitionCount
      return (
        group.kind === kind &&
        group.state === 'Stable' &&
        shares.length === memberCount &&
        isWhole &&
        !shares.includes(0)
      )
    })
  }

  untilRead(orders: readonly string[]): Promise<void> {
    return this.until(`reads ${orders.join()}`, () => orders.every((order) => this.read.includes(order)))
  }

  untilCommitted(): Promise<void> {
    return this.untilGroup(
      'commits everything',
      (group) => group.partitions.length === partitionCount && group.lagRecords === 0,
    )
  }

  private untilGroup(what: string, holds: (group: GroupDescription) => boolean): Promise<void> {
    return this.until(what, () =>
      this.brokers.client
        .admin()
        .describeGroup(this.group)
        .then(holds, () => false),
    )
  }

  private async until(what: string, condition: () => unknown): Promise<void> {
    const check = (): unknown => {
      if (this.programs.every(({ isRunning }) => isRunning)) return condition()
      throw new Error(`a program ended before ${this.group} ${what}`)
    }
    await until(`${this.group} ${what}`, check, patienceMs).catch((error: Error) => {
      throw new Error([error.message, ...this.programs.map(({ report }) => report)].join('\n'))
    })
  }
}
