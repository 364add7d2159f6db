/**
 * gRPC's own services, health and reflection. Like /health and the OpenAPI document, they need no token.
 * Runs on: main. Touches: nothing.
 */
import { createFileRegistry, type DescFile, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import {
  file_health,
  Health,
  HealthCheckRequestSchema,
  HealthCheckResponse_ServingStatus as Serving,
  HealthCheckResponseSchema,
} from '../generated/health.generated.js'
import {
  file_reflection,
  ServerReflection,
  type ServerReflectionRequest,
  ServerReflectionRequestSchema,
  ServerReflectionResponseSchema,
} from '../generated/reflection.generated.js'
import { file_streambus_v1_streambus } from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { type GrpcMethod, method } from '../method.js'
import { decode } from '../records/decode.js'
import { Status } from '../status.js'

type Reflected = NonNullable<MessageInitShape<typeof ServerReflectionResponseSchema>['messageResponse']>

const files = [file_streambus_v1_streambus, file_health, file_reflection]
const serviceNames = files.flatMap(({ services }) => services.map(({ typeName }) => typeName))
const registry = createFileRegistry(...files.map(({ proto }) => createFileRegistry(proto, () => undefined)))
const encoded = new Map<DescFile, Uint8Array>()

export function standardMethods(isServing: () => boolean): GrpcMethod[] {
  const healthOf = async (call: GrpcCall): Promise<() => Serving> => {
    const { service } = decode(HealthCheckRequestSchema, await call.readFirst())
    if (service !== '' && !serviceNames.includes(service)) return () => Serving.SERVICE_UNKNOWN
    return () => (isServing() ? Serving.SERVING : Serving.NOT_SERVING)
  }
  const check = method(Health.method.check, async (call) => {
    const status = (await healthOf(call))()
    if (status !== Serving.SERVICE_UNKNOWN) call.send(HealthCheckResponseSchema, { status })
    else call.exchange.trailers = { 'grpc-status': Status.NOT_FOUND, 'grpc-message': 'There is no such service.' }
    call.end()
  })
  const watch = method(Health.method.watch, async (call) => {
    const current = await healthOf(call)
    let status = current()
    call.send(HealthCheckResponseSchema, { status })
    call.every(
      1000,
      () => current() !== status && call.send(HealthCheckResponseSchema, { status: (status = current()) }),
    )
  })
  const reflection = method(ServerReflection.method.serverReflectionInfo, reflect)
  const alpha = { ...reflection, path: reflection.path.replace('.v1.', '.v1alpha.') }
  return [check, watch, reflection, alpha].map((one) => ({ ...one, isPublic: true }))
}

async function reflect(call: GrpcCall): Promise<void> {
  for (let message = await call.read(); message !== undefined; message = await call.read()) {
    const originalRequest = decode(ServerReflectionRequestSchema, message)
    call.send(ServerReflectionResponseSchema, {
      validHost: originalRequest.host,
      originalRequest,
      messageResponse: answerTo(originalRequest),
    })
    await call.drained()
  }
  call.end()
}

function answerTo({ messageRequest: asked }: ServerReflectionRequest): Reflected {
  if (asked.case === 'listServices')
    return { case: 'listServicesResponse', value: { service: serviceNames.map((name) => ({ name })) } }
  if (asked.case === 'allExtensionNumbersOfType')
    return { case: 'allExtensionNumbersResponse', value: { baseTypeName: asked.value } }
  const file =
    asked.case === 'fileByFilename'
      ? registry.getFile(asked.value)
      : asked.case === 'fileContainingSymbol' && fileWith(asked.value)
  if (!file) return { case: 'errorResponse', value: { errorCode: Number(Status.NOT_FOUND), errorMessage: 'not found' } }
  if (!encoded.has(file)) encoded.set(file, toBinary(FileDescriptorProtoSchema, file.proto))
  return { case: 'fileDescriptorResponse', value: { fileDescriptorProto: [encoded.get(file)!] } }
}

/** A symbol is a type, or one of its methods or fields. */
function fileWith(symbol: string): DescFile | undefined {
  return (registry.get(symbol) ?? registry.get(symbol.slice(0, symbol.lastIndexOf('.'))))?.file
}
