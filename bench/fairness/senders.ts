/**
 * One connection of each protocol, as a function that sends a request and rejects unless it succeeds.
 * Runs on: main of the benchmark and of its flooders. Touches: loopback.
 */
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { connect as connectHttp2, type OutgoingHttpHeaders } from 'node:http2'
import { Agent as TlsAgent } from 'node:https'
import { gzipSync } from 'node:zlib'
import { WebSocket } from 'ws'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { Connection } from '#src/client/connection.js'
import { type Client, connect } from '#src/client/index.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import { commitOffsets } from '#src/client/processing/group-calls.js'
import { KafkaConnection } from '#src/tools/migrate/kafka/connection.js'

/** Who sends, and to which broker. */
export interface Team {
  readonly name: string
  readonly token: string
  readonly server: string
  readonly kafkaPort: number
  readonly grpcPort: number
  readonly ca?: string | undefined
}

export type Send = () => Promise<unknown>

export interface HttpCall {
  readonly method?: string
  readonly path: string
  readonly body?: Uint8Array | string
  readonly type?: string
  readonly headers?: Readonly<Record<string, string>>
}

const host = '127.0.0.1'
const tlsOf = ({ ca }: Team): { ca: string } | undefined => (ca === undefined ? undefined : { ca })
const urlOf = (scheme: string, team: Team): string => `${scheme}${team.ca === undefined ? '' : 's'}://${team.server}`

/** It stays with its broker, so that a cluster has to forward. */
export function clientOf(team: Team): Promise<Client> {
  return connect({ server: urlOf('ws', team), token: team.token, tls: tlsOf(team), discover: false })
}

export async function connectionOf(team: Team): Promise<Connection> {
  await nodePlatform.prepare()
  const times = { connectTimeoutMs: 10_000, requestTimeoutMs: 30_000 }
  const access = { servers: [urlOf('ws', team)], tls: tlsOf(team), token: team.token }
  return Connection.open({ platform: nodePlatform, clientName: team.name, ...access, ...times })
}

/** Commits an offset for every partition of the topic. */
export async function committer(team: Team, topic: string): Promise<Send> {
  const client = await clientOf(team)
  const { topicId, partitions } = (await client.admin().listTopics({ names: [topic] }))[0]!
  await client.close()
  const offsets = partitions.map(({ partition }) => ({ topicId, partition, offset: 0, leaderEpoch: -1, metadata: '' }))
  const connection = await connectionOf(team)
  return async () => {
    const { problems } = await connection.request(
      commitOffsets({ group: topic, memberId: '', memberEpoch: 0, offsets }),
    )
    if (problems.length > 0) throw new Error(problems[0]!.message)
  }
}

export async function jsonSender(team: Team, message: object): Promise<Send> {
  const socket = new WebSocket(urlOf('ws', team), 'streambus.json.v1', { ...tlsOf(team) })
  const waiting: ((answer: string) => void)[] = []
  socket.on('message', (answer: Buffer) => {
    const head = answer.toString('utf8', 0, 300)
    if (!head.startsWith('{"op":"throttled"')) waiting.shift()?.(head)
  })
  const send = async (text: Buffer): Promise<void> => {
    socket.send(text, { binary: false })
    const answer = await new Promise<string>((resolve) => waiting.push(resolve))
    if (!answer.includes('"ok":true')) throw new Error(answer)
  }
  await once(socket, 'open')
  await send(Buffer.from(JSON.stringify({ id: 1, op: 'hello', token: team.token })))
  const text = Buffer.from(JSON.stringify({ id: 2, ...message }))
  return () => send(text)
}

/** Each request has a connection of its own, which closes without waiting for the answer. */
export function leavingSender(team: Team, message?: object): Send {
  const text = message && Buffer.from(JSON.stringify(message))
  return async () => {
    const socket = new WebSocket(urlOf('ws', team), 'streambus.json.v1', { ...tlsOf(team) })
    await once(socket, 'open')
    socket.send(JSON.stringify({ op: 'hello', token: team.token }))
    const answer = String(await once(socket, 'message'))
    if (text !== undefined) socket.send(text, { binary: false })
    socket.close()
    await once(socket, 'close')
    if (!answer.includes('"ok":true')) throw new Error(answer)
  }
}

export function httpSender(
  team: Team,
  { path, body, method, type = 'application/json', headers: more }: HttpCall,
): Send {
  const agent = team.ca === undefined ? new Agent({ keepAlive: true }) : new TlsAgent({ keepAlive: true, ca: team.ca })
  const headers = { authorization: `Bearer ${team.token}`, 'content-type': type, ...more }
  const options = { agent, headers, method: method ?? (body === undefined ? 'GET' : 'POST') }
  return () =>
    new Promise<void>((resolve, reject) => {
      const call = request(urlOf('http', team) + path, options, (answer) => {
        if (answer.statusCode! >= 300) reject(new Error(`${path}: status ${answer.statusCode}`))
        answer.resume().on('end', resolve).on('error', reject)
      })
      call.on('error', reject).end(body)
    })
}

/** Connects again when the broker has ended the connection. Any HTTP status counts as an answer. */
export function http2Sender(team: Team, headers: OutgoingHttpHeaders, body?: Uint8Array): Send {
  const open = () => connectHttp2(urlOf('http', team), { ...tlsOf(team) }).on('error', () => undefined)
  let session = open()
  return () =>
    new Promise<void>((resolve, reject) => {
      if (session.closed || session.destroyed) session = open()
      const check = (fields: Record<string, unknown>): void => {
        if ((fields['grpc-status'] ?? '0') !== '0') reject(new Error(String(fields['grpc-message'])))
      }
      const call = session.request(headers).on('response', check).on('trailers', check)
      call.on('error', reject).on('close', resolve).resume().end(body)
    })
}

/** Calls RecordService.Send with records of one byte. */
export function grpcSender(team: Team, topic: string, recordCount: number): Send {
  const records = Buffer.alloc(5 * recordCount, Buffer.from([0x12, 3, 0x12, 1, 0x61]))
  const body = Buffer.concat([Buffer.from([0, 0, 0, 0, 0, 0x0a, topic.length]), Buffer.from(topic), records])
  body.writeUInt32BE(body.length - 5, 1)
  const call = { ':method': 'POST', ':path': '/streambus.v1.RecordService/Send', te: 'trailers' }
  const headers = { ...call, 'content-type': 'application/grpc', authorization: `Bearer ${team.token}` }
  return http2Sender({ ...team, server: `${host}:${team.grpcPort}` }, headers, body)
}

export async function kafkaOf(team: Team, port = team.kafkaPort): Promise<KafkaConnection> {
  const connection = new KafkaConnection({ host, port }, { name: 'the broker', securityHint: '', tls: tlsOf(team) })
  await connection.ready
  const [mechanism, login] = team.token.startsWith('sbt_')
    ? ['PLAIN', `\0${team.name}\0${team.token}`]
    : ['OAUTHBEARER', `n,,\x01auth=Bearer ${team.token}\x01\x01`]
  await connection.ask('SaslHandshake', { mechanism })
  await connection.ask('SaslAuthenticate', { authBytes: Buffer.from(login) })
  return connection
}

/** Sends the batch to the leader of the topic's first partition. */
export async function kafkaProducer(team: Team, name: string, records: Uint8Array): Promise<Send> {
  const first = await kafkaOf(team)
  const { brokers, topics } = await first.ask('Metadata', { topics: [{ name, topicId: zeroUuid }] })
  first.close()
  const connection = await kafkaOf(
    team,
    brokers.find(({ nodeId }) => nodeId === topics[0]!.partitions[0]?.leaderId)?.port,
  )
  const topicData = [{ name, topicId: zeroUuid, partitionData: [{ index: 0, records }] }]
  return async () => {
    const { responses } = await connection.ask('Produce', { acks: -1, timeoutMs: 30_000, topicData })
    const { errorCode } = responses[0]!.partitionResponses[0]!
    if (errorCode !== 0) throw new Error(`Produce: error ${errorCode}`)
  }
}

export function batchOf(recordCount: number, valueBytes: number, codec = 0): Uint8Array {
  const builder = new RecordBatchBuilder()
  const value = Buffer.alloc(valueBytes, 'a')
  for (let left = recordCount; left > 0; left--) builder.append(null, value, Date.now())
  return builder.finish({ codec, compress: (_codec, bytes, start, end) => gzipSync(bytes.subarray(start, end)) })
}
