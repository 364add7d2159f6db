/**
 * The records of one or more topics. New ones appear live, older ones on scrolling, and others by a jump or a search.
 * Runs on: browsers. Touches: the broker.
 */
import { missingText } from '#core/client/missing-partitions.js'
import { type Signal, useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { address, go, hrefOf, keep } from '../frame/address.js'
import { isStill } from '../frame/clock.js'
import { client, may, offlineSinceMs } from '../frame/session.js'
import { Button, Command, commandLine, copyText } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Blank, errorTexts, Notice } from '../parts/notice.js'
import { isPhone } from '../parts/table.js'
import { quoted } from '../parts/quoted.js'
import { countOf, countText, exactText, rateText, roughSpanText, timeText, utc } from '../words.js'
import { withCondition } from './condition.js'
import { ExportDialog } from './export-dialog.js'
import { RecordList } from './record-list.js'
import { consumeOptions, otherReadingOf, recordPlaceText, startPlaceOf } from './place.js'
import { Reader } from './reader.js'
import { RecordPane } from './record-pane.js'
import type { ShownRecord } from './records.js'
import { isMissingTopic } from './start-offsets.js'
import { TopicError } from './topic-error.js'
import { Waiting } from './waiting.js'
import { decodedTopics } from './read-spans.js'

/** A search starts this long after the last keystroke. */
const typingMs = 600
const maxTopics = 8

/** Asks for another list, which closes the open record. */
function show(name: 'filter' | 'from', value: string): void {
  keep('record', '')
  keep(name, value)
}

/** Runs an empty search, so that the broker starts its filter thread while the user types. That takes 0.1 s. */
async function prepareSearch(topic: string): Promise<void> {
  try {
    const consumer = client.peek()!.consumer({ topic, partitions: [0], from: 'latest', untilEnd: true, filter: 'x' })
    for await (const _ of consumer) break
  } catch {
    // The search itself reports what is wrong.
  }
}

function FilterField({ topic, text, error }: { topic: string; text: string; error: boolean }) {
  const typed = useSignal(text)
  // An effect that waited for the next paint would overwrite what is typed until then.
  useLayoutEffect(() => {
    typed.value = text
  }, [text])
  useEffect(() => {
    if (typed.value === text) return undefined
    const typing = setTimeout(() => show('filter', typed.value), typingMs)
    return () => clearTimeout(typing)
  }, [typed.value])
  return (
    <input
      type="search"
      id="filter"
      class="wide code"
      aria-label="Filter"
      aria-invalid={error}
      placeholder={isPhone() ? 'Filter' : 'Filter: words, or value.country == "DE" && value.total > 100'}
      autocomplete="off"
      spellcheck={false}
      maxLength={2000}
      value={typed.value}
      onFocus={() => void prepareSearch(topic)}
      onInput={(event) => {
        typed.value = event.currentTarget.value
      }}
      onKeyDown={(event) => {
        if (event.key === 'Enter') show('filter', event.currentTarget.value)
      }}
    />
  )
}

/** Adds a topic to the list, if there is one of this name. */
function MoreTopics({ topics, problem }: { topics: readonly string[]; problem: Signal<string> }) {
  const add = async (name: string) => {
    problem.value = ''
    if (name === '' || topics.includes(name)) return
    try {
      const found = await client.value!.admin().listTopics({ names: [name] })
      if (found.length === 0) problem.value = `There is no topic “${name}” that you may read.`
      else if (topics.length >= maxTopics) problem.value = `${maxTopics} topics at a time are the most.`
      else go(hrefOf(['topics', [...topics, name].join('+'), 'messages'], Object.fromEntries(address.peek().query)))
    } catch (error) {
      problem.value = errorTexts(error).message
    }
  }
  return (
    <input
      class="code also"
      aria-label="Add a topic to this list"
      placeholder="+ a topic"
      autocomplete="off"
      spellcheck={false}
      onChange={(event) => void add(event.currentTarget.value.trim())}
    />
  )
}

function liveText(reader: Reader, isReading: boolean, leaderless: number): string {
  const { waitingCount, sampled } = reader
  if (offlineSinceMs.value > 0) return `Offline. These are the records as of ${timeText(offlineSinceMs.value)}`
  if (!reader.isReady.value) return 'Waiting for the broker'
  const waiting = waitingCount.value === 0 ? '' : ` ${countOf(waitingCount.value, 'new record')}.`
  if (isStill.value) return `Paused.${waiting}`
  if (isReading) return `Stands still while you read.${waiting}`
  if (leaderless > 0) return `Live, except for ${countOf(leaderless, 'partition')} without a leader`
  if (reader.outdated.value !== '') return 'Live'
  if (sampled.value === undefined) return 'Live. Every record is shown'
  return `Live. ${sampled.value.shown} of ${rateText(sampled.value.perS)} are shown`
}

/** `since` is empty, or says which position limits the search. */
function SearchText({ reader, since }: { reader: Reader; since: string }) {
  const state = reader.search.value
  if (state === undefined) return null
  const { scanned, total, found, isRunning, leftMs } = state
  const isWhole = scanned >= total
  const of = isWhole ? `all ${countText(total)}` : `${countText(scanned)} of ${countText(total)}`
  const left = isRunning && leftMs > 1000 ? `, ${roughSpanText(leftMs)} left` : ''
  return (
    <>
      <p role="status">
        {isRunning || isWhole ? 'Scanned' : 'Stopped after'} {of + since}, {exactText(found)} found{left}
        {!isRunning && !isWhole && !reader.canSearchOn() && '. The list is full: a narrower filter finds older ones'}
      </p>
      {isRunning && <progress max={total} value={scanned} aria-label="Scanned" />}
      {isRunning && (
        <Button look="small" onClick={() => reader.stopSearch()}>
          Stop
        </Button>
      )}
      {!isRunning && !isWhole && reader.canSearchOn() && (
        <Button look="small" onClick={() => void reader.searchOn()}>
          Go on
        </Button>
      )}
    </>
  )
}

interface NoRecordsProps {
  readonly reader: Reader
  readonly topics: readonly string[]
  readonly filter: string
  readonly since: string
}

function NoRecords({ reader, topics, filter, since }: NoRecordsProps) {
  if (reader.isFiltered) {
    if (reader.search.value?.isRunning) return <Blank />
    return (
      <Notice
        title="Nothing found"
        text={`No record${since} matches ${filter}. New ones that do appear here by themselves.`}
      >
        <Button onClick={() => show('filter', '')}>Show all records</Button>
      </Notice>
    )
  }
  if (reader.missing.value.length > 0) {
    return <Notice title="No records can be read" text="They appear here as soon as their partitions are back." />
  }
  const [topic] = topics
  return (
    <Notice title="No records yet" text="They appear here as soon as somebody writes one.">
      <Command text={`echo "Hello, StreamBus!" | ${commandLine(`produce ${topic}`)}`} />
      {may('write', 'topic', topic) && (
        <a class="button main" href={hrefOf(['topics', topic!, 'produce'])}>
          Write one here
        </a>
      )}
    </Notice>
  )
}

function commandOf(reader: Reader, topics: readonly string[], filter: string, from: string, more = ''): string {
  let options = filter === '' ? '--last 100' : '--from earliest'
  try {
    const place = startPlaceOf(from, Date.now(), utc.peek(), reader.partitionCount)
    if (from !== '') options = consumeOptions(place)
  } catch {
    // The page already reports an invalid `from`.
  }
  const filtered = filter === '' ? '' : ` --filter ${quoted(filter)}`
  const rest = `${options}${filtered}${more === '' ? '' : ` ${more}`}`
  return topics
    .map((topic) => commandLine(`consume ${topic} ${rest}${decodedTopics.has(topic) ? ' --decode' : ''}`))
    .join('\n')
}

interface Wanted {
  readonly names: string
  readonly filter: string
  readonly from: string
  readonly restart: number
}

/**
 * Returns the query that the list shows. It stays the same while the broker is offline, because nothing could replace
 * the list.
 */
function useShown(wanted: Wanted): Wanted {
  const shown = useRef(wanted)
  if (offlineSinceMs.value === 0 || shown.current.names !== wanted.names) shown.current = wanted
  return shown.current
}

/** `leaderless`: how many of the topics' partitions have no leader. */
export function Messages({ topics, leaderless }: { topics: readonly string[]; leaderless: number }) {
  const { query } = address.value
  const current = client.value!
  const restarts = useSignal(0)
  // The list stays while it changes the open record itself, but not when a link or Back does.
  const opened = useRef({ record: query.get('record'), visits: 0 }).current
  if (opened.record !== query.get('record')) {
    opened.record = query.get('record')
    opened.visits++
  }
  const wanted = {
    names: topics.join('+'),
    filter: query.get('filter')?.trim() ?? '',
    from: query.get('from')?.trim() ?? '',
    restart: restarts.value + opened.visits,
  }
  const { names, filter, from, restart } = useShown(wanted)
  const isPostponed = wanted.filter !== filter || wanted.from !== from || wanted.restart !== restart
  const reader = useMemo(
    () => new Reader(current, { topics, filter, from, record: opened.record ?? '', isUtc: utc.peek() }),
    [current, names, filter, from, restart],
  )
  const chosen = useSignal<ShownRecord | undefined>(undefined)
  const isAway = useSignal(false)
  const toEnd = useSignal(0)
  const problem = useSignal('')
  useEffect(() => {
    chosen.value = undefined
    isAway.value = false
    toEnd.value = 0
    return () => reader.close()
  }, [reader])
  void reader.changes.value

  const choose = (record: ShownRecord | undefined) => {
    chosen.value = record
    const topic = topics.length > 1 ? `:${record?.topic}` : ''
    const closed = reader.place.kind === 'record' && !reader.isFiltered ? 'none' : ''
    keep('record', record === undefined ? closed : recordPlaceText(record.partition, record.offset) + topic)
    opened.record = address.peek().query.get('record')
  }
  const isReading = isAway.value || chosen.value !== undefined
  const error = reader.error.value
  const isWrongFilter = error?.name === 'INVALID_FILTER'
  const wrong = error ?? reader.misplaced.value
  const toNewest = () => {
    choose(undefined)
    if (reader.isLive.peek() && !reader.isJump) {
      toEnd.value++
      return
    }
    show('from', '')
    restarts.value++
  }
  const missing = reader.missing.value
  const outdated = reader.outdated.value
  const isGone = isMissingTopic(error)
  const mayReload = outdated !== '' && (isGone || (!isReading && !isStill.value && !reader.isFiltered))
  const isLimited = reader.isFiltered && (from === 'latest' || ['time', 'record'].includes(reader.place.kind))
  const since = isLimited ? ` from ${from} on` : ''
  const isTime = reader.place.kind === 'time'
  const other = isTime || reader.misplaced.value ? otherReadingOf(from, reader.partitionCount) : undefined
  useEffect(() => {
    if (mayReload) restarts.value++
  }, [mayReload])
  if (error !== undefined && !isWrongFilter && (reader.lines.length === 0 || isGone)) {
    return <TopicError topics={topics} error={error} />
  }
  return (
    <>
      <div class="tools">
        <FilterField topic={topics[0]!} text={query.get('filter') ?? ''} error={isWrongFilter} />
        <input
          key={wanted.from}
          class="code from"
          aria-label="Jump to a time or an offset"
          aria-invalid={reader.misplaced.value !== undefined}
          placeholder={isPhone() ? 'Jump to' : 'Jump to -15m, 09:30, 3:81204'}
          autocomplete="off"
          spellcheck={false}
          defaultValue={wanted.from}
          onChange={(event) => show('from', event.currentTarget.value.trim())}
        />
        <MoreTopics topics={topics} problem={problem} />
      </div>
      <div class="progress">
        {wrong !== undefined || problem.value !== '' ? (
          <p class="bad" role="alert">
            {problem.value || `${errorTexts(wrong).message} ${errorTexts(wrong).remedy}`}
          </p>
        ) : isPostponed ? (
          <p role="status">Offline. The list changes as soon as the broker answers again</p>
        ) : reader.isFiltered ? (
          <SearchText reader={reader} since={since} />
        ) : (
          <p>{liveText(reader, isReading, leaderless)}</p>
        )}
        {isLimited && (
          <Button look="small" onClick={() => show('from', '')}>
            Search all records
          </Button>
        )}
        {other !== undefined && (
          <Button look="small" onClick={() => show('from', other)}>
            Go to the {isTime ? 'record' : 'time'} {from} instead
          </Button>
        )}
        {isReading && error === undefined && !isStill.value && (
          <Button look="small" onClick={toNewest}>
            Go to the newest
          </Button>
        )}
        <span class="right">
          {(decodedTopics.size > 0 || query.has('stored')) && (
            <Button look="small" onClick={() => keep('stored', query.has('stored') ? '' : '1')}>
              {query.has('stored') ? 'Decode' : 'Show as stored'}
            </Button>
          )}
          <Button
            look="small"
            onClick={() => {
              const command = commandOf(reader, topics, filter, from === '' ? 'earliest' : from, '--json')
              showDialog(<ExportDialog {...{ reader, topics, filter, from, command }} />)
            }}
          >
            Export
          </Button>
          <Button look="small" onClick={() => copyText(commandOf(reader, topics, wanted.filter, wanted.from))}>
            Copy as command
          </Button>
        </span>
      </div>
      {(missing.length > 0 || outdated !== '') && (
        <div class="progress">
          <p class="warn" role="status">
            {outdated || `This list is incomplete: ${missingText(missing)}.`}
          </p>
          {outdated !== '' && (
            <Button look="small" onClick={() => restarts.value++}>
              Load again
            </Button>
          )}
        </div>
      )}
      {reader.lines.length === 0 ? (
        isWrongFilter ? null : reader.isReady.value ? (
          <Waiting reader={reader}>
            <NoRecords reader={reader} topics={topics} filter={filter} since={since} />
          </Waiting>
        ) : (
          <Blank />
        )
      ) : (
        <div class={`split ${chosen.value === undefined ? '' : 'open'}`}>
          <RecordList
            key={`${names} ${filter} ${from} ${restart}`}
            reader={reader}
            hasTopics={topics.length > 1}
            chosen={chosen}
            choose={choose}
            isAway={isAway}
            toEnd={toEnd}
          />
          {chosen.value !== undefined && (
            <RecordPane
              record={chosen.value}
              close={() => choose(undefined)}
              add={(condition) => show('filter', withCondition(wanted.filter, condition))}
            />
          )}
        </div>
      )}
    </>
  )
}
