/**
 * Restores topics: it shows the broker's plan first, as `streambus restore` does, and then starts exactly that.
 * Runs on: browsers. Touches: the broker.
 */
import { signal, useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { RestorePlan, RestoreRequest } from '#core/archive/archive-api.js'
import { plannedFacts, shownPointOf } from '#core/archive/plan-texts.js'
import { restoreWords } from '#core/archive/restore-request.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { manageArchive } from '#src/client/manage-requests.js'
import { client } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Command, commandLine } from '../parts/button.js'
import { timeOfText } from '../topic/place.js'
import { capital, dayText, timeText, utc } from '../words.js'

export const momentText = (timeMs: number): string => `${dayText(timeMs)} ${timeText(timeMs)}`

export interface Begun {
  readonly shown: RestorePlan
  readonly started: RestorePlan
}

/** The restore that the user has started, for as long as the page of backups stays open. */
export const begun = signal<Begun | undefined>(undefined)

/** As in the command line, a time ago may lack its minus, because no backup lies in the future. */
function choiceOf(typed: string): RestoreRequest['at'] {
  if (typed === '') return undefined
  if (/^\d{1,15}$/.test(typed)) return { number: Number(typed) }
  if (/^[a-z]/i.test(typed)) return { name: typed }
  const timeMs = timeOfText(/^[\d.]+[a-z]/.test(typed) ? `-${typed}` : typed, Date.now(), utc.value)
  if (timeMs !== undefined) return { timeMs }
  throw new StreamBusError('USAGE', `“${typed}” is not a point or a time`, {
    remedy: 'Use a point’s number or name, or a time such as 15m, 09:30 or 2027-01-08 09:30.',
  })
}

function Plan({ plan: { topics, notes, warningCount } }: { plan: RestorePlan }): JSX.Element {
  const element = useRef<HTMLDivElement>(null)
  // The focus leaves the form's fields, so that a second Enter doesn't start the restore.
  useLayoutEffect(() => element.current!.focus(), [])
  return (
    <div class="preview" role="status" tabIndex={-1} ref={element}>
      {topics.map((topic) => (
        <dl key={topic.as} class="pairs">
          {[
            ...plannedFacts(topic, momentText),
            ...topic.changes.map(
              ({ name, from, to }) =>
                ['setting', `${name}, from ${from || 'the default'} to ${to || 'the default'}`] as const,
            ),
          ].map(([name, text]) => [<dt key={`t${text}`}>{capital(name)}</dt>, <dd key={`d${text}`}>{text}</dd>])}
        </dl>
      ))}
      {notes.map((note, index) => (
        <p key={note} class={index < warningCount ? 'warn' : ''}>
          {index < warningCount && 'Warning: '}
          {note}
        </p>
      ))}
    </div>
  )
}

export function Restore({ start }: { start: RestoreRequest }): JSX.Element {
  const at = start.at !== undefined && 'number' in start.at ? String(start.at.number) : ''
  const form = useSignal({ topics: start.topics?.join(', ') ?? '', at, as: start.as ?? '', replace: false })
  const planned = useSignal<{ form: object; request: RestoreRequest; plan: RestorePlan } | undefined>(undefined)
  // A change of the form makes the plan void.
  const current = planned.value?.form === form.value ? planned.value : undefined
  const run = async (): Promise<boolean> => {
    if (current !== undefined) {
      const started = await manageArchive(client.value!, 'restore', {
        ...current.request,
        at: shownPointOf(current.request, current.plan),
      })
      begun.value = { shown: current.plan, started }
      return true
    }
    const asked = form.value
    const topics = asked.topics.split(/[\s,]+/).filter((name) => name !== '')
    if (topics.length === 0)
      throw new StreamBusError('USAGE', 'no topic is named', {
        remedy: 'To restore a whole cluster, use the command line.',
      })
    const request = {
      topics,
      at: choiceOf(asked.at.trim()),
      as: asked.as.trim() || undefined,
      replace: asked.replace || undefined,
    }
    planned.value = { form: asked, request, plan: await manageArchive(client.value!, 'planRestore', request) }
    return false
  }
  const field = (name: 'topics' | 'at' | 'as', label: string, placeholder: string): JSX.Element => (
    <>
      <label for={name}>{label}</label>
      <input
        id={name}
        class="code"
        placeholder={placeholder}
        autocomplete="off"
        spellcheck={false}
        value={form.value[name]}
        onInput={(event) => (form.value = { ...form.value, [name]: event.currentTarget.value })}
      />
    </>
  )
  return (
    <ActionDialog
      title="Restore topics"
      action={current ? 'Restore' : 'Show the plan'}
      confirm={current?.request.replace ? 'replace' : undefined}
      run={run}
    >
      <div class="fields">
        {field('topics', 'Topics', 'orders, payments')}
        {field('at', 'Point or time', 'the newest point')}
        {field('as', 'Under the name', 'its own')}
        <span />
        <label class="check">
          <input
            type="checkbox"
            checked={form.value.replace}
            onChange={(event) => (form.value = { ...form.value, replace: event.currentTarget.checked })}
          />
          Delete and replace topics that exist
        </label>
      </div>
      {current && <Plan plan={current.plan} />}
      {current && <Command text={commandLine(`restore ${restoreWords(current.request)}`)} />}
    </ActionDialog>
  )
}
