/**
 * The page "Audit": who changed what, who logged in, and what was refused.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { ComponentChildren, JSX } from 'preact'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { auditTopicName } from '#core/cluster/metadata/internal-topics.js'
import { address, hrefOf, keep } from '../frame/address.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { type Column, Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { dayText, exactText, none, timeText } from '../words.js'
import { filterOf, findEntries, maxEntries, type StoredEntry, views } from './entries.js'
import { sentenceOf } from './sentence.js'

const firstDepth = 5000
const refreshMs = 3000
const maxDetailCharacters = 400
const columns: readonly Column[] = [
  ['When', 'words'],
  ['What happened', 'words'],
  ['From', 'low'],
  ['Details', 'words low'],
]
const messagesPath = ['topics', auditTopicName, 'messages']

function fieldsText(value: unknown): string {
  if (value === null) return '(default)'
  if (typeof value !== 'object') return typeof value === 'string' ? value : JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(fieldsText).join(', ')}]`
  return Object.entries(value)
    .map(([name, one]) => `${name}: ${fieldsText(one) || none}`)
    .join(', ')
}

/** Leaves out the long parts that the sentence has: a failure's message, and the fields of ACLs. */
function detailsText({ operation, outcome, resourceName, details }: StoredEntry): string {
  const { message: _message, ...rest } = details
  const shown = outcome === 'failed' ? rest : resourceName === 'acls' && outcome === 'done' ? {} : details
  const text = [operation, fieldsText(shown)].filter(Boolean).join(', ')
  return text.length > maxDetailCharacters ? `${text.slice(0, maxDetailCharacters)}…` : text
}

function cellsOf(entry: StoredEntry): ComponentChildren[] {
  const timeMs = Date.parse(entry.time)
  const { outcome } = entry
  return [
    <a key="" href={hrefOf(messagesPath, { record: `0:${entry.offset}` })}>
      {dayText(timeMs)} {timeText(timeMs)}
    </a>,
    <span key="" class={outcome === 'done' ? '' : outcome === 'denied' ? 'bad' : 'warn'}>
      {visibleInLine(sentenceOf(entry))}
    </span>,
    entry.address || none,
    visibleInLine(detailsText(entry)),
  ]
}

export function Audit(): JSX.Element {
  const { path, query } = address.value
  const view = views.find((one) => one.path === path[1]) ?? views[0]
  const search = query.get('q') ?? ''
  const filter = filterOf(view, search, query.has('routine'))
  const depth = useSignal(firstDepth)
  const asked = useAnswer(
    (client, signal) => findEntries(client, filter, depth.value, signal),
    `${depth.value} ${filter}`,
    depth.value === firstDepth ? refreshMs : 0,
    true,
  )
  if (asked.answer.value.error?.name === 'UNKNOWN_TOPIC_OR_PARTITION') {
    return (
      <>
        <Title text="Audit" />
        <Notice
          title="There is no audit topic"
          text="Brokers keep one when clients must log in, unless auditTopic is off."
        />
      </>
    )
  }
  return (
    <>
      <Title text="Audit" facts="the newest first">
        {view === views[0] && (
          <label class="check">
            <input
              type="checkbox"
              checked={query.has('routine')}
              onChange={(event) => keep('routine', event.currentTarget.checked ? 'shown' : '')}
            />
            Show the routine trimming of flows
          </label>
        )}
        <input
          type="search"
          id="filter"
          class="search"
          placeholder="User, topic or address  /"
          aria-label="Find entries by user, topic or address"
          autocomplete="off"
          spellcheck={false}
          maxLength={200}
          value={search}
          onInput={(event) => keep('q', event.currentTarget.value)}
        />
      </Title>
      <nav class="tabs" aria-label="Kinds of entries">
        {views.map((one) => (
          <a
            key={one.path}
            href={hrefOf(['audit', one.path], { q: search })}
            aria-current={one === view ? 'page' : undefined}
          >
            {one.name}
          </a>
        ))}
      </nav>
      <Answered of={asked} what="The entries">
        {({ entries, hasOlder }) => (
          <>
            {entries.length === 0 ? (
              <Notice title="No such entries" text="The search is case-sensitive." />
            ) : (
              <Table label={view.name} look="audit" columns={columns} rows={entries.map(cellsOf)} />
            )}
            {entries.length === maxEntries ? (
              <p>
                These are the newest {maxEntries}. <a href={hrefOf(messagesPath, { filter })}>The topic's page</a> has
                all of them.
              </p>
            ) : (
              hasOlder && (
                <p>
                  Searched the last {exactText(depth.value)} entries.{' '}
                  <button type="button" class="button small" onClick={() => (depth.value *= 10)}>
                    Search further back
                  </button>
                </p>
              )
            )}
          </>
        )}
      </Answered>
    </>
  )
}
