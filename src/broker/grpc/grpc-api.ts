/**
 * Serves each gRPC method as a route of the HTTP API's router, so that the same tokens, rights and limits apply.
 * Runs on: main. Touches: open calls, counters.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Exchange } from '#core/frontend/http/exchange.js'
import { HttpApi } from '#core/frontend/http/http-api.js'
import type { CallMetrics } from '#core/frontend/http/http-metrics.js'
import type { Route } from '#core/frontend/http/route.js'
import { invalid, shown } from '#core/frontend/validation/problem.js'
import type { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { httpFormats } from '../gateway/http-formats.js'
import { GrpcCall } from './grpc-call.js'
import { GrpcExchange } from './grpc-exchange.js'
import type { GrpcOptions, IncomingCall } from './grpc-listener.js'
import type { GrpcMethod } from './method.js'
import { adminMethods, describeCluster } from './methods/admin.js'
import { consume } from './methods/consume.js'
import { keyMethods } from './methods/keys.js'
import { produce, send } from './methods/produce.js'
import { queueMethods } from './methods/queues.js'
import { standardMethods } from './methods/standard.js'
import { streamMethods } from './methods/streams.js'
import { subscribe } from './methods/subscribe.js'
import { transactionMethods } from './methods/transactions.js'
import { Status, trailersOf } from './status.js'

const methods = [
  send,
  produce,
  subscribe,
  consume,
  ...transactionMethods,
  ...keyMethods,
  ...streamMethods,
  ...queueMethods,
  ...adminMethods,
]

const workByMethod: Readonly<Record<string, Route['work']>> = {
  Send: 'produce',
  Produce: 'produce',
  PutKey: 'produce',
  AppendStream: 'produce',
  Subscribe: 'consume',
  Consume: 'consume',
  GetKey: 'consume',
  ListKeys: 'consume',
  ReadStream: 'consume',
  TakeJobs: 'consume',
}

export class GrpcApi extends HttpApi {
  private readonly ended: (status: string | undefined) => void

  constructor({ api, turns, isServing, addressOf }: GrpcOptions) {
    const { config, codecs, metrics } = api.services.context
    const counters = countersOf(metrics.writer)
    const all = [...methods, describeCluster(addressOf), ...standardMethods(isServing)]
    super(api, all.map(routeOf), httpFormats(turns, config), counters)
    this.ended = counters.ended
    codecs.prepare()
  }

  accept(incoming: IncomingCall): void {
    const exchange = new GrpcExchange(incoming, this.ended)
    if (
      exchange.method !== 'POST' ||
      !/^application\/grpc(\+proto)?(;|$)/.test(exchange.header('content-type') ?? '')
    ) {
      const text = "This port serves gRPC. The console and the HTTP API are on the broker's main port.\n"
      return exchange.answer(415, { 'content-type': 'text/plain' }, text)
    }
    const refusal = this.refusalOf(exchange, incoming.openCount)
    if (refusal === undefined) return this.serve(exchange)
    exchange.trailers = { ...trailersOf(refusal), ...(refusal.retriable && { 'streambus-retry': 'safe' }) }
    exchange.end()
  }

  private refusalOf(exchange: GrpcExchange, openCount: number): StreamBusError | undefined {
    if (openCount > fixedLimits.grpcCallsPerSocket) {
      const what = `this connection already has ${fixedLimits.grpcCallsPerSocket} open calls`
      const advice = { remedy: 'End some, or open another connection.', retriable: false }
      return new StreamBusError('THROTTLING_QUOTA_EXCEEDED', what, advice)
    }
    // This precedes the token's check, because a client would give up on a wrong token instead of moving on.
    const clusterId = exchange.header('streambus-cluster-id')
    if (clusterId !== undefined && clusterId !== this.services.context.cluster.image().clusterId) {
      const what = `this address leads to another cluster than ${shown(clusterId)}`
      const remedy = "Correct the grpcAdvertisedAddress of that cluster's brokers, or turn off discovery."
      return new StreamBusError('NETWORK_EXCEPTION', what, { remedy })
    }
    if (!Number.isNaN(exchange.deadlineMs)) return undefined
    return invalid(
      `grpc-timeout is ${shown(exchange.header('grpc-timeout'))}; expected a number and a unit, such as 500m`,
    )
  }

  protected override newCall(exchange: Exchange, number: number): GrpcCall {
    return new GrpcCall(this, exchange, number)
  }
}

function routeOf({ path, isPublic, handle }: GrpcMethod): Route {
  const right: Route['right'] = isPublic ? 'public' : { text: '', check: (call) => (call as GrpcCall).checkRights() }
  const undocumented = { section: '', summary: '', answers: {}, errors: [] }
  const name = path.slice(path.lastIndexOf('/') + 1)
  const quota = { work: workByMethod[name], isNeverHeld: name === 'RenewJobs' }
  return {
    ...undocumented,
    ...quota,
    name: path,
    method: 'POST',
    path,
    right,
    handle: (call) => handle(call as GrpcCall),
  }
}

function countersOf(writer: MetricsWriter): CallMetrics & { ended(status: string | undefined): void } {
  const [ok, open] = [writer.index('streambus_grpc_calls_total'), writer.index('streambus_grpc_open_calls')]
  const [refused, unavailable, stalled] = [ok + 1, ok + 2, ok + 3]
  return {
    ended: (status) => writer.add(status === Status.OK ? ok : status === Status.UNAVAILABLE ? unavailable : refused, 1),
    stalled: () => writer.add(stalled, 1),
    setOpen: (count) => writer.set(open, count),
    answered: () => undefined,
    wrote: () => undefined,
  }
}
