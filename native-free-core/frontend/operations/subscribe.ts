/**
 * Subscribe: sends a partition's record batches from an offset on, as far as the credit goes.
 * Runs on: front-end threads. Touches: the caller's subscriptions, the rings through the router.
 */
import { isResumeToken, offsetsOfToken } from '#core/client/resume-token.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { accessOf } from '#core/cluster/metadata/archive-image.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import {
  either,
  integer,
  oneOf,
  optional,
  partition,
  type ReadEncoding,
  readEncoding,
  topic,
  u32,
} from '../requests/json-rules.js'
import { nameOf } from '../requests/operation-texts.js'
import type { PartitionState, ShardQueries } from '../shards/shard-queries.js'
import type { Subscription, SubscriptionLabel, SubscriptionSource } from '../reads/subscriptions.js'
import { checkCredit } from './credit.js'
import type { Operation } from './operation.js'

const row = rowOf('Subscribe')

const latest = -1
const earliest = -2
const offsetByName: Readonly<Record<string, number>> = { latest, earliest }

const resumeToken = {
  expected: 'a resume token',
  matches: (value: unknown) => typeof value === 'string' && isResumeToken(value),
}

type SourceToCome = Promise<SubscriptionSource> | undefined

export interface SubscribeRequest extends codecs.SubscribeRequest {
  /** No credit is counted. */
  readonly isAutomatic?: boolean
  readonly label?: SubscriptionLabel
}

export interface Subscribed extends codecs.SubscribeResponse {
  /** It stays paused until the answer is on its way. */
  readonly subscription: Subscription
}

export const subscribe: Operation<SubscribeRequest, Subscribed> = {
  name: 'Subscribe',
  read: codecs.readSubscribeRequest,
  write: codecs.writeSubscribeResponse,
  json: {
    rules: {
      topic,
      partition,
      from: optional(either(either(integer(0), oneOf(...Object.keys(offsetByName))), resumeToken)),
      subscription: optional(integer(0, u32)),
      creditBytes: optional(integer(1, u32)),
      encoding: readEncoding,
    },
    read(fields, services, caller) {
      const label = {
        topic: fields['topic'] as string,
        partition: fields['partition'] as number,
        encoding: (fields['encoding'] as ReadEncoding | undefined) ?? 'auto',
      }
      const from = (fields['from'] as number | string | undefined) ?? 'latest'
      const creditBytes = fields['creditBytes'] as number | undefined
      return {
        partitionId: services.partitionNamed(caller, label.topic, label.partition).partitionId,
        subscriptionId: (fields['subscription'] as number | undefined) ?? caller.newSubscriptionId(),
        offset: typeof from === 'number' ? from : (offsetByName[from] ?? offsetInToken(services, caller, label, from)),
        creditBytes: creditBytes ?? services.context.config.maxCreditBytes,
        isAutomatic: creditBytes === undefined,
        label,
      }
    },
    write: ({ subscription, offset, highWatermark, logStartOffset }, { topic: topicName, partition: number }) => ({
      subscription: subscription.id,
      topic: topicName,
      partition: number,
      offset,
      highWatermark,
      logStartOffset,
    }),
  },

  run: (services, caller, request) => addSubscription(services, caller, request, () => undefined),
  answered: (services, { subscription }) => services.context.router.subscriptions.advance(subscription),
}

function offsetInToken(services: FrontEndServices, caller: Caller, label: SubscriptionLabel, token: string): number {
  return offsetsOfToken(token, services.topicNamed(caller, label.topic).topicId)[label.partition] ?? earliest
}

/** `openSource` returns where the records come from in place of the partition itself. */
export async function addSubscription(
  services: FrontEndServices,
  caller: Caller,
  request: SubscribeRequest,
  openSource: (place: PartitionPlace, offset: number, endOffset: number) => SourceToCome,
): Promise<Subscribed> {
  const { subscriptionId: id, partitionId, creditBytes, isAutomatic = false, label } = request
  const place = services.admission.admitToPartition(caller, 'Subscribe', partitionId)
  // Its present end would pass for the topic's end.
  if (accessOf(services.context.cluster.image(), place.topic) === 'restoring')
    throw new StreamBusError('TOPIC_RESTORING', `topic ${place.topic.name} is being restored`)
  checkCredit(services, creditBytes, 0)
  refuseSubscription(services, caller, id)
  const state = await (place.partition.setId === undefined
    ? services.questions.of(caller).describe(partitionId)
    : stateInSet(services.questions.of(caller), request))
  const { lastStableOffset: highWatermark, logStartOffset } = state
  const offset = startOf(request.offset, state, place)
  const source = await openSource(place, offset, highWatermark)
  try {
    if (caller.isClosed) throw new StreamBusError('NETWORK_EXCEPTION', 'the connection ended')
    // Rights may have been revoked meanwhile, and other requests may have come first.
    services.admission.rights.requireForPartition(caller, row, partitionId)
    refuseSubscription(services, caller, id)
  } catch (error) {
    source?.remove()
    throw error
  }
  const subscriber = caller
  const options = { subscriber, id, partitionId, offset, creditBytes, isAutomatic, label, source }
  const subscription = services.context.router.subscriptions.add(options)
  caller.subscriptions.set(id, subscription)
  caller.usage.addSubscriptions(1)
  return { offset, highWatermark, logStartOffset, subscription }
}

/** Call this after the caller's rights change. It ends the subscriptions that they no longer cover. */
export function endForbidden(services: FrontEndServices, caller: Caller): void {
  const { authorize, cluster, router } = services.context
  for (const subscription of caller.subscriptions.values()) {
    const place = cluster.image().partitionById(subscription.partitionId)
    if (place === undefined || authorize(caller.principal, row.operation, row.resource, place.topic.name)) continue
    router.subscriptions.end(subscription, errorTable.TOPIC_AUTHORIZATION_FAILED.code, -1)
  }
}

/** This broker's copy may be behind what the client has written, or has read elsewhere. The leader knows the end. */
async function stateInSet(questions: ShardQueries, { partitionId, offset }: SubscribeRequest): Promise<PartitionState> {
  const state = await questions.describe(partitionId)
  try {
    const lastStableOffset = await questions.stableEnd(partitionId)
    const highWatermark = offset > lastStableOffset ? (await questions.offsetAt(partitionId, latest)).offset : -1
    return { ...state, lastStableOffset, highWatermark: Math.max(highWatermark, lastStableOffset) }
  } catch (error) {
    // Without a leader, the records of this copy can still be read.
    if (offset === latest || offset > state.highWatermark) throw error
    return state
  }
}

function refuseSubscription(services: FrontEndServices, { subscriptions, usage }: Caller, id: number): void {
  if (subscriptions.has(id)) throw new StreamBusError('SUBSCRIPTION_EXISTS', `subscription ${id} exists`)
  const { maxSubscriptions, maxSubscriptionsPerConnection } = services.context.config
  const refusal = (key: string, limit: number): StreamBusError =>
    withReason(services.throttled(key, limit), { reason: 'SUBSCRIPTION_LIMIT', subject: `${limit}` })
  if (subscriptions.size >= maxSubscriptionsPerConnection)
    throw refusal('maxSubscriptionsPerConnection', maxSubscriptionsPerConnection)
  if (usage.isFull('subscriptions', maxSubscriptions)) throw refusal('maxSubscriptions', maxSubscriptions)
}

function startOf(wanted: number, state: PartitionState, place: PartitionPlace): number {
  if (wanted === latest) return state.lastStableOffset
  if (wanted === earliest) return state.logStartOffset
  if (wanted >= state.logStartOffset && wanted <= state.highWatermark) return wanted
  throw new StreamBusError(
    'OFFSET_OUT_OF_RANGE',
    `offset is ${wanted} for ${nameOf(place)}; expected ${state.logStartOffset} to ${state.highWatermark}`,
  )
}
