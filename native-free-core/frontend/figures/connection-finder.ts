/**
 * Finds connections of every protocol on every broker, and merges them into pages.
 * Runs on: main. Touches: the lists of connections, the Kafka thread, the other brokers.
 */
import { isCount, isFlag, isNumber, listOf, objectOf, oneOf, type Shape } from '#core/base/text/json-shape.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type {
  FindConnectionsRequest,
  FindConnectionsResponse,
  FoundConnection,
} from '#core/wire/protocol/codecs.generated.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { Principal } from '../auth/principal.js'
import type { ConnectionSearch, ConnectionsFound } from './connection-list.js'
import { protocols } from './connection-name.js'
import type { ListedConnection } from './connection-state.js'
import type { BrokerQuery } from './other-brokers.js'
import { Searches } from './searches.js'

type Wanted = Pick<ConnectionSearch, 'query' | 'onlySlow' | 'count'>

interface BrokerConnections extends ConnectionsFound {
  /** False if its Kafka thread did not answer. */
  readonly isWhole: boolean
  /** By that broker's clock. */
  readonly timeMs: number
}

const nothing: ConnectionsFound = { open: 0, slow: 0, found: 0, items: [] }
const isString: Shape = (value) => typeof value === 'string'
const shapeOf = (shape: Shape, names: string) => Object.fromEntries(names.split(' ').map((name) => [name, shape]))

const isSummary = objectOf({
  ...shapeOf(isCount, 'connectionId subscriptions'),
  ...shapeOf(isString, 'principal clientName address subprotocol state why'),
  ...shapeOf(isNumber, 'openedMs creditShare behindRecords behindMs'),
  ...shapeOf(isNumber, 'sentPerS sentBytesPerS writtenPerS writtenBytesPerS'),
})
const isFound = objectOf({ brokerId: isCount, protocol: oneOf(...protocols), request: isString, connection: isSummary })

export const connectionsQuery: BrokerQuery<Wanted, BrokerConnections> = {
  subject: 'connections',
  isRequest: objectOf({ query: isString, onlySlow: isFlag, count: isCount }),
  isAnswer: objectOf({
    ...shapeOf(isCount, 'open slow found'),
    items: listOf(isFound),
    isWhole: isFlag,
    timeMs: isNumber,
  }),
  answer: (services, principal, wanted) => services.connections.findHere(principal, wanted),
}

export class ConnectionFinder {
  /** The HTTP API and the gRPC API each add theirs when they are loaded. */
  readonly callLists: (() => Iterable<ListedConnection>)[] = []
  /** One for each front end in a worker. It resolves with undefined if the thread doesn't answer. */
  readonly workers: ((search: ConnectionSearch) => Promise<ConnectionsFound | undefined>)[] = []
  /** Separate from topic searches, which must not wait for a broker that doesn't answer. */
  readonly searches = new Searches(() => this.services.context.loop.nowMs())
  private readonly services: FrontEndServices

  constructor(services: FrontEndServices) {
    this.services = services
  }

  async page(principal: Principal, request: FindConnectionsRequest): Promise<FindConnectionsResponse> {
    const { cluster, figures, loop } = this.services.context
    const { query, onlySlow, skip, limit } = request
    const wanted = { query, onlySlow, count: Math.min(skip + limit, fixedLimits.foundConnections) }
    const [here, { answers, missing }] = await Promise.all([
      this.findHere(principal, wanted),
      figures.others.ask(connectionsQuery, principal, wanted),
    ])
    const parts = [here, ...Array.from(answers.values(), (answer) => byClock(answer, loop.timeMs()))]
    const { open, slow, found, items } = merged(parts, wanted.count)
    const partial = [[cluster.brokerId, here] as const, ...answers].filter(([, { isWhole }]) => !isWhole)
    const missingBrokers = [...missing.map(({ brokerId }) => brokerId), ...partial.map(([brokerId]) => brokerId)]
    const total = Math.min(found, fixedLimits.foundConnections)
    return { open, slow, found, total, missingBrokers, items: items.slice(skip) }
  }

  async findHere({ name, seesOthers, ticket }: Principal, wanted: Wanted): Promise<BrokerConnections> {
    const { context, lags } = this.services
    const { figures, cluster, loop } = context
    // The holder of a ticket has its signer's name, but must not see the signer's other users.
    if (ticket !== undefined) return { ...nothing, isWhole: true, timeMs: loop.timeMs() }
    const count = Math.min(wanted.count, fixedLimits.foundConnections)
    const search = { ...wanted, count, viewer: { name, seesOthers }, brokerId: cluster.brokerId }
    const askingWorkers = Promise.all(this.workers.map((ask) => ask(search)))
    await figures.topics.refresh()
    const sockets = await figures.connections.search(search, lags)
    const calls: ConnectionsFound[] = []
    for (const list of this.callLists) calls.push(await figures.connections.search(search, lags, list()))
    const ofWorkers = await askingWorkers
    const all = merged([sockets, ...calls, ...ofWorkers.map((found) => found ?? nothing)], count)
    return { ...all, isWhole: !ofWorkers.includes(undefined), timeMs: loop.timeMs() }
  }
}

/** Another broker's clock may differ from ours. */
function byClock(answer: BrokerConnections, timeMs: number): ConnectionsFound {
  const items = answer.items.map(({ connection, ...where }) => ({
    ...where,
    connection: { ...connection, openedMs: Math.round(connection.openedMs + timeMs - answer.timeMs) },
  }))
  return { ...answer, items }
}

function merged(parts: readonly ConnectionsFound[], count: number): ConnectionsFound {
  const sum = (field: 'open' | 'slow' | 'found'): number => parts.reduce((total, part) => total + part[field], 0)
  const items = parts.flatMap((part) => part.items).sort(compare)
  return { open: sum('open'), slow: sum('slow'), found: sum('found'), items: items.slice(0, count) }
}

/** HTTP comes last, because long polls come and go and would move all rows below them. */
function compare(one: FoundConnection, other: FoundConnection): number {
  const rankOf = ({ protocol }: FoundConnection): number => protocols.findIndex((name) => name === protocol)
  return (
    Number(other.connection.why !== '') - Number(one.connection.why !== '') ||
    rankOf(one) - rankOf(other) ||
    one.brokerId - other.brokerId ||
    other.connection.connectionId - one.connection.connectionId
  )
}
