/**
 * The error for groups whose records can't be read. The broker refuses requests with it, and `doctor` recognizes it.
 * Runs on: shard workers, the command line. Touches: nothing.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export interface StatePartition {
  readonly topicName: string
  readonly partition: number
}

const groupsTopicName = '__consumer_offsets'

export function damagedStateError({ topicName, partition }: StatePartition, cause: string): StreamBusError {
  const what = topicName === groupsTopicName ? 'groups' : 'transactions'
  const message = `the ${what} in ${topicName} partition ${partition} can't be served: ${cause}`
  const error = new StreamBusError('COORDINATOR_NOT_AVAILABLE', message)
  return what === 'groups' ? asDamagedGroups(error, partition) : error
}

export function asDamagedGroups(error: StreamBusError, partition: number): StreamBusError {
  return withReason(error, { reason: 'GROUPS_DAMAGED', subject: String(partition) })
}

/** Returns undefined if the error is about something else. */
export function damagedGroupsOf({ reason, subject = '' }: StreamBusError): StatePartition | undefined {
  const isDamage = reason === 'GROUPS_DAMAGED' && /^\d+$/.test(subject)
  return isDamage ? { topicName: groupsTopicName, partition: Number(subject) } : undefined
}

/** The last resort: the groups lose their committed offsets. */
export function deleteDamagedCommand({ topicName, partition }: StatePartition): string {
  return `streambus topic delete-records ${topicName} --partition ${partition} --before latest`
}
