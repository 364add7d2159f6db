/**
 * The dialog that creates a topic, with the command that does the same.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { client } from '../frame/session.js'
import { go, hrefOf } from '../frame/address.js'
import { Command, commandLine } from '../parts/button.js'
import { closeDialog, Dialog } from '../parts/dialog.js'
import { Problem } from '../parts/notice.js'

const keptChoices = [
  ['7d', '7 days'],
  ['1d', '1 day'],
  ['30d', '30 days'],
  ['-1', 'forever'],
] as const

const maxNameCharacters = 249

export function NewTopic() {
  const name = useSignal('')
  const partitions = useSignal('10')
  const kept = useSignal<string>('7d')
  const error = useSignal<unknown>(undefined)
  const isBusy = useSignal(false)
  const create = async () => {
    if (isBusy.value) return
    isBusy.value = true
    error.value = undefined
    try {
      await client.value!.admin().createTopic({
        name: name.value,
        partitions: Number(partitions.value || 1),
        configs: { 'retention.ms': kept.value },
      })
      closeDialog()
      go(hrefOf(['topics', name.value]))
    } catch (thrown) {
      error.value = thrown
    }
    isBusy.value = false
  }
  const shownName = /^[\w.-]+$/.test(name.value) ? name.value : 'NAME'
  const command = `topic create ${shownName} --partitions ${partitions.value || 1} --config retention.ms=${kept.value}`
  return (
    <Dialog
      title="New topic"
      onSubmit={() => void create()}
      action={
        <button type="submit" class="button main" disabled={isBusy.value}>
          Create
        </button>
      }
    >
      <div class="fields">
        <label for="new-name">Name</label>
        <input
          id="new-name"
          class="code"
          placeholder="orders.uk"
          autocomplete="off"
          spellcheck={false}
          maxLength={maxNameCharacters}
          value={name.value}
          onInput={(event) => {
            name.value = event.currentTarget.value
          }}
        />
        <label for="new-partitions">Partitions</label>
        <input
          id="new-partitions"
          type="number"
          min="1"
          max="10000"
          value={partitions.value}
          onInput={(event) => {
            partitions.value = event.currentTarget.value
          }}
        />
        <label for="new-kept">Records are kept</label>
        <select
          id="new-kept"
          onChange={(event) => {
            kept.value = event.currentTarget.value
          }}
        >
          {keptChoices.map(([value, text]) => (
            <option key={value} value={value} selected={value === kept.value}>
              {text}
            </option>
          ))}
        </select>
        <span>As a command</span>
        <Command text={commandLine(command)} />
      </div>
      <Problem error={error.value} />
    </Dialog>
  )
}
