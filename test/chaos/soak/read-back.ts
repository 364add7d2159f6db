/**
 * Reads everything that a cluster holds of the soak's load, with kcat and plain HTTP.
 * Runs on: the clients' host. It is part of the checker, which imports nothing of the product.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { Held } from '../checker.js'
import { type LaneName, laneList, lanes } from './lanes.js'

export interface Login {
  readonly kafkaServers: string
  readonly httpServer: string
  readonly caFile: string
  readonly user: string
  readonly token: string
}

async function readTopic(login: Login, topic: string): Promise<Held[]> {
  const settings = {
    'security.protocol': 'SASL_SSL',
    'ssl.ca.location': login.caFile,
    'sasl.mechanism': 'PLAIN',
    'sasl.username': login.user,
    'sasl.password': login.token,
    'isolation.level': 'read_committed',
    'check.crcs': true,
    'fetch.wait.max.ms': 10,
  }
  const options = Object.entries(settings).flatMap(([name, value]) => ['-X', `${name}=${value}`])
  const args = ['-b', login.kafkaServers, ...options, '-C', '-e', '-q', '-o', 'beginning', '-f', '%p %o %k %s\\n']
  const kcat = spawn('kcat', [...args, '-t', topic], { timeout: 600_000 })
  const [ended, complaint] = [once(kcat, 'close'), text(kcat.stderr)]
  const records: Held[] = []
  for await (const line of createInterface({ input: kcat.stdout })) {
    const [partition, offset, key, ...value] = line.split(' ')
    records.push({ partition: Number(partition), offset: Number(offset), key: key!, value: value.join(' ') })
  }
  if ((await ended)[0] !== 0) throw new Error(`kcat couldn't read ${topic}: ${await complaint}`)
  return records.sort((a, b) => a.partition - b.partition || a.offset - b.offset)
}

async function fetchFrom(login: Login, path: string): Promise<[IncomingMessage, body: string]> {
  const options = { ca: readFileSync(login.caFile), headers: { authorization: `Bearer ${login.token}` }, agent: false }
  const [response] = (await once(get(`${login.httpServer}${path}`, options), 'response')) as [IncomingMessage]
  const body = await text(response)
  if (response.statusCode !== 200) throw new Error(`GET ${path}: ${response.statusCode} ${body}`)
  return [response, body]
}

async function readJson<Body>(login: Login, path: string): Promise<Body> {
  return JSON.parse((await fetchFrom(login, path))[1]) as Body
}

async function readStream(login: Login, topic: string): Promise<Held[]> {
  const records: Held[] = []
  for (let from = '-1'; ;) {
    const [{ headers }, body] = await fetchFrom(login, `/v1/topics/${topic}/stream/probe?offset=${from}`)
    for (const value of JSON.parse(body) as string[])
      records.push({ partition: 0, offset: records.length, key: '', value })
    if (headers['stream-up-to-date'] !== undefined) return records
    from = String(headers['stream-next-offset'])
  }
}

export async function readLanes(login: Login): Promise<Record<LaneName, Held[]>> {
  const held: Partial<Record<LaneName, Held[]>> = {}
  for (const [name, { topic }] of laneList)
    held[name] = await (name === 'streams' ? readStream : readTopic)(login, topic)
  return held as Record<LaneName, Held[]>
}

interface GroupOffsets {
  readonly items: readonly Readonly<Record<'committedOffset' | 'endOffset', number>>[]
}

/** What a restore must bring back beside the records. Reading it needs the user and its ACLs, so those count too. */
export async function readState(login: Login): Promise<Record<string, string>> {
  const schema = await readJson(login, '/v1/registry/subjects/shop.orders-value/versions/1')
  const jobs = await readJson<Record<string, number>>(login, `/v1/queues/${lanes.queue.topic}`)
  const state: Record<string, string> = {
    'the schema': JSON.stringify(schema),
    'the queue': ['waiting', 'delayed', 'running', 'retrying', 'done', 'dead']
      .map((name) => `${jobs[name]} ${name}`)
      .join(),
  }
  for (const [name, { topic, isRead }] of laneList) {
    if (!isRead || name === 'streams' || name === 'queue') continue
    const { items } = await readJson<GroupOffsets>(login, `/v1/groups/${topic}/offsets`)
    // A restore moves the end on, and with it each group that had read everything.
    const offsets = items.map(({ committedOffset, endOffset }) =>
      committedOffset === endOffset ? 'end' : committedOffset,
    )
    state[`the group ${topic}`] = offsets.join()
  }
  return state
}
