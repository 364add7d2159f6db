/**
 * The command palette: navigates to any page or topic, and runs actions that have no other place.
 * Runs on: browsers. Touches: the broker, for names of topics.
 */
import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { aliasOf } from '#core/base/text/name-alias.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { listGroups, listQueues, listTopics } from '../store/broker.js'
import { useAnswer } from '../store/answer.js'
import { closeDialog, Modal, showDialog } from '../parts/dialog.js'
import { prefer } from '../preferences.js'
import { NewTopic } from '../topics/new-topic.js'
import { countOf, rateText } from '../words.js'
import { go, hrefOf } from './address.js'
import { togglePause } from './clock.js'
import { pages } from './pages.js'
import { hasToken, may, seesGroups, seesQueues, seesTopics, signOut } from './session.js'

interface Entry {
  readonly kind: string
  readonly name: string
  readonly note: string
  run(): void
}

const maxTopics = 6
const maxGroups = 3
const maxEntries = 14

function actions(): Entry[] {
  const act = (name: string, run: () => void, note = ''): Entry => ({ kind: 'Do', name, note, run })
  return [
    act('Pause or go on', togglePause, 'Space'),
    ...(may('create', 'topic') ? [act('New topic', () => showDialog(<NewTopic />))] : []),
    act('Dark colours', () => prefer('theme', 'dark')),
    act('Light colours', () => prefer('theme', 'light')),
    act('Colours of the system', () => prefer('theme', 'system')),
    ...(hasToken() ? [act('Sign out', signOut)] : []),
  ]
}

function useEntries(text: string): Entry[] {
  const { answer } = useAnswer(
    async (client, signal) => {
      if (text === '' || !seesTopics.peek()) return { topics: [], groups: [], queues: [] }
      const query = { query: text, sort: 'written', skip: 0, limit: maxTopics } as const
      const { items } = await listTopics(client, query, signal)
      const page = { prefix: text, after: '', limit: maxGroups }
      const [{ groups }, { queues }] = await Promise.all([
        seesGroups.peek() ? listGroups(client, page, signal) : { groups: [] },
        seesQueues.peek() ? listQueues(client, page, signal) : { queues: [] },
      ])
      return { topics: items, groups, queues }
    },
    text,
    0,
    true,
  )
  const fits = ({ name }: { readonly name: string }) => name.toLowerCase().includes(text)
  const startsSo = (name: string) => Number(name.toLowerCase().startsWith(text))
  const topics = [...(answer.value.value?.topics ?? [])]
    .filter(fits)
    .sort((a, b) => startsSo(b.name) - startsSo(a.name))
    .map(({ name, writtenPerS }) => ({
      kind: 'Topic',
      name,
      note: writtenPerS < 0 ? '' : rateText(writtenPerS),
      run: () => go(hrefOf(['topics', name])),
    }))
  const groups = (answer.value.value?.groups ?? []).map(({ group, members }) => ({
    kind: 'Group',
    name: aliasOf(group),
    note: members === 0 ? 'nobody reads' : countOf(members, 'member'),
    run: () => go(hrefOf(['groups', aliasOf(group)])),
  }))
  const queues = (answer.value.value?.queues ?? []).map(({ group, workers }) => ({
    kind: 'Queue',
    name: visibleInLine(aliasOf(group)),
    note: workers === 0 ? 'no worker' : countOf(workers, 'worker'),
    run: () => go(hrefOf(['queues', aliasOf(group)])),
  }))
  const places = pages.value
    .filter(fits)
    .map(({ path, name, key }) => ({ kind: 'Page', name, note: `G ${key.toUpperCase()}`, run: () => go(`/${path}`) }))
  return [...places, ...topics, ...[...groups, ...queues, ...actions()].filter(fits)].slice(0, maxEntries)
}

export function Palette() {
  const text = useSignal('')
  const chosen = useSignal(0)
  const list = useRef<HTMLUListElement>(null)
  const input = useRef<HTMLInputElement>(null)
  const entries = useEntries(text.value.trim().toLowerCase())
  const index = Math.min(chosen.value, entries.length - 1)
  useLayoutEffect(() => input.current!.focus(), [])
  useEffect(() => {
    list.current!.children[index]?.scrollIntoView({ block: 'nearest' })
  }, [index])
  const run = (entry: Entry | undefined) => {
    if (entry === undefined) return
    closeDialog()
    entry.run()
  }
  return (
    <Modal label="Go to, or do" look="palette">
      <input
        ref={input}
        type="text"
        role="combobox"
        aria-expanded="true"
        aria-controls="found"
        aria-label="Go to, or do"
        aria-activedescendant={index >= 0 ? `found-${index}` : undefined}
        placeholder="Topic, group, page, or what to do"
        autocomplete="off"
        spellcheck={false}
        onInput={(event) => {
          text.value = event.currentTarget.value
          chosen.value = 0
        }}
        onKeyDown={(event) => {
          const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
          if (event.key === 'Enter') run(entries[index])
          if (step === undefined || entries.length === 0) return
          event.preventDefault()
          chosen.value = (index + step + entries.length) % entries.length
        }}
      />
      <ul id="found" role="listbox" aria-label="Found" ref={list}>
        {entries.map((entry, at) => (
          <li
            key={`${entry.kind} ${entry.name}`}
            id={`found-${at}`}
            role="option"
            aria-selected={at === index}
            onClick={() => run(entry)}
          >
            <span class="faint">{entry.kind === entries[at - 1]?.kind ? '' : entry.kind}</span>
            <span>{entry.name}</span>
            <span class="faint">{entry.note}</span>
          </li>
        ))}
        {entries.length === 0 && (
          <li role="option" aria-disabled="true" aria-selected={false}>
            <span />
            <span>Nothing has this in its name</span>
          </li>
        )}
      </ul>
    </Modal>
  )
}
