/**
 * A form that writes a record, based on the newest one, on another (`?like=3:81204`), or from scratch.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { kafkaLetterPrefix } from '#core/wire/protocol/dead-letter-headers.js'
import type { Client, Producer } from '#src/client/exports.js'
import { againHeader, deadLetterPrefix } from '#src/client/processing/dead-letters.js'
import { address, hrefOf } from '../frame/address.js'
import { client } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { checkOnline, useLeaving } from '../parts/leaving.js'
import { Answered, Problem } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import type { SubjectSummary } from '../schemas/subject-list.js'
import { useAnswer } from '../store/answer.js'
import { latencyText, timeText } from '../words.js'
import { bytesOf, draftOf } from './draft.js'
import { DraftField, type HeaderDraft, HeaderFields } from './draft-field.js'
import { encoded, type Encoding, EncodingChoice, type Original, subjectsToEncode, useEncoding } from './encoding.js'
import { textOf } from './field-text.js'
import { indented, partsOf } from './json-text.js'
import { recordPlaceOf, recordPlaceText } from './place.js'
import { decodedTopics, readRecord, readSpans } from './read-spans.js'
import type { ShownRecord, Span } from './records.js'
import { recordAt, wholeTopics } from './start-offsets.js'
import { TopicError } from './topic-error.js'

const maxPartitions = 1000
const maxSent = 20
/** For a longer value, the command reads from a file. */
const maxCommandCharacters = 300

interface Start {
  readonly partitionCount: number
  readonly original: Original | undefined
  readonly subjects: readonly SubjectSummary[]
}

async function startOf(current: Client, topic: string, like: string, signal: AbortSignal): Promise<Start> {
  const { whole, missing } = await wholeTopics(current, [topic], signal)
  // A user who may only write gets an empty form.
  const original = await originalOf(current, whole, like, signal).catch(() => undefined)
  const subjects = decodedTopics.has(topic) ? await subjectsToEncode(topic, signal) : []
  return { partitionCount: whole.length + missing.length, original, subjects }
}

async function originalOf(
  current: Client,
  whole: readonly Span[],
  like: string,
  signal: AbortSignal,
): Promise<Original | undefined> {
  const filled = whole.filter(({ startOffset, endOffset }) => startOffset < endOffset)
  const isChosen = like !== ''
  const place = isChosen
    ? recordPlaceOf(like)
    : (await readSpans(current, filled, 1, 'newest', signal)).lines.find((line) => line.kind === 'record')
  if (place === undefined) return undefined
  const stored = await recordAt(current, filled, place, { isWhole: true, isStored: true, signal })
  const decoded = decodedTopics.has(stored.topic) && (await readRecord(current, stored, { isWhole: true, signal }))
  return { stored, decoded: decoded || stored, isChosen }
}

function letterFact(record: ShownRecord | undefined, name: string, prefix = deadLetterPrefix): string {
  const value = record?.headers.find((header) => header.name === prefix + name)?.value
  return (value && textOf(value)) ?? ''
}

function isOfQueue(record: ShownRecord | undefined): boolean {
  const group = letterFact(record, 'group')
  return group !== '' && letterFact(record, 'group', kafkaLetterPrefix) === group
}

/** The consumer group that failed on a dead letter; empty for other records. */
function failedGroupOf(record: ShownRecord | undefined): string {
  return letterFact(record, 'topic') === record?.topic || isOfQueue(record) ? '' : letterFact(record, 'group')
}

/** A queue doesn't read its dead letters, so a copy here would reach no worker. */
function QueueLetterNote({ letter }: { letter: ShownRecord | undefined }) {
  const topic = letterFact(letter, 'topic')
  if (!isOfQueue(letter) || topic === letter?.topic) return null
  const like = `${letterFact(letter, 'partition')}:${letterFact(letter, 'offset')}`
  return (
    <p class="warn">
      This is a queue’s dead letter, and no worker gets a copy that you send here.{' '}
      <a href={hrefOf(['topics', topic, 'produce'], { like })}>Add a corrected job to its topic</a> instead.
    </p>
  )
}

function firstHeaders(record: ShownRecord | undefined): HeaderDraft[] {
  if (record === undefined) return [{ name: 'source', format: 'text', text: 'console' }]
  const headers = record.headers.map(({ name, value }) => ({ name, ...draftOf(value, 'line') }))
  const group = failedGroupOf(record)
  if (group === '' || headers.some(({ name }) => name === againHeader)) return headers
  // Without this header, a copy of a dead letter is just another dead letter.
  return [...headers, { name: againHeader, format: 'text', text: group }]
}

/** Throws USAGE for a header that must be a mistake. */
function headerPairs(headers: readonly HeaderDraft[], sides: readonly Encoding[]): [string, Uint8Array | null][] {
  return headers.map((header, index) => {
    const { name } = header
    const isOldSchema = sides.some((one) => one.isEncoded && !one.unchanged && name === `__${one.side}_schema_id`)
    if (name !== '' && !isOldSchema) return [name, bytesOf(header, `header ${index + 1}`)]
    const problem = isOldSchema ? 'names the schema of the original' : 'has no name'
    throw new StreamBusError('USAGE', `header ${index + 1} ${problem}`, { remedy: 'Remove it. Nothing was sent.' })
  })
}

/** Returns the JSON syntax error, or undefined if the value is valid. */
function jsonProblem(value: string): string | undefined {
  try {
    JSON.parse(value)
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

function checkText({ draft, isEncoded }: Encoding, problem: string | undefined): string {
  const { format, text } = draft.value
  if (format === 'none') return 'No value: in a compacted topic, this deletes the key'
  if (format === 'hex') return 'Bytes, two hex digits each'
  if (problem === undefined) return 'Valid JSON'
  if (isEncoded) return 'It must be JSON'
  return text === '' ? 'An empty value' : `Will be sent as text: ${problem}`
}

interface SameCommandProps {
  readonly topic: string
  readonly ofKey: Encoding
  readonly ofValue: Encoding
  readonly headers: readonly HeaderDraft[]
  readonly partition: string
}

/** Offers a command only if it sends the same bytes as the form. */
function SameCommand({ topic, ofKey, ofValue, headers, partition }: SameCommandProps) {
  const [key, { format, text }] = [ofKey.draft.value, ofValue.draft.value]
  const hasPlainHeaders = headers.every((one) => one.format === 'text' && !one.name.includes('='))
  if (ofKey.isEncoded || ofValue.unchanged || key.format === 'hex' || format !== 'text' || !hasPlainHeaders) {
    return (
      <p class="note">The options of produce can’t express this record. It takes any record with --format ndjson.</p>
    )
  }
  const message = ofValue.message.value
  const options = [
    ...(key.format === 'none' ? [] : [`--key ${quoted(key.text)}`]),
    ...headers.map((one) => `-H ${quoted(`${one.name}=${one.text}`)}`),
    ...(ofValue.isEncoded ? [message === '' ? '--encode' : `--message ${quoted(message)}`] : []),
    ...(partition === '' ? [] : [`--partition ${partition}`]),
  ]
  const produce = (...more: string[]) => commandLine(['produce', topic, ...options, ...more].join(' '))
  if (text.length > maxCommandCharacters) return <Command text={produce('--raw value.json')} />
  // Some shells' echo reads options and backslashes.
  const isLine = /^(?!-)[^\\\n]+$/.test(text)
  return (
    <Command
      text={isLine ? `echo ${quoted(text)} | ${produce()}` : `printf %s ${quoted(text)} | ${produce('--raw')}`}
    />
  )
}

interface Sent {
  readonly timeMs: number
  readonly partition: number
  readonly offset: number
  readonly tookMs: number
}

function Form({ topic, start: { partitionCount, original, subjects } }: { topic: string; start: Start }) {
  const like = original?.stored
  const ofKey = useEncoding(topic, 'key', subjects, original)
  const ofValue = useEncoding(topic, 'value', subjects, original)
  const headers = useSignal<readonly HeaderDraft[]>(useMemo(() => firstHeaders(like), []))
  // A copy marks a letter as sent back only within its partition.
  const partition = useSignal(failedGroupOf(like) === '' ? '' : String(like!.partition))
  const addressee = headers.value.find(({ name }) => name === againHeader)?.text
  const sent = useSignal<readonly Sent[]>([])
  const error = useSignal<unknown>(undefined)
  const isBusy = useSignal(false)
  const leaving = useLeaving()
  const producer = useRef<Producer | undefined>(undefined)
  useEffect(() => () => void producer.current?.close({ signal: leaving }).catch(() => {}), [])
  /** The value that the user was warned about, because it looks like JSON but is invalid. */
  const doubted = useSignal<string | undefined>(undefined)
  const wasJson = useMemo(() => jsonProblem(ofValue.first.text) === undefined, [])
  const { format, text } = ofValue.draft.value
  const problem = jsonProblem(text)
  const isText = format !== 'hex' && text.trim() !== ''
  const isBroken = isText && !ofValue.isEncoded && problem !== undefined && (wasJson || /^\s*[{[]/.test(text))
  const isDoubted = isBroken && doubted.value === text
  const send = async () => {
    if (isBusy.value) return
    error.value = undefined
    if (isBroken && !isDoubted) {
      doubted.value = text
      return
    }
    isBusy.value = true
    try {
      checkOnline()
      const record = {
        topic,
        headers: headerPairs(headers.value, [ofKey, ofValue]),
        partition: partition.value === '' ? undefined : Number(partition.value),
      }
      const [key, value] = await Promise.all([encoded(ofKey), encoded(ofValue)])
      leaving.throwIfAborted()
      const startMs = performance.now()
      producer.current ??= client.value!.producer({ deliveryTimeoutMs: 10_000 })
      const stored = await producer.current.send({ ...record, key, value })
      const one = { ...stored, timeMs: Date.now(), tookMs: performance.now() - startMs }
      sent.value = [one, ...sent.value].slice(0, maxSent)
    } catch (thrown) {
      error.value = thrown
    }
    isBusy.value = false
  }
  const indent = () => {
    const parts = indented(partsOf(text)!)
    ofValue.draft.value = { format, text: parts.map((part) => part.text).join('') }
  }
  const fieldOf = ({ side, draft }: Encoding) => (
    <DraftField id={side} what={`the ${side}`} draft={draft.value} change={(to) => (draft.value = to)} />
  )
  const wanted = address.value.query.get('like')
  return (
    <div class="produce">
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault()
          void send()
        }}
        onKeyDown={(event) => {
          if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return
          event.preventDefault()
          void send()
        }}
      >
        {wanted &&
          !original && [
            <span key="gap" />,
            <p key="note" class="warn">
              Record {wanted} can’t be read, so the form starts empty.
            </p>,
          ]}
        <label for="key">Key</label>
        <div>
          <div class="draft">{fieldOf(ofKey)}</div>
          <EncodingChoice of={ofKey} />
        </div>
        <label for="value">Value</label>
        <div>
          <div class="draft">
            {fieldOf(ofValue)}
            {isText && problem === undefined && /^[{[]/.test(text) && (
              <Button look="small" onClick={indent}>
                Indent
              </Button>
            )}
            <p id="check" class={isBroken ? 'bad' : 'faint'}>
              {checkText(ofValue, problem)}
            </p>
          </div>
          <EncodingChoice of={ofValue} />
        </div>
        <span>Headers</span>
        <HeaderFields headers={headers} />
        <label for="partition">Partition</label>
        <select
          id="partition"
          value={partition.value}
          onChange={(event) => {
            partition.value = event.currentTarget.value
          }}
        >
          <option value="">by the key</option>
          {Array.from({ length: Math.min(partitionCount, maxPartitions) }, (_, index) => (
            <option key={index} value={index}>
              {index}
            </option>
          ))}
        </select>
        <span />
        <div class="actions">
          <button type="submit" class="button main" disabled={isBusy.value}>
            {isDoubted ? 'Send it as text' : 'Send'}
          </button>
          <kbd>Ctrl Enter</kbd>
          {addressee !== undefined && <p>Only group {addressee} gets this record, in place of the dead letter.</p>}
          <QueueLetterNote letter={like} />
          {isDoubted && error.value === undefined && (
            <p class="bad" role="alert">
              Not sent yet: the value is not valid JSON.
            </p>
          )}
          <Problem error={error.value} />
        </div>
      </form>
      <section>
        <h2>Sent from here</h2>
        <div role="log" aria-label="Sent">
          <ol class="sent">
            {sent.value.length === 0 && <li class="faint">Nothing yet</li>}
            {sent.value.map((one) => (
              <li key={`${one.partition}:${one.offset}`}>
                <time>{timeText(one.timeMs, 'ms')}</time>
                <a href={hrefOf(['topics', topic, 'messages'], { record: recordPlaceText(one.partition, one.offset) })}>
                  <b>
                    {one.partition}:{one.offset}
                  </b>
                </a>
                stored after {latencyText(one.tookMs)}
              </li>
            ))}
          </ol>
        </div>
        <h2>The same as a command</h2>
        <SameCommand {...{ topic, ofKey, ofValue }} headers={headers.value} partition={partition.value} />
      </section>
    </div>
  )
}

export function Produce({ topic }: { topic: string }) {
  const like = address.value.query.get('like') ?? ''
  const asked = useAnswer((current, signal) => startOf(current, topic, like, signal), `${topic} ${like}`)
  const { error } = asked.answer.value
  if (error?.name === 'UNKNOWN_TOPIC_OR_PARTITION') return <TopicError topics={[topic]} error={error} />
  return (
    <Answered of={asked} what="The topic">
      {(start) => <Form key={like} topic={topic} start={start} />}
    </Answered>
  )
}
