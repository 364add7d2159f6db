/**
 * The message for groups whose records can't be read. The broker refuses requests with it, and `doctor` recognizes it.
 * Runs on: shard workers, the command line. Touches: nothing.
 */
export interface StatePartition {
  readonly topicName: string
  readonly partition: number
}

export function damagedGroupsText({ topicName, partition }: StatePartition, cause: string): string {
  const what = topicName === '__transaction_state' ? 'transactions' : 'groups'
  return `the ${what} in ${topicName} partition ${partition} can't be served: ${cause}`
}

/** Returns undefined if the message is about something else. */
export function damagedPartitionOf(message: string): StatePartition | undefined {
  const found = /^the (?:groups|transactions) in (__\w+) partition (\d+) can't be served: /.exec(message)
  return found === null ? undefined : { topicName: found[1]!, partition: Number(found[2]) }
}

/** The last resort: the groups lose their committed offsets. */
export function deleteDamagedCommand({ topicName, partition }: StatePartition): string {
  return `streambus topic delete-records ${topicName} --partition ${partition} --before latest`
}
