/**
 * Deletes a topic, after showing what will be lost.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { PartitionDetail } from '#core/wire/protocol/codecs.generated.js'
import { go } from '../frame/address.js'
import { client } from '../frame/session.js'
import { closeDialog, Dialog } from '../parts/dialog.js'
import { Problem } from '../parts/notice.js'
import { exactText, sizeText } from '../words.js'

export function DeleteTopic({ name, partitions }: { name: string; partitions: readonly PartitionDetail[] }) {
  const typed = useSignal('')
  const error = useSignal<unknown>(undefined)
  const isBusy = useSignal(false)
  const count = partitions.reduce((sum, one) => sum + one.highWatermark - one.logStartOffset, 0)
  const sizeBytes = partitions.reduce((sum, one) => sum + one.sizeBytes, 0)
  const remove = async () => {
    if (typed.value !== name || isBusy.value) return
    isBusy.value = true
    try {
      await client.value!.admin().deleteTopic(name)
      closeDialog()
      go('/topics')
    } catch (thrown) {
      error.value = thrown
    }
    isBusy.value = false
  }
  return (
    <Dialog
      title={`Delete ${name}`}
      onSubmit={() => void remove()}
      action={
        <button type="submit" class="button bad" disabled={typed.value !== name || isBusy.value}>
          Delete for good
        </button>
      }
    >
      <p>
        {count === 1 ? '1 record' : `${exactText(count)} records`} ({sizeText(sizeBytes)}) go for good. Programs that
        read or write the topic get errors from then on.
      </p>
      <label for="sure">Type {name} to go on</label>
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
