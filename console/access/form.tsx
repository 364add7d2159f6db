/**
 * Forms that are described by a list of fields, and the dialog that sends a change of rows.
 * Runs on: browsers. Touches: the broker.
 */
import { type Signal, signal, useSignal } from '@preact/signals'
import type { RequestedEdit, RowsChanged } from '#core/frontend/access/row-documents.js'
import { StreamBusError } from '#src/client/browser.js'
import { sendChanges, warningsIn } from '#src/client/row-requests.js'
import { client } from '../frame/session.js'
import { Button, Command } from '../parts/button.js'
import { closeDialog, Dialog, Modal, showDialog } from '../parts/dialog.js'
import { Problem } from '../parts/notice.js'
import { capital } from '../words.js'

export type Values = Readonly<Record<string, string>>
/** A text field has a placeholder, and a menu has its choices. */
export type Field = readonly [key: string, label: string, hint: string | readonly string[]]
export type FieldsOf = (values: Values) => readonly (Field | false)[]

/** Counts the changes made on this page, so that its lists reload at once. */
export const changeCount = signal(0)

export const listIn = (text = ''): string[] => text.split(',').flatMap((item) => item.trim() || [])

/** Returns the values as the form shows them: a menu falls back to its first choice. */
export function valuesOf(fields: FieldsOf, typed: Values): Values {
  const entries = fields(typed).filter((field) => field !== false)
  return Object.fromEntries(
    entries.map(([key, , hint]) => {
      const value = typed[key]?.trim() ?? ''
      return [key, typeof hint === 'string' || hint.includes(value) ? value : hint[0]!]
    }),
  )
}

export function Fields({ fields, typed }: { fields: FieldsOf; typed: Signal<Values> }) {
  const shown = valuesOf(fields, typed.value)
  const controlOf = ([key, label, hint]: Field) => {
    const id = `field-${key}`
    const onInput = ({ currentTarget }: { currentTarget: { value: string } }) => {
      typed.value = { ...typed.value, [key]: currentTarget.value }
    }
    return [
      <label for={id}>{label}</label>,
      typeof hint === 'string' ? (
        <input
          id={id}
          placeholder={hint}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={typed.value[key] ?? ''}
          onInput={onInput}
        />
      ) : (
        <select id={id} value={shown[key]} onInput={onInput}>
          {hint.map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ),
    ]
  }
  return <div class="fields">{fields(typed.value).map((field) => field && controlOf(field))}</div>
}

interface Change {
  /** Its first word is the label of the button that confirms it. */
  readonly title: string
  readonly note?: string
  readonly fields?: FieldsOf
  readonly initial?: Values
  /** The dialog shows what this throws. */
  edits(values: Values): RequestedEdit[]
}

/** Opens the dialog for a change. */
export function ChangeButton({ look = 'small', ...change }: Change & { look?: string }) {
  return (
    <Button look={look} aria-label={change.title} onClick={() => showDialog(<ChangeDialog {...change} />)}>
      {look === 'main' ? change.title : change.title.split(' ')[0]}
    </Button>
  )
}

/** The broker names a bad value by its path in the request, such as `changes[0].roles[0]`. A form has labels. */
function withLabel(thrown: unknown, fields: readonly (Field | false)[]): StreamBusError {
  const { name, message, remedy } = StreamBusError.from(thrown)
  const worded = message.replace(/^changes\[\d+\]\S*?(\w+)(\[\d+\])? /, (_, key: string, index?: string) => {
    const [, label = key] = fields.find((field) => field && field[0] === key) || []
    return index === undefined ? `${label} ` : `an entry of ${label} `
  })
  return new StreamBusError(name, worded, { remedy: worded === message ? remedy : 'Correct it, and try again.' })
}

function ChangeDialog({ title, note, fields, initial = {}, edits }: Change) {
  const typed = useSignal(initial)
  const error = useSignal<unknown>(undefined)
  const isBusy = useSignal(false)
  const send = async () => {
    isBusy.value = true
    error.value = undefined
    try {
      const result = await sendChanges(client.value!, edits(fields ? valuesOf(fields, typed.value) : {}))
      changeCount.value++
      if (result.tokens.length + warningsIn(result).length > 0) showDialog(<Outcome result={result} />)
      else closeDialog()
    } catch (thrown) {
      error.value = withLabel(thrown, fields?.(typed.value) ?? [])
    }
    isBusy.value = false
  }
  const action = (
    <button type="submit" class="button main" disabled={isBusy.value}>
      {title.split(' ')[0]}
    </button>
  )
  return (
    <Dialog title={title} action={action} onSubmit={() => void send()}>
      {fields && <Fields fields={fields} typed={typed} />}
      {note && <p>{note}</p>}
      <Problem error={error.value} />
    </Dialog>
  )
}

function Outcome({ result }: { result: RowsChanged }) {
  const [issued] = result.tokens
  const title = issued ? `The token of ${issued.user}` : 'The change is stored'
  return (
    <Modal label={title} look="">
      <div class="dialog">
        <h2>{title}</h2>
        {issued && [<Command text={issued.token} />, <p>Copy it now. It is shown only this once.</p>]}
        {warningsIn(result).map((text) => (
          <p class="warn">{capital(text)}.</p>
        ))}
        <div class="actions">
          <Button look="main" onClick={closeDialog}>
            Close
          </Button>
        </div>
      </div>
    </Modal>
  )
}
