/**
 * The fields of the form "Produce" for a key, a value and the headers.
 * Runs on: browsers. Touches: nothing.
 */
import type { Signal } from '@preact/signals'
import type { JSX } from 'preact'
import { Button } from '../parts/button.js'
import { type Draft, noDraft } from './draft.js'

interface DraftFieldProps {
  readonly id: string
  /** Such as "the key". */
  readonly what: string
  readonly draft: Draft
  change(draft: Draft): void
}

export function DraftField({ id, what, draft: { format, text }, change }: DraftFieldProps): JSX.Element {
  const isValue = id === 'value'
  const field = {
    id,
    class: 'code',
    placeholder: format === 'none' ? 'none' : 'empty',
    autocomplete: 'off',
    spellcheck: false,
    value: text,
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) => {
      // A key that is cleared nearly always means no key. The menu can still make it an empty one.
      if (id === 'key' && value === '') change(noDraft)
      else change({ format: format === 'none' ? 'text' : format, text: value })
    },
  }
  return (
    <>
      {isValue ? (
        <textarea {...field} rows={12} aria-describedby="check" />
      ) : (
        <input {...field} aria-label={id === 'key' ? undefined : `Value of ${what}`} />
      )}
      <select
        aria-label={`Format of ${what}`}
        value={format}
        onChange={({ currentTarget: { value } }) =>
          change(value === 'none' ? noDraft : { format: value as Draft['format'], text })
        }
      >
        <option>text</option>
        {isValue && <option value="CRLF">text with CRLF</option>}
        <option>hex</option>
        <option>none</option>
      </select>
    </>
  )
}

export interface HeaderDraft extends Draft {
  readonly name: string
}

export function HeaderFields({ headers }: { headers: Signal<readonly HeaderDraft[]> }): JSX.Element {
  const put = (index: number, ...one: HeaderDraft[]): void => {
    headers.value = [...headers.value.slice(0, index), ...one, ...headers.value.slice(index + 1)]
  }
  return (
    <div class="headers" role="group" aria-label="Headers">
      {headers.value.map((header, index) => {
        const what = `header ${index + 1}`
        return (
          <div key={index} class="draft">
            <input
              class="code"
              aria-label={`Name of ${what}`}
              placeholder="name"
              autocomplete="off"
              spellcheck={false}
              value={header.name}
              onInput={(event) => put(index, { ...header, name: event.currentTarget.value })}
            />
            <DraftField
              id={`header-${index}`}
              what={what}
              draft={header}
              change={(to) => put(index, { ...header, ...to })}
            />
            <Button look="small" aria-label={`Remove ${what}`} onClick={() => put(index)}>
              Remove
            </Button>
          </div>
        )
      })}
      <Button look="small" onClick={() => put(headers.value.length, { name: '', format: 'text', text: '' })}>
        Add a header
      </Button>
    </div>
  )
}
