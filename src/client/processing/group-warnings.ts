/**
 * The warnings and errors of a group member, each with a remedy.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicPartition } from '../consumer-options.js'
import { reasonOf } from './dead-letters.js'
import type { GroupSettings } from './group-settings.js'

/** For a member that the group has removed. */
export function fencedWarning(group: string, cause: StreamBusError): StreamBusError {
  const message = `group "${group}" went on without this consumer: ${cause.message}`
  const remedy =
    'It joins again when the records in progress are finished; restart the program if it hangs. Those records come ' +
    'again. If a record needs longer than progressTimeoutMs, raise that. Otherwise the process was paused or cut off.'
  return new StreamBusError(cause.name, message, { cause, remedy })
}

/** For a member replaced by another with the same name or instance id. */
export function replacedError({ group, instanceId, isName }: GroupSettings, cause: StreamBusError): StreamBusError {
  const message = isName
    ? `another consumer uses the name "${group}" now`
    : `another consumer of group "${group}" has the instanceId "${instanceId}" now`
  const remedy = isName ? 'To read with several consumers at once, use group instead of name.' : cause.remedy
  return new StreamBusError('FENCED_INSTANCE_ID', message, { cause, remedy })
}

export function notLeftWarning(group: string, error: unknown): StreamBusError {
  const cause = StreamBusError.from(error)
  const message = `the consumer could not leave group "${group}": ${cause.message}`
  const remedy = 'The others get its partitions when its session has timed out. Some records may come again.'
  return new StreamBusError(cause.name, message, { cause, remedy })
}

export function notStoredWarning({ topic, partition }: TopicPartition, cause: StreamBusError): StreamBusError {
  const message = `the position of ${topic}-${partition} was not stored: ${cause.message}`
  return new StreamBusError(cause.name, message, { cause, remedy: cause.remedy })
}

export function topicGoneWarning(cause: StreamBusError): StreamBusError {
  const remedy = 'The group goes on with its other topics, and with a new topic of this name.'
  return new StreamBusError(cause.name, cause.message, { cause, remedy })
}

/** `onRevoked` or `onLost` threw. */
export function callbackWarning(cause: unknown): StreamBusError {
  const message = `a callback failed while the consumer left the group: ${reasonOf(cause)}`
  return new StreamBusError('PROCESSING_FAILED', message, { cause, remedy: 'Correct onRevoked or onLost.' })
}
