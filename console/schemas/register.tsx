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
import { errorTexts, Problem } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { countOf } from '../words.js'
import { askRegistry, subjectPath } from './registry.js'

export interface SchemaDraft {
  readonly schemaType: string
  readonly schema: string
  readonly references?: readonly Reference[]
  readonly metadata?: unknown
}

const refreshMs = 1000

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
  const refuse = (error: unknown): false => {
    checked.value = { of: state, messages: [Object.values(errorTexts(error)).join(' ')], isNew: false }
    return false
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
      refuse(error)
    }
  }
  const register = async (signal: AbortSignal): Promise<boolean> => {
    checked.value = { of: '', messages: [], isNew: false }
    try {
      const { version } = await askRegistry<{ version: number }>(pathOf(), { method: 'POST', body, signal })
      go(hrefOf(['schemas', name], { version: String(version) }))
      return true
    } catch (error) {
      // A refusal takes the place of a check's result, so the next check replaces it.
      return refuse(error)
    }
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

export function DeleteSchema({ subject, version }: { subject: string; version: number }): JSX.Element {
  const path = subjectPath(subject)
  const { value: versions, error } = useAnswer(
    (_client, signal) => askRegistry<number[]>(`${path}/versions`, { signal }),
    path,
    refreshMs,
  ).answer.value
  const isWhole = useSignal(false)
  const remove = async (signal: AbortSignal): Promise<void> => {
    await askRegistry(path + (isWhole.value ? '' : `/versions/${version}`), { method: 'DELETE', signal })
    go(hrefOf(isWhole.value || versions?.length === 1 ? ['schemas'] : ['schemas', subject]))
  }
  return (
    <ActionDialog title={`Delete from ${subject}`} action="Delete" confirm={subject} run={remove}>
      <select aria-label="What to delete" onChange={(event) => (isWhole.value = event.currentTarget.value === 'all')}>
        <option>Version {version}</option>
        <option value="all">The subject{versions && `, with ${countOf(versions.length, 'version')}`}</option>
      </select>
      <Problem error={error} />
      <p>
        Stored records can still be decoded. A topic with schema.validation refuses new records that name a deleted
        version.
      </p>
    </ActionDialog>
  )
}
