/**
 * Plays one script to one broker, and writes down the answers.
 * Runs on: the test process. Touches: connections to the broker.
 */
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { KafkaMessage } from '#workers/kafka/api.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { until } from '../../support/cluster-fixture.js'
import { type ApiName, KafkaClient, messageOf, type RequestOf, type ResponseOf } from '../../support/kafka-client.js'
import { Random } from '../../../bench/support/random.js'
import { type Fields, Normaliser } from './normaliser.js'

export type Script = (player: Player) => Promise<void>
export type Versions = readonly [low: number, high?: number]
/** The fields of each answer, by the API and the title of its request. */
export type Transcript = Record<string, { readonly version: number; readonly fields: Fields }>

export interface Round {
  readonly seed: number
  readonly versions: 'oldest' | 'newest' | 'mixed'
}

export interface Broker {
  readonly address: string
  /** Kafka answers a change of its metadata before it has applied the change. */
  readonly appliesLater: boolean
}

const codecs = { ...kafka }
const changesMetadata = /^(Create|DeleteTopics|Alter|IncrementalAlter|Elect)/
/** A coordinator is loading or absent, or is still writing a transaction's markers. Every client tries again. */
const passing = /"errorCode":(14|15|16|51)\b/
const groupResource = 32

export class Player {
  readonly transcript: Transcript = {}
  readonly random: Random
  /** Begins the name of every topic, group and transaction, so that scripts can share a broker. */
  readonly prefix: string
  readonly broker: Broker
  /** The timestamps of records count from here. */
  readonly baseMs = Date.now() - 3_600_000
  readonly normaliser: Normaliser
  private readonly round: Round
  private readonly clients: KafkaClient[] = []
  private readonly idle: KafkaClient[] = []
  private barrierCount = 0

  constructor(broker: Broker, round: Round, script: string) {
    this.broker = broker
    this.round = round
    this.prefix = `${script}-${round.versions}-${round.seed}.`
    this.random = randomOf(this.prefix)
    this.normaliser = new Normaliser(this)
  }

  /** Sends a request in one of `versions`, and writes down the answer. The title must be new for this API. */
  async ask<Name extends ApiName>(
    name: Name,
    title: string,
    fields: Partial<RequestOf<Name>>,
    versions: Versions = [0],
    ownClient?: KafkaClient,
  ): Promise<ResponseOf<Name>> {
    const step = `${name} (${title})`
    if (step in this.transcript) throw new Error(`${step} is played twice`)
    const version = this.versionOf(messageOf(name), title, versions)
    const answer = await this.send(name, fields, version, ownClient)
    this.transcript[step] = { version, fields: this.normaliser.fieldsOf(answer ?? { connection: 'closed' }, title) }
    return answer ?? (codecs[`default${name as ApiName}Response`]() as ResponseOf<Name>)
  }

  /** Sends a request whose answer isn't compared. Returns undefined if the broker closes the connection. */
  async send<Name extends ApiName>(
    name: Name,
    fields: Partial<RequestOf<Name>>,
    version = messageOf(name).high,
    ownClient?: KafkaClient,
  ): Promise<ResponseOf<Name> | undefined> {
    const client = ownClient ?? this.idle.pop() ?? (await this.connect())
    let answer: ResponseOf<Name> | undefined
    const isAnswered = async (): Promise<boolean> => {
      answer = await client.ask(name, fields, version).catch((error: unknown) => {
        if (!client.socket.destroyed) throw error
        return undefined
      })
      return !passing.test(JSON.stringify(answer ?? {}, (key, value: unknown) => (key === 'records' ? 0 : value)))
    }
    await until(`${name} of ${this.prefix} has a final answer`, isAnswered)
    if (answer === undefined) return undefined
    if (this.broker.appliesLater && changesMetadata.test(name)) await this.passBarriers(client)
    if (ownClient === undefined) this.idle.push(client)
    return answer
  }

  async connect(): Promise<KafkaClient> {
    const client = await KafkaClient.connect(this.broker.address)
    this.clients.push(client)
    return client
  }

  close(): void {
    for (const client of this.clients) client.close()
  }

  /** Depends on the title and not on the order, so both brokers get the same version whatever they have answered. */
  private versionOf(message: KafkaMessage<unknown, unknown>, title: string, versions: Versions): number {
    const low = Math.max(message.low, versions[0])
    const high = versions[1] ?? message.high
    const mixed = randomOf(this.prefix + message.name + title).between(low, high)
    return { oldest: low, newest: high, mixed }[this.round.versions]
  }

  /** Kafka shows a change when it begins to apply it. Once it shows a second one, all before the first are applied. */
  private async passBarriers(client: KafkaClient): Promise<void> {
    const resource = { resourceType: groupResource, resourceName: `barrier-${this.prefix}` }
    const name = 'consumer.session.timeout.ms'
    for (let count = 0; count < 2; count++) {
      const value = String(45_001 + this.barrierCount++)
      const configs = [{ name, value, configOperation: 0 }]
      await client.ask('IncrementalAlterConfigs', { resources: [{ ...resource, configs }] })
      await until('Kafka has applied a change', async () => {
        const { results } = await client.ask('DescribeConfigs', {
          resources: [{ ...resource, configurationKeys: [name] }],
        })
        return results[0]!.configs[0]?.value === value
      })
    }
  }
}

function randomOf(text: string): Random {
  return new Random(crc32cOf(Buffer.from(text), 0))
}
