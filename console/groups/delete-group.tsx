/**
 * Deletes a group that has no members.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { aliasOf } from '#core/base/text/name-alias.js'
import { progressOf } from '#src/client/losses.js'
import { go } from '../frame/address.js'
import { client } from '../frame/session.js'
import { closeDialog, Dialog } from '../parts/dialog.js'
import { Problem } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { deleteGroup } from '../store/broker.js'
import { recordsText } from '../words.js'
import { partialGroupLag } from './partial-lag.js'

export function DeleteGroup({ name }: { name: string }) {
  const alias = aliasOf(name)
  const typed = useSignal('')
  const error = useSignal<unknown>(undefined)
  const progress = useAnswer(
    async (current, signal) => progressOf(current, await partialGroupLag(current, name, signal), signal),
    name,
  ).answer.value.value
  const remove = async () => {
    if (typed.value !== alias) return
    try {
      await deleteGroup(client.value!, name)
      closeDialog()
      go('/groups')
    } catch (thrown) {
      error.value = thrown
    }
  }
  return (
    <Dialog
      title={`Delete ${alias}`}
      onSubmit={() => void remove()}
      action={
        <button type="submit" class="button bad" disabled={typed.value !== alias}>
          Delete for good
        </button>
      }
    >
      <p>
        The group forgets how far it has read. Records stay. Whoever uses its name again begins at the start of the
        topic, or where the program says.
      </p>
      <p role="status">
        {progress && `It has read ${recordsText(progress.read)}, and has ${recordsText(progress.left)} left.`}
      </p>
      <label for="sure">Type {alias} to go on</label>
      <input
        id="sure"
        class="code"
        autocomplete="off"
        spellcheck={false}
        value={typed.value}
        onInput={(event) => {
          typed.value = event.currentTarget.value
        }}
      />
      <Problem error={error.value} />
    </Dialog>
  )
}
