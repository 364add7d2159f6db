/**
 * The dialog that creates a topic, with the command that does the same.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { client } from '../frame/session.js'
import { go, hrefOf } from '../frame/address.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Command, commandLine } from '../parts/button.js'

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
  const count = partitions.value.trim()
  const isCount = /^[1-9]\d{0,8}$/.test(count)
  const create = async (signal: AbortSignal) => {
    if (!isCount) {
      const remedy = 'Use a whole number of at least 1.'
      throw new StreamBusError('USAGE', `the number of partitions is “${count}”`, { remedy })
    }
    const topic = { name: name.value, partitions: Number(count), configs: { 'retention.ms': kept.value } }
    await client.value!.admin().createTopic(topic, { signal })
    go(hrefOf(['topics', topic.name]))
  }
  const shownName = /^[\w.-]+$/.test(name.value) ? name.value : 'NAME'
  const command = `topic create ${shownName} --partitions ${isCount ? count : 'N'} --config retention.ms=${kept.value}`
  return (
    <ActionDialog title="New topic" action="Create" run={create}>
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
          inputMode="numeric"
          autocomplete="off"
          aria-invalid={!isCount}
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
    </ActionDialog>
  )
}
