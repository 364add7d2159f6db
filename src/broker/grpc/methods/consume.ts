/**
 * Consume: checks the request to join, and then lets a hosted member serve the call.
 * Runs on: main. Touches: the call.
 */
import { randomUUID } from 'node:crypto'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { checkGroupName } from '#core/coordinators/group/join-facts.js'
import { invalid, shown } from '#core/frontend/validation/problem.js'
import { readStart } from '#core/frontend/http/records/partition-ranges.js'
import { type ConsumeRequest_Join, ConsumeRequestSchema, RecordService } from '../generated/streambus.generated.js'
import { CallHost } from '../groups/call-host.js'
import { DeadLetters } from '../groups/dead-letters.js'
import type { MemberOptions } from '../groups/member-host.js'
import type { GrpcCall } from '../grpc-call.js'
import { method, numberOf } from '../method.js'
import { decode } from '../records/decode.js'

const tickMs = 100
/** A program that comes back as a new member keeps this half of its id, so that it isn't taken for a restart. */
const programPattern = /^[\da-f]{8}-[\da-f]{4}-[\da-f]{4}/

export const consume = method(RecordService.method.consume, async (call) => {
  const { kind } = decode(ConsumeRequestSchema, await call.readFirst())
  if (kind.case !== 'join') throw invalid('the first request must be `join`')
  const join = kind.value
  const letters = join.retry?.deadLetterTopic
    ? new DeadLetters(call, join.retry.deadLetterTopic, join.group)
    : undefined
  // Letters that are sent back come from the topic of the dead letters.
  const topics = [...new Set(join.topics), ...(letters === undefined ? [] : [letters.topic])]
  call.require('JoinGroup', join.group)
  for (const topic of topics) call.require('Subscribe', topic)
  if (letters !== undefined) call.require('Produce', letters.topic)
  check(call, join)
  const host = new CallHost(call, join, optionsOf(call, join, topics), letters)
  await letters?.prepare()
  call.onClose(() => host.closed())
  call.onGroupChanged = () => host.member.groupChanged()
  call.every(tickMs, () => host.member.tick())
  host.member.tick()
  for (let message = await call.read(); message !== undefined; message = await call.read()) {
    host.receive(decode(ConsumeRequestSchema, message))
  }
  host.close()
})

function check(call: GrpcCall, { group, topics, from, retry, memberId }: ConsumeRequest_Join): void {
  checkGroupName(group)
  if (topics.length === 0) throw invalid('topics is empty; name what to read')
  if (retry?.deadLetterTopic && topics.includes(retry.deadLetterTopic)) {
    throw invalid(`the consumer reads ${shown(retry.deadLetterTopic)} itself; name another topic for its dead letters`)
  }
  // A member that is already running outlives the deletion of one of its topics.
  for (const name of memberId === '' ? topics : []) {
    const start = readStart(call, call.services.topicNamed(call, name), 'from', from || 'earliest')
    if (typeof start === 'object' && !('timestampMs' in start)) {
      throw invalid(`from is ${shown(from)}; a group takes earliest, latest, a time, or a time ago such as -15m`)
    }
  }
}

function optionsOf(call: GrpcCall, join: ConsumeRequest_Join, topics: string[]): MemberOptions {
  const { group, memberId, instanceId, retry } = join
  const sessionTimeoutMs = timeoutOf(
    'session_timeout_ms',
    join.sessionTimeoutMs || 10_000,
    fixedLimits.longestSessionMs,
  )
  const leaseMs = timeoutOf('progress_timeout_ms', join.progressTimeoutMs || 300_000, 2 ** 31 - 1)
  const clientName = call.clientId || 'gRPC'
  const timeouts = { sessionTimeoutMs, leaseMs, rebalanceTimeoutMs: leaseMs }
  const fresh = randomUUID()
  const program = (programPattern.exec(memberId) ?? programPattern.exec(fresh))![0]
  const firstMs = retry?.minBackoffMs || 1000
  return {
    join: {
      group,
      memberId,
      instanceId,
      topics,
      pattern: '',
      assignor: 'uniform',
      ...timeouts,
      clientName,
      labels: [],
    },
    newMemberId: program + fresh.slice(program.length),
    program,
    finished: join.finished.map((one) => ({ ...one, nextOffset: numberOf('next_offset', one.nextOffset) })),
    attempts: retry?.attempts || 5,
    backoff: { firstMs, maxMs: retry?.maxBackoffMs || Math.max(firstMs, 60_000) },
  }
}

function timeoutOf(name: string, timeoutMs: number, mostMs: number): number {
  if (timeoutMs >= 1000 && timeoutMs <= mostMs) return timeoutMs
  throw invalid(`${name} is ${timeoutMs}; expected 1000 to ${mostMs}`)
}
