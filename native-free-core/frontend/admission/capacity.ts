/**
 * Refuses a request because its connection has too much in flight, or because the broker is stopping.
 * Runs on: front-end threads. Touches: counters.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ApiName } from '#core/wire/protocol/codecs.generated.js'
import type { Requester } from '../auth/audit.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { stopping } from '../requests/operation-texts.js'
import type { ClientQuota } from '../quotas/client-quota.js'

/** A connection, of any protocol. */
export interface AdmittedCaller extends Requester {
  readonly inFlightRequests: number
  readonly quota?: ClientQuota | undefined
}

/** These are answered from memory or have a limit of their own, so a busy connection may still send them. */
const alwaysServed = new Set<ApiName>([
  'AcceptCodecs',
  'AlterBrokerConfig',
  'AttachConnection',
  'Authenticate',
  'CloseConnection',
  'ClusterStatus',
  'Credit',
  'DescribeBrokerConfig',
  'DescribeCopies',
  'DescribeSession',
  'FindConnections',
  'GroupLags',
  'Hello',
  'InjectFault',
  'ListConnections',
  'ListTopics',
  'LocateTopic',
  'Ping',
  'Subscribe',
  'Unsubscribe',
])

/** These only read. PutKey is refused later, after the checks that it shares with GetKey. */
const servedWhileStopping = new Set<ApiName>([
  'CountRecords',
  'DescribeConnection',
  'DescribeTopic',
  'Fetch',
  'GetBrokerFigures',
  'GetGroupHistory',
  'GetHistory',
  'GetKey',
  'GetTopicHistory',
  'ListKeys',
  'ListOffsets',
  'ListPartitions',
  'PartialDescribeTopic',
  'PutKey',
])

export class Capacity {
  private readonly context: BaseOperationContext

  constructor(context: BaseOperationContext) {
    this.context = context
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED or SHUTTING_DOWN. A message that neither list names gets both checks. */
  enforce(caller: AdmittedCaller, message: ApiName): void {
    if (alwaysServed.has(message)) return
    const refusal = this.requestRefusal(caller)
    if (refusal !== undefined) throw refusal
    if (!servedWhileStopping.has(message)) this.requireRunning()
  }

  requireRunning(): void {
    if (this.context.isStopping()) throw stopping()
  }

  /** A connection with nothing in flight may send a batch of any size. */
  batchRefusal(
    caller: AdmittedCaller & { readonly inFlightBytes: number },
    sizeBytes: number,
  ): StreamBusError | undefined {
    const { maxInFlightBytesPerConnection: limit } = this.context.config
    const isFull = caller.inFlightBytes + sizeBytes > limit && caller.inFlightBytes > 0
    return isFull ? this.throttled('maxInFlightBytesPerConnection', limit) : this.requestRefusal(caller)
  }

  /** Counts the refusal, and returns its error. `key` names the setting. */
  throttled(key: string, limit: number): StreamBusError {
    this.context.metrics.throttled()
    return new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `more than ${key} (${limit}) is in flight`)
  }

  private requestRefusal({ inFlightRequests }: AdmittedCaller): StreamBusError | undefined {
    const { maxInFlightRequestsPerConnection: limit } = this.context.config
    return inFlightRequests < limit ? undefined : this.throttled('maxInFlightRequestsPerConnection', limit)
  }
}
