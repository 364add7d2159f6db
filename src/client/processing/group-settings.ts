/**
 * Checks a consumer's group options and builds the join request from them.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { JoinGroupRequest } from '#core/wire/protocol/codecs.generated.js'
import type { GroupOptions } from '../consumer-options.js'
import { inRange } from '../producer-options.js'
import type { DrivenConsumer } from './consumer-driver.js'

export interface GroupSettings {
  readonly group: string
  readonly instanceId: string
  /** Whether the group has only one member at a time. */
  readonly isName: boolean
  readonly commit: NonNullable<GroupOptions['commit']>
  readonly request: Omit<JoinGroupRequest, 'memberId'>
}

/** A member that joins with this instance id replaces the previous one. */
const onlyInstance = '@name'
const maxTimeoutMs = 2 ** 31 - 1

/** Throws USAGE. */
export function settingsOf({ names, options, connection }: DrivenConsumer): GroupSettings {
  const { group, name, partitions, from, topics, commit = 'finished', assignor = 'uniform' } = options
  const { instanceId = '', sessionTimeoutMs = 10_000, progressTimeoutMs = 300_000 } = options
  if (group !== undefined && name !== undefined) throw usage('both group and name are given', 'Give one of the two.')
  const isName = name !== undefined
  const id = group ?? name
  if (typeof id !== 'string' || id === '')
    throw usage(`${isName ? 'name' : 'group'} is ${JSON.stringify(id)}`, 'Use text.')
  if (partitions !== undefined) throw usage('partitions is given, but the group divides them', 'Leave it out.')
  if (isName && instanceId !== '') throw usage('instanceId is given, but a name has one consumer', 'Leave it out.')
  if (instanceId === onlyInstance) throw usage(`instanceId is "${onlyInstance}"`, 'Choose another.')
  if (!['finished', 'taken', 'manual'].includes(commit)) {
    throw usage(`commit is "${commit}"`, 'Use finished, taken or manual.')
  }
  if (typeof from === 'object' && ('offsets' in from || 'last' in from)) {
    throw usage('from names offsets, which a group has itself', "Use 'earliest', 'latest', a Date or a time ago.")
  }
  const request = {
    group: id,
    instanceId: isName ? onlyInstance : instanceId,
    topics: names,
    pattern: topics instanceof RegExp ? patternOf(topics) : '',
    assignor,
    sessionTimeoutMs: inRange('sessionTimeoutMs', sessionTimeoutMs, 1000, 1_800_000),
    rebalanceTimeoutMs: inRange('progressTimeoutMs', progressTimeoutMs, 1000, maxTimeoutMs),
    leaseMs: progressTimeoutMs,
    clientName: connection.clientName,
    labels: [],
  }
  return { group: id, instanceId, isName, commit, request }
}

function usage(what: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', `consumer(): ${what}`, { remedy })
}

/** The broker matches whole names with RE2, whereas a RegExp matches anywhere in a name. */
function patternOf({ source, flags }: RegExp): string {
  return `(?${flags.includes('i') ? 'i' : ''}s).*(?:${source}).*`
}
