/**
 * What the clients of a simulated history do, one round at a time. They share a few keys, so they meet all the time.
 * Runs on: the test process.
 */
import { ok } from 'node:assert'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { Random } from '../../../bench/support/random.js'
import type { StreamCluster } from './stream-cluster.js'

const lasting = ['chat/1', 'chat/2']
const passing = Array.from({ length: 16 }, (_, index) => `job/${index}`)
/** These are never deleted: their TTL ends them. */
const expiring = Array.from({ length: 6 }, (_, index) => `ttl/${index}`)
const nothing = { messages: [], closes: false }

export class StreamClients {
  private readonly cluster: StreamCluster
  private readonly random: Random
  private writerCount = 0

  constructor(cluster: StreamCluster) {
    this.cluster = cluster
    this.random = cluster.sets.random
  }

  /** Sends each append until it is answered, and sometimes twice at once. */
  async produce(): Promise<void> {
    const { cluster, random } = this
    const key = random.pick(random.pick([lasting, lasting, passing, expiring]))
    const opened = await this.create(key)
    if (opened === undefined || !('state' in opened)) return
    const { contentType, firstOffset } = opened.state
    const id = `p${this.writerCount++}`
    for (let seq = 0, count = random.between(1, 12); seq < count; seq++) {
      const messages = [this.message(id, 2 * seq), this.message(id, 2 * seq + 1)]
      const closes = passing.includes(key) && random.chance(0.1)
      const producer = { id, epoch: 0, seq }
      const send = () => cluster.ask(key, { kind: 'append', contentType, firstOffset, messages, closes, producer })
      let [outcome] = await Promise.all(random.chance(0.2) ? [send(), send()] : [send()])
      while (outcome === undefined) outcome = await cluster.pause(100).then(send)
      ok(outcome.kind !== 'gap', `${key} has forgotten producer ${id}`)
      if (outcome.kind !== 'appended' && outcome.kind !== 'repeated') return
    }
  }

  /** Sends several appends without waiting for answers. */
  async burst(): Promise<void> {
    const key = this.random.pick([...lasting, ...passing])
    const id = `b${this.writerCount++}`
    const append = { kind: 'append', contentType: typeOf(key), closes: false } as const
    const send = (number: number) => this.cluster.ask(key, { ...append, messages: [this.message(id, number)] })
    await Promise.all([0, 1, 2, 3].map(send))
  }

  async read(): Promise<void> {
    const key = this.random.pick([...lasting, ...passing, ...expiring])
    await this.cluster.ask(key, { kind: 'head', touches: this.random.chance(0.5) })
  }

  async fork(): Promise<void> {
    const { cluster, random } = this
    const key = random.pick([...passing, ...expiring])
    const source = await this.create(key)
    if (source === undefined || !('state' in source)) return
    const { contentType, firstOffset, position } = source.state
    const fork = { key, firstOffset, position: random.between(0, position) }
    const created = cluster.ask(random.pick(passing), { kind: 'create', ...nothing, contentType, fork })
    const races = passing.includes(key) && random.chance(0.5)
    await Promise.all([created, races && cluster.pause(300).then(() => cluster.ask(key, { kind: 'delete' }))])
  }

  async delete(): Promise<void> {
    await this.cluster.ask(this.random.pick(this.random.chance(0.03) ? lasting : passing), { kind: 'delete' })
  }

  async deleteAll(): Promise<void> {
    const remove = async (key: string): Promise<void> => {
      while ((await this.cluster.ask(key, { kind: 'delete' })) === undefined) await this.cluster.pause(100)
    }
    await Promise.all([...lasting, ...passing].map(remove))
  }

  private create(key: string) {
    const ttlSeconds = expiring.includes(key) ? 1 : undefined
    return this.cluster.ask(key, { kind: 'create', ...nothing, contentType: typeOf(key), ttlSeconds })
  }

  private message(writer: string, number: number): Uint8Array {
    return encodeUtf8(`${writer} ${number} ${'x'.repeat(this.random.pick([0, 10, 1500]))}`)
  }
}

function typeOf(key: string): string {
  return Number(key.at(-1)) % 2 === 0 ? 'application/json' : 'text/plain'
}
