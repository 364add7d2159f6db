/**
 * Hello: agrees on a version, and returns the broker's limits.
 * Runs on: front-end threads. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { protocolVersion } from '#core/wire/protocol/message-table.js'
import { oldestProtocolVersion, releaseVersion } from '#core/version.js'
import { integer, optional, text } from '../requests/json-rules.js'
import { identityOf } from './authenticate.js'
import type { Operation } from './operation.js'

export const hello: Operation<codecs.HelloRequest, codecs.HelloResponse> = {
  name: 'Hello',
  read: codecs.readHelloRequest,
  write: codecs.writeHelloResponse,
  json: {
    // With a token, Hello is also a login, which the session performs first.
    rules: { protocolVersion: optional(integer(0, 0xffff)), clientName: optional(text), token: optional(text) },
    read: (fields) => ({
      protocolVersion: (fields['protocolVersion'] as number | undefined) ?? 1,
      clientName: (fields['clientName'] as string | undefined) ?? '',
    }),
    write: (response, fields, caller) =>
      fields['token'] === undefined ? response : { ...response, ...identityOf(caller.principal) },
  },
  run(services, caller, request) {
    services.admission.admit(caller, 'Hello')
    if (request.protocolVersion < oldestProtocolVersion) {
      const known = `${oldestProtocolVersion} to ${protocolVersion}`
      const what = `protocol version is ${request.protocolVersion}; this broker speaks ${known}`
      throw new StreamBusError('UNSUPPORTED_VERSION', what, { remedy: 'Upgrade the client.' })
    }
    caller.clientName = request.clientName.slice(0, 200)
    const { config, cluster } = services.context
    return {
      protocolVersion: Math.min(request.protocolVersion, protocolVersion),
      brokerVersion: releaseVersion,
      clusterId: cluster.image().clusterId,
      brokerId: cluster.brokerId,
      maxFrameBytes: caller.maxFrameBytes,
      maxInFlightBytes: config.maxInFlightBytesPerConnection,
      maxFetchBytes: config.maxFetchBytes,
      maxCreditBytes: config.maxCreditBytes,
      idleTimeoutMs: caller.idleTimeoutMs,
    }
  },
}
