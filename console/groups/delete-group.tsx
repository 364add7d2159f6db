/**
 * Deletes a group that has no members.
 * Runs on: browsers. Touches: the broker.
 */
import { aliasOf } from '#core/base/text/name-alias.js'
import { progressOf } from '#src/client/losses.js'
import { go } from '../frame/address.js'
import { client } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Problem } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { deleteGroup } from '../store/broker.js'
import { recordsText } from '../words.js'
import { partialGroupLag } from './partial-lag.js'

const refreshMs = 1000

export function DeleteGroup({ name }: { name: string }) {
  const alias = aliasOf(name)
  const { value: progress, error } = useAnswer(
    async (current, signal) => progressOf(current, await partialGroupLag(current, name, signal), signal),
    name,
    refreshMs,
  ).answer.value
  const remove = async (signal: AbortSignal) => {
    await deleteGroup(client.value!, name, signal)
    go('/groups')
  }
  return (
    <ActionDialog title={`Delete ${alias}`} action="Delete for good" confirm={alias} run={remove}>
      <p>
        The group forgets how far it has read. Records stay. Whoever uses its name again begins at the start of the
        topic, or where the program says.
      </p>
      <p role="status">
        {progress && `It has read ${recordsText(progress.read)}, and has ${recordsText(progress.left)} left.`}
      </p>
      <Problem error={error} />
    </ActionDialog>
  )
}
