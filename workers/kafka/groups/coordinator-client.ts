/**
 * Sends a handler's requests to a group's coordinator, with the checks that every request needs.
 * Runs on: Kafka worker. Touches: the rings through the guard.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { Waiter } from '#core/base/clock/waiter.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import {
  type Answered,
  type Asked,
  type KafkaMessageName,
  kafkaMessageRows,
  repeatMs,
} from '#core/coordinators/common/kafka-messages.js'
import type { Shape } from '#core/coordinators/common/shapes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { audited } from '#core/frontend/auth/audit.js'
import type { Operation } from '#core/frontend/auth/principal.js'
import type { ApiName } from '#core/wire/protocol/codecs.generated.js'
import { eventLoop } from '../../shared/event-loop.js'
import type { KafkaCall } from '../api.js'

interface Message<Request, Response> {
  readonly api: number
  readonly request: Pick<Shape<Request>, 'write'>
  readonly response: Pick<Shape<Response>, 'read'>
}

/** Each Kafka message needs the same right as the listed message of our own protocol. */
const rights: Readonly<Record<KafkaMessageName, ApiName>> = {
  classicJoin: 'JoinGroup',
  classicSync: 'SyncGroup',
  classicHeartbeat: 'GroupHeartbeat',
  removeMember: 'LeaveGroup',
  classicMembers: 'DescribeGroup',
  consumerHeartbeat: 'GroupHeartbeat',
  commit: 'CommitOffsets',
  commitAndKeep: 'CommitOffsets',
  deleteOffsets: 'DeleteOffsets',
  fetchOffsets: 'FetchOffsets',
}

export function isAuthorized(
  { broker, caller }: KafkaCall,
  operation: Operation,
  resource: 'topic' | 'group',
  name?: string,
): boolean {
  return broker.services.context.authorize(caller.principal, operation, resource, name)
}

/** Sends requests about one group. */
export class CoordinatorClient {
  private readonly call: KafkaCall
  private readonly group: string
  /** The size of all answers so far. */
  answeredBytes = 0

  constructor(call: KafkaCall, group: string) {
    this.call = call
    this.group = group
  }

  ask<Name extends KafkaMessageName>(name: Name, asked: Asked<Name>): Promise<Answered<Name>> {
    return this.send<Asked<Name>, Answered<Name>>(rights[name], kafkaMessageRows[name], asked)
  }

  async send<Request, Response>(
    right: ApiName,
    message: Message<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const { caller, broker } = this.call
    const { services } = broker
    services.admission.admit(caller, right, this.group)
    const writer = new ByteWriter()
    message.request.write(writer, request)
    const maxBytes = Math.min(fixedLimits.classicGroupBytes, services.context.config.requestRingBytes / 4)
    if (writer.position > maxBytes) {
      throw new StreamBusError(
        'GROUP_MAX_SIZE_REACHED',
        `the request has ${writer.position} bytes; at most ${maxBytes}`,
      )
    }
    const asking = services.groups.ask(caller, message.api, this.group, writer.written())
    services.context.router.flushShards()
    const answer = await asking.catch(async (error: unknown) => {
      if (StreamBusError.is(error) && error.name === 'NOT_COORDINATOR') {
        const { partitions } = await services.groups.stateTopic()
        caller.notLeaderOf(partitions[groupPartitionOf(this.group, partitions.length)]!.partitionId)
      }
      throw error
    })
    this.answeredBytes += answer.length
    return message.response.read(new ByteReader(answer))
  }

  /** Like `send`, but also writes an entry to the audit log. */
  administer<Request, Response>(
    operation: ApiName,
    message: Message<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const { caller, broker } = this.call
    const what = { operation, resource: 'group', resourceName: this.group.slice(0, 300), details: {} } as const
    return audited(broker.services.context.audit, caller, what, () => this.send(operation, message, request))
  }
}

/** Repeats a request until the coordinator has an answer. Throws NETWORK_EXCEPTION once the client is gone. */
export async function retryUntilAnswered<Answer>(
  { caller }: KafkaCall,
  ask: (isRepeat: boolean) => Promise<Answer | null>,
): Promise<Answer> {
  const waiter = new Waiter(eventLoop)
  for (let isRepeat = false; !caller.isClosed; isRepeat = true) {
    // Listen before sending the request, because the event can arrive together with the response.
    const woken = waiter.wait(eventLoop.nowMs() + repeatMs)
    caller.onGroupChanged = caller.onAbort = () => waiter.wake()
    try {
      const answer = await ask(isRepeat)
      if (answer !== null && !caller.isClosed) return answer
      await woken
    } finally {
      waiter.wake()
      caller.onGroupChanged = caller.onAbort = undefined
    }
  }
  throw new StreamBusError('NETWORK_EXCEPTION', 'the connection ended during a rebalance')
}

/**
 * Serves a request that names many groups, one at a time and each only once. When the answer is full, the remaining
 * groups get an error that makes the client ask again.
 */
export async function forEachGroup<Result>(
  call: KafkaCall,
  groups: Iterable<string>,
  serve: (group: string, coordinator: CoordinatorClient) => Promise<Result>,
  failed: (group: string, error: unknown) => Result,
): Promise<Result[]> {
  const results: Result[] = []
  let sizeBytes = 0
  let full: StreamBusError | undefined
  for (const group of new Set(groups)) {
    if (call.caller.isClosed) break
    if (sizeBytes >= fixedLimits.groupAnswerBytes) {
      full ??= new StreamBusError('COORDINATOR_NOT_AVAILABLE', 'the answer is full; ask for fewer groups at a time')
      results.push(failed(group, full))
      continue
    }
    const coordinator = new CoordinatorClient(call, group)
    results.push(await serve(group, coordinator).catch((error: unknown) => failed(group, error)))
    sizeBytes += coordinator.answeredBytes
    await pauseAfter(results.length)
  }
  return results
}

/** Refusals need no round trip, so thousands in a row would hold up the thread's other connections. */
function pauseAfter(count: number): Promise<void> | undefined {
  return count % 64 === 0 ? new Promise((resolve) => setImmediate(resolve)) : undefined
}
