/**
 * A gRPC method as a row: its path, from the generated descriptor, and its handler.
 * Runs on: main. Touches: the call.
 */
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { run } from '#core/frontend/http/run-operation.js'
import type { Operation } from '#core/frontend/operations/operation.js'
import { received } from '#core/frontend/operations/groups.js'
import type { GrpcCall } from './grpc-call.js'
import { decode } from './records/decode.js'

export interface GrpcMethod {
  readonly path: string
  /** It needs no token. Any other method checks its rights once it has read its request. */
  readonly isPublic?: boolean
  /** The call stays open until it is ended, or until this rejects. */
  handle(call: GrpcCall): Promise<void>
}

export function method({ parent, name }: DescMethod, handle: GrpcMethod['handle']): GrpcMethod {
  return { path: `/${parent.typeName}/${name}`, handle }
}

export function unary<Input extends DescMessage, Output extends DescMessage>(
  descriptor: Omit<DescMethod, 'input' | 'output'> & { readonly input: Input; readonly output: Output },
  answer: (call: GrpcCall, request: MessageShape<Input>) => Promise<MessageInitShape<Output>>,
): GrpcMethod {
  return method(descriptor, async (call) => {
    call.send(descriptor.output, await answer(call, decode(descriptor.input, await call.readFirst())))
    call.end()
  })
}

/** Converts an offset or a time. Negative numbers have special meanings inside the broker, so they are refused. */
export function numberOf(name: string, value: bigint | number, most = Number.MAX_SAFE_INTEGER): number {
  if (value >= 0 && value <= most) return Number(value)
  throw invalid(`${name} is ${value}; expected 0 to ${most}`)
}

/** The client may have heard of new partitions from another broker. */
export function requireCurrent(call: GrpcCall, { name, partitions }: TopicImage, partitionCount: number): void {
  if (partitionCount <= partitions.length || call.services.context.cluster.leaders === undefined) return
  throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `this broker doesn't know ${name}-${partitionCount - 1} yet`)
}

/** Runs an operation whose request and answer travel to a group's coordinator in wire format. */
export async function askGroup<Request extends { readonly group: string }, Response>(
  call: GrpcCall,
  operation: Operation<ReturnType<typeof received<Request>>, Uint8Array>,
  codec: { request: Parameters<typeof received<Request>>[0]; response: { read(reader: ByteReader): Response } },
  request: Request,
): Promise<Response> {
  return codec.response.read(new ByteReader(await run(call, operation, received(codec.request, request))))
}
