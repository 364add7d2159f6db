/**
 * The dialogs that check, register and delete schemas.
 * Runs on: browsers. Touches: the registry.
 */
import { useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { type Reference, schemaTypes } from '#core/wire/schemas/registry-rows.js'
import { go, hrefOf } from '../frame/address.js'
import { may } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Button } from '../parts/button.js'
import { errorTexts } from '../parts/notice.js'
import { askRegistry, subjectPath } from './registry.js'

export interface SchemaDraft {
  readonly schemaType: string
  readonly schema: string
  readonly references?: readonly Reference[]
  readonly metadata?: unknown
}

/** A subject has the rights of its topic. */
export const topicOf = (subject: string): string => subject.replace(/-(key|value)$/, '')

export function RegisterSchema({ subject: given = '', like }: { subject?: string; like?: SchemaDraft }): JSX.Element {
  const subject = useSignal(given)
  const schemaType = useSignal(like?.schemaType ?? 'AVRO')
  const schema = useSignal(like?.schema ?? '')
  const body = {
    references: like?.references,
    metadata: like?.metadata,
    schemaType: schemaType.value,
    schema: schema.value,
  }
  const name = subject.value.trim()
  /** It is shown only while the form is as it was checked. */
  const checked = useSignal({ of: '', messages: [] as readonly string[], isNew: false })
  const state = JSON.stringify([name, body])
  const pathOf = (): string => {
    if (name === '')
      throw new StreamBusError('USAGE', 'the subject is empty', { remedy: 'Use TOPIC-value for a topic’s values.' })
    return `${subjectPath(name)}/versions`
  }
  const check = async (): Promise<void> => {
    const ask = async (): Promise<string[]> =>
      (await askRegistry<{ messages: string[] }>(`/compatibility${pathOf()}?verbose=true`, { method: 'POST', body }))
        .messages
    const isNew = async (): Promise<boolean> =>
      !(await askRegistry<string[]>(`/subjects?subjectPrefix=${encodeURIComponent(name)}`, {})).includes(name)
    try {
      checked.value = { of: state, messages: await ask(), isNew: await isNew() }
    } catch (error) {
      checked.value = { of: state, messages: [Object.values(errorTexts(error)).join(' ')], isNew: false }
    }
  }
  const register = async (): Promise<void> => {
    checked.value = { of: '', messages: [], isNew: false }
    const { version } = await askRegistry<{ version: number }>(pathOf(), { method: 'POST', body })
    go(hrefOf(['schemas', name], { version: String(version) }))
  }
  const { messages } = checked.value
  return (
    <ActionDialog
      title={like ? `A new version of ${given}` : 'Register a schema'}
      action="Register"
      isDisabled={name !== '' && !may('write', 'topic', topicOf(name))}
      run={register}
    >
      <div class="fields">
        <label for="subject">Subject</label>
        <input
          id="subject"
          class="code"
          placeholder="orders-value"
          autocomplete="off"
          spellcheck={false}
          value={subject.value}
          onInput={(event) => (subject.value = event.currentTarget.value)}
        />
        <label for="format">Format</label>
        <select
          id="format"
          value={schemaType.value}
          onChange={(event) => (schemaType.value = event.currentTarget.value)}
        >
          {schemaTypes.map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
        <label for="schema">Schema</label>
        <textarea
          id="schema"
          class="code"
          rows={14}
          spellcheck={false}
          value={schema.value}
          onInput={(event) => (schema.value = event.currentTarget.value)}
        />
        <span />
        <div class="actions">
          <Button onClick={check}>Check</Button>
          {name !== '' && !may('write', 'topic', topicOf(name)) && (
            <p class="faint">You may check, but not register.</p>
          )}
        </div>
      </div>
      <div role="status">
        {checked.value.of === state &&
          (messages.length === 0 ? (
            <p>
              {checked.value.isNew
                ? 'It is valid. The subject is new, so there is nothing to compare it with.'
                : 'It is valid, and compatible.'}
            </p>
          ) : (
            messages.map((one) => (
              <p key={one} class="bad reason">
                {visibleInLine(one)}
              </p>
            ))
          ))}
      </div>
    </ActionDialog>
  )
}

export function DeleteSchema({
  subject,
  version,
  isOnly,
}: {
  subject: string
  version: number
  isOnly: boolean
}): JSX.Element {
  const isWhole = useSignal(isOnly)
  const remove = async (): Promise<void> => {
    await askRegistry(subjectPath(subject) + (isWhole.value ? '' : `/versions/${version}`), { method: 'DELETE' })
    go(hrefOf(isWhole.value ? ['schemas'] : ['schemas', subject]))
  }
  return (
    <ActionDialog title={`Delete from ${subject}`} action="Delete" confirm={subject} run={remove}>
      <select aria-label="What to delete" onChange={(event) => (isWhole.value = event.currentTarget.value === 'all')}>
        {!isOnly && <option>Version {version}</option>}
        <option value="all">All versions</option>
      </select>
      <p>
        Stored records can still be decoded. A topic with schema.validation refuses new records that name a deleted
        version.
      </p>
    </ActionDialog>
  )
}
