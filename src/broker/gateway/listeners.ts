/**
 * A gateway's ports. They turn WebSocket connections into sessions, and HTTP and gRPC requests into calls.
 * Runs on: main. Touches: listening sockets, the table of connections.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Connections } from '#core/frontend/connections/connections.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { tunnelSubprotocol } from '#core/wire/protocol/tunnel-frame.js'
import { BinarySession } from './binary-session.js'
import type { ConsoleFiles } from './console-page.js'
import { chooseTransport } from './choose-transport.js'
import { wantedFrontEnd } from './front-end-rule.js'
import { binarySubprotocol, OriginPolicy, jsonSubprotocol, type Subprotocol } from './origin-policy.js'
import type { GatewayContext } from './gateway-context.js'
import { type HttpSources, serveEndpoint } from './http-endpoints.js'
import type { GrpcListener, GrpcOptions } from '../grpc/grpc-listener.js'
import type { HttpApiOptions } from '#core/frontend/http/http-api.js'
import { LazyApi } from './lazy-api.js'
import { JsonSession } from './json-session.js'
import type { Health } from './health.js'
import type { LazyOidc } from '#core/frontend/oidc/lazy-oidc.js'
import { RequestTurns } from '#core/frontend/fair/request-turns.js'
import { Backlog } from '#core/frontend/http/backlog.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import type { Session } from './session.js'
import { type TunnelOrigin, TunnelSession } from './tunnel-session.js'
import { shuttingDown, rejectConnection } from './reject-connection.js'
import {
  type Acceptance,
  isApiPath,
  type Socket,
  type SocketHandler,
  type TlsMaterial,
  type Transport,
  type TransportOptions,
  type UpgradeRequest,
} from './transport.js'
import type { GatewayOptions } from './gateway.js'

/** The parts of a gateway that serve what arrives. */
interface Served {
  readonly context: GatewayContext
  readonly services: FrontEndServices
  readonly connections: Connections<Session>
  readonly health: Health
  readonly oidc: LazyOidc
  /** The limit for each port on sockets that have not authenticated. */
  readonly maxUntrustedSockets: number
  readonly onEnd: (session: Session) => void
}

const sessionClasses = {
  [binarySubprotocol]: BinarySession,
  [jsonSubprotocol]: JsonSession,
  [tunnelSubprotocol]: TunnelSession,
}
/** Added to maxFrameBytes, so that a slightly oversized frame still gets a typed error. */
const payloadSlackBytes = 64 * 1024

export function hasGrpc(config: BrokerConfig): boolean {
  return config.grpcPort >= 0 || config.grpcPortOffset > 0
}

export class Listeners {
  readonly frontEnd: 'uws' | 'ws'
  /** Why that front end was chosen. */
  readonly frontEndReason: string
  /** 0 until `listen` has resolved. */
  port = 0
  private readonly served: Served
  private readonly originPolicy: OriginPolicy
  private readonly api: LazyApi
  private readonly transport: Transport
  private readonly tunnelBacklog = new Backlog()
  /** Undefined if gRPC is off. */
  private grpcOptions: Omit<GrpcOptions, 'addressOf'> | undefined
  private grpc: GrpcListener | undefined
  private connectionsOpened = 0

  constructor(options: GatewayOptions, served: Served) {
    const { config, tls } = options
    const { authenticator, turns } = served.context
    this.served = served
    this.originPolicy = new OriginPolicy(config, () => !authenticator.isRequired && tls?.clientCa === undefined)
    this.originPolicy.answerTo(tls?.names ?? [])
    const api = this.apiOptions()
    const sockets = this.transportOptions(tls, this.httpSources(options.consoleFiles))
    this.api = new LazyApi(api, turns)
    const isServing = (): boolean => served.health.notServing() === undefined
    if (hasGrpc(config)) this.grpcOptions = { api, sockets, tls, turns, isServing }
    const exposure = { host: config.host, hasTls: tls !== undefined, hasTokens: options.tokens !== undefined }
    const chosen =
      options.makeTransport === undefined
        ? chooseTransport(wantedFrontEnd(config), sockets, exposure)
        : { transport: options.makeTransport(sockets), reason: 'it was given' }
    this.transport = chosen.transport
    this.frontEnd = chosen.transport.kind
    this.frontEndReason = chosen.reason
  }

  private httpSources(consoleFiles: ConsoleFiles | undefined): HttpSources {
    const { context, services, health, oidc } = this.served
    const { config, authenticator, failures, turns } = context
    return {
      requests: new RequestTurns(turns),
      account: services.accounts.strangers,
      originPolicy: this.originPolicy,
      oidc,
      authenticator,
      failures,
      requireStatusRight: (requester) => services.admission.rights.enforce(requester, rowOf('ClusterStatus')),
      notReady: () => health.notReady(),
      notServing: () => health.notServing(),
      damagedSegments: () => health.damagedSegments,
      metrics: (viewer) => health.scrape(services.usageBoard.samples(viewer), viewer),
      console: () => (config.console ? consoleFiles : undefined),
    }
  }

  private apiOptions(): HttpApiOptions {
    const { context, services, connections } = this.served
    const { authenticator, failures } = context
    return {
      services,
      authenticator,
      failures,
      connections,
      originRefusal: (host, origin, address) => {
        const refusal = this.originPolicy.refusalOf(host, origin)
        if (refusal !== undefined) connections.refused(refusal.reason, address, refusal.error.message)
        return refusal?.error
      },
      warn: (message) => context.warn(message),
    }
  }

  private transportOptions(tls: TlsMaterial | undefined, sources: HttpSources): TransportOptions {
    const { context, connections, maxUntrustedSockets } = this.served
    const { config } = context
    return {
      host: config.host,
      port: config.port,
      maxPayloadBytes: config.maxFrameBytes + payloadSlackBytes,
      // Sessions stop sending well below this limit, so uWS drops data only if a session has a bug.
      maxBackpressureBytes: 2 * (config.maxSendBufferBytes + config.maxFrameBytes),
      maxUnprovenBytes: fixedLimits.unauthenticatedBytes,
      maxUntrustedSockets,
      idleTimeoutMs: () => config.idleTimeoutMs,
      tls,
      tlsFailed: (address, reason) => connections.logRefusal('TLS', address, `the TLS handshake failed: ${reason}`),
      crowdedOut: (address, most) => {
        const what = `${most} connections have not authenticated yet, most of them from this address`
        connections.refused('connections', address, what)
      },
      holdsBack: (socket, serve) => context.produceSockets?.arrivals.holdsBack(socket, serve) ?? false,
      upgrade: (request) => this.accept(request),
      http: (exchange) => (isApiPath(exchange.path) ? this.api.serve(exchange) : serveEndpoint(exchange, sources)),
    }
  }

  /** Throws ADDRESS_IN_USE. */
  async listen(): Promise<void> {
    this.port = await this.transport.listen()
  }

  /** Resolves with gRPC's port, or undefined if it is off. Throws ADDRESS_IN_USE. */
  async openGrpc(addressOf: GrpcOptions['addressOf']): Promise<number | undefined> {
    if (this.grpcOptions === undefined) return undefined
    const { GrpcListener } = await import('../grpc/grpc-listener.js')
    this.grpc = new GrpcListener({ ...this.grpcOptions, addressOf })
    return this.grpc.listen(this.served.context.config)
  }

  private accept(request: UpgradeRequest): Acceptance {
    const { context, connections, onEnd } = this.served
    const verdict = this.originPolicy.admit(request)
    if (!verdict.allowed) {
      connections.refused(verdict.reason, request.remoteAddress, verdict.error.message)
      return rejectConnection(verdict.protocol, verdict.error, verdict.closeCode)
    }
    const { protocol } = verdict
    if (context.isStopping()) return rejectConnection(protocol, shuttingDown())
    const { remoteAddress, certificateName } = request
    let principal: Principal
    try {
      principal = context.authenticator.atOpening(certificateName)
    } catch (error) {
      return rejectConnection(protocol, StreamBusError.from(error))
    }
    const origin: TunnelOrigin = {
      upgrade: request,
      backlog: this.tunnelBacklog,
      serve: (exchange) => this.api.serve(exchange),
      connectionId: ++this.connectionsOpened,
      remoteAddress,
      isPage: Boolean(request.origin),
      principal,
      admit: (session: Session, principal: Principal) => connections.admit(session, principal),
      onAuthenticated: (session: Session) => connections.authenticated(session),
      onEnd,
    }
    return { protocol, open: (socket) => this.open(socket, protocol, origin) }
  }

  private open(socket: Socket, protocol: Subprotocol, origin: TunnelOrigin): SocketHandler {
    const { context, services, connections } = this.served
    const session = new sessionClasses[protocol](context, services, socket, origin)
    context.metrics.opened(session.isJson)
    connections.add(session)
    session.start()
    return session
  }

  /** Call it after the values of the shared configuration have changed. */
  reconfigure(): void {
    this.originPolicy.reconfigure()
  }

  /** Gives every call its current rights, and ends those whose credential is gone. */
  reauthorize(): void {
    this.api.loaded?.reauthorize()
    this.grpc?.api?.reauthorize()
  }

  /** Applies to new connections only. Throws INVALID_CERTIFICATE. */
  async replaceTls(material: TlsMaterial): Promise<void> {
    await this.transport.replaceTls(material)
    this.grpcOptions &&= { ...this.grpcOptions, tls: material }
    this.grpc?.replaceTls(material)
    this.originPolicy.answerTo(material.names)
  }

  stopListening(): void {
    this.transport.stopListening()
    this.grpc?.stopListening()
  }

  endCalls(): void {
    this.api.loaded?.close()
    this.grpc?.api?.close()
  }

  close(): Promise<void> {
    this.grpc?.close()
    return this.transport.close()
  }
}
