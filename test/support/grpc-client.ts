/**
 * A bare gRPC client. Messages are plain objects, with text for bytes, numbers for int64, and a oneof as its one field.
 * Runs on: the test process.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type SecureClientSessionOptions } from 'node:http2'
import { gunzipSync } from 'node:zlib'
import {
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  ScalarType,
  toBinary,
  toJson,
} from '@bufbuild/protobuf'
import { file_health } from '#src/broker/grpc/generated/health.generated.js'
import { file_reflection } from '#src/broker/grpc/generated/reflection.generated.js'
import { file_streambus_v1_streambus } from '#src/broker/grpc/generated/streambus.generated.js'
import { until } from './until.js'

export const grpcMethods = [file_streambus_v1_streambus, file_health, file_reflection].flatMap(({ services }) =>
  services.flatMap(({ methods }) => methods),
)

export function framed(body: Uint8Array, sizeBytes = body.length): Buffer {
  const message = Buffer.concat([Buffer.alloc(5), body])
  message.writeUInt32BE(sizeBytes, 1)
  return message
}

export function failureOf(outcome: Promise<unknown>): Promise<{ status: number; name: string; message: string }> {
  return outcome.then(
    () => ({ status: 0, name: 'NONE', message: '' }),
    (error) => error,
  )
}

function converted(schema: DescMessage, json: any, from: BufferEncoding, to: BufferEncoding): any {
  const entries = Object.entries<any>(json).map(([name, value]) => {
    const { fieldKind, message, scalar } = schema.field[name]!
    const one = (item: any) => {
      if (message !== undefined) return converted(message, item, from, to)
      if (scalar === ScalarType.BYTES) return Buffer.from(item, from).toString(to)
      return scalar === ScalarType.INT64 || scalar === ScalarType.UINT64 ? Number(item) : item
    }
    if (fieldKind === 'map')
      return [name, Object.fromEntries(Object.entries(value).map(([key, item]) => [key, one(item)]))]
    return [name, fieldKind === 'list' ? value.map(one) : one(value)]
  })
  return Object.fromEntries(entries)
}

export class BareCall {
  readonly stream: ClientHttp2Stream
  /** What has arrived and was not taken yet. */
  readonly messages: any[] = []
  /** Rejects unless the status is OK. */
  readonly ended: Promise<void>
  private readonly method: DescMethod
  private readonly abort = new AbortController()

  constructor(session: ClientHttp2Session, name: string, headers: object) {
    this.method = grpcMethods.find((method) => method.name === name)!
    const { output, parent } = this.method
    const head = {
      ':method': 'POST',
      ':path': `/${parent.typeName}/${name}`,
      'content-type': 'application/grpc',
      ...headers,
    }
    const stream = (this.stream = session.request(head, { signal: this.abort.signal }).on('error', () => undefined))
    const trailers: any = {}
    let rest = Buffer.alloc(0)
    for (const event of ['response', 'trailers']) stream.on(event, (more) => Object.assign(trailers, more))
    stream.on('data', (chunk: Buffer) => {
      for (rest = Buffer.concat([rest, chunk]); rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1);) {
        const end = 5 + rest.readUInt32BE(1)
        const body = rest[0] === 1 ? gunzipSync(rest.subarray(5, end)) : rest.subarray(5, end)
        const json = toJson(output, fromBinary(output, body), { alwaysEmitImplicit: true })
        this.messages.push(converted(output, json, 'base64', 'latin1'))
        rest = rest.subarray(end)
      }
    })
    this.ended = new Promise((resolve) => stream.on('end', resolve).on('close', resolve)).then(() => {
      const facts = { status: Number(trailers['grpc-status'] ?? -1), name: trailers['streambus-error'], trailers }
      stream.end()
      if (facts.status !== 0) throw Object.assign(new Error(decodeURIComponent(trailers['grpc-message'])), facts)
    })
    // A test may leave a call open, and then never asks how it ended.
    this.ended.catch(() => undefined)
  }

  send(...requests: (object | Buffer)[]): this {
    const { input } = this.method
    for (const one of requests)
      this.stream.write(
        Buffer.isBuffer(one)
          ? one
          : framed(toBinary(input, fromJson(input, converted(input, one, 'latin1', 'base64')))),
      )
    return this
  }

  /** Removes the first message that has this field, and returns the field. */
  async take(field: string, isWanted = (_value: any) => true): Promise<any> {
    const find = () => this.messages.find((message) => message[field] !== undefined && isWanted(message[field]))
    const message = await until(
      `a message with ${field}`,
      async () => find() ?? (this.stream.readableEnded && (await this.ended)),
    )
    this.messages.splice(this.messages.indexOf(message), 1)
    return message[field]
  }

  get records(): any[] {
    return this.messages.flatMap(({ delivery }) => delivery?.records ?? [])
  }

  async finish(): Promise<any[]> {
    this.stream.end()
    await this.ended
    return this.messages
  }

  cancel(): void {
    this.abort.abort()
  }
}

export class GrpcClient {
  readonly session: ClientHttp2Session
  headers: Record<string, string> = {}

  constructor(address: string, tls?: SecureClientSessionOptions) {
    this.session = connect(`${tls ? 'https' : 'http'}://${address}`, { maxSessionMemory: 100, ...tls }).on(
      'error',
      () => undefined,
    )
  }

  open(method: string, ...requests: object[]): BareCall {
    return new BareCall(this.session, method, this.headers).send(...requests)
  }

  all(method: string, ...requests: object[]): Promise<any[]> {
    return this.open(method, ...requests).finish()
  }

  async ask(method: string, request: object = {}): Promise<any> {
    return (await this.all(method, request))[0]
  }

  async fill(topic: string, values: readonly string[], partition = 0): Promise<void> {
    await this.ask('Send', { topic, records: values.map((value) => ({ value, partition })) })
  }

  async read(topic: string, more: object = {}): Promise<any[]> {
    const call = this.open('Subscribe', { topic, untilEnd: true, ...more })
    await call.finish()
    return call.records
  }

  async values(topic: string, more: object = {}): Promise<string[]> {
    return (await this.read(topic, more)).map(({ value }) => value)
  }

  close(): void {
    this.session.destroy()
  }
}
