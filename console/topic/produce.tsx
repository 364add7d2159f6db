/**
 * A form that writes a record, based on the newest one, on another (`?like=3:81204`), or from scratch.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { kafkaLetterPrefix } from '#core/wire/protocol/dead-letter-headers.js'
import { decodedHeaders } from '#core/wire/schemas/framing.js'
import type { Client, Producer } from '#src/client/exports.js'
import { againHeader, deadLetterPrefix } from '#src/client/processing/dead-letters.js'
import { address, hrefOf } from '../frame/address.js'
import { client } from '../frame/session.js'
import { Command, commandLine } from '../parts/button.js'
import { Answered, Problem } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import type { SubjectSummary } from '../schemas/subject-list.js'
import { useAnswer } from '../store/answer.js'
import { latencyText, timeText } from '../words.js'
import { encoded, EncodingChoice, subjectsToEncode, useEncoding } from './encoding.js'
import { isCut, textOf } from './field-text.js'
import { checkHeaders, headersOf } from './headers.js'
import { indented, partsOf } from './json-text.js'
import { recordPlaceText, startPlaceOf } from './place.js'
import { decodedTopics, readSpans } from './read-spans.js'
import type { ShownRecord, Span } from './records.js'
import { wholeTopics } from './start-offsets.js'
import { TopicError } from './topic-error.js'

const maxPartitions = 1000
const maxSent = 20
/** For a longer value, the command reads from a file. */
const maxCommandCharacters = 300

interface Start {
  readonly partitionCount: number
  readonly like: ShownRecord | undefined
  readonly subjects: readonly SubjectSummary[]
}

async function startOf(current: Client, topic: string, like: string, signal: AbortSignal): Promise<Start> {
  const { whole, missing } = await wholeTopics(current, [topic], signal)
  const place = like === '' ? undefined : startPlaceOf(like, Date.now(), false)
  const spans = place?.kind === 'record' ? spansAt(whole, place.partition, place.offset) : whole
  const filled = spans.filter(({ startOffset, endOffset }) => startOffset < endOffset)
  // A user who may only write gets an empty form.
  const read = filled.length === 0 ? undefined : await readSpans(current, filled, 1, 'newest', signal).catch(() => {})
  const found = read?.lines.find((line) => line.kind === 'record')
  const subjects = decodedTopics.has(topic) ? await subjectsToEncode(topic, signal) : []
  return { partitionCount: whole.length + missing.length, like: found, subjects }
}

function spansAt(whole: readonly Span[], partition: number, offset: number): Span[] {
  return whole
    .filter((span) => span.partition === partition && offset >= span.startOffset && offset < span.endOffset)
    .map((span) => ({ ...span, startOffset: offset, endOffset: offset + 1 }))
}

/** Returns JSON indented and other text unchanged, or an empty string for a binary or truncated value. */
function editableText(record: ShownRecord | undefined): string {
  const value = record?.value ?? null
  if (value === null || isCut(value)) return ''
  const text = textOf(value) ?? ''
  const parts = partsOf(text)
  return parts === undefined
    ? text
    : indented(parts)
        .map((part) => part.text)
        .join('')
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

function headersText(record: ShownRecord | undefined): string {
  // Decoding has added these, and the stored record lacks them.
  const stored = record?.headers.filter(({ name }) => name !== decodedHeaders.key && name !== decodedHeaders.value)
  const known = stored?.map(({ name, value }) => `${name}=${(value && textOf(value)) ?? ''}`)
  const group = failedGroupOf(record)
  // Without this header, a copy of a dead letter is just another dead letter.
  if (group !== '' && !record?.headers.some(({ name }) => name === againHeader)) known?.push(`${againHeader}=${group}`)
  return known === undefined || known.length === 0 ? 'source=console' : known.join(', ')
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

function checkText(value: string, problem: string | undefined): string {
  if (problem === undefined) return 'Valid JSON'
  return value.trim() === '' ? 'An empty value' : `Will be sent as text: ${problem}`
}

interface Sent {
  readonly timeMs: number
  readonly partition: number
  readonly offset: number
  readonly tookMs: number
}

function Form({ topic, start: { partitionCount, like, subjects } }: { topic: string; start: Start }) {
  const key = useSignal((like?.key && textOf(like.key)) ?? '')
  const value = useSignal(editableText(like))
  const [ofKey, ofValue] = [useEncoding(topic, 'key', subjects, like), useEncoding(topic, 'value', subjects, like)]
  const headers = useSignal(headersText(like))
  // A copy marks a letter as sent back only within its partition.
  const partition = useSignal(failedGroupOf(like) === '' ? '' : String(like!.partition))
  const addressee = headersOf(headers.value).find(([name]) => name === againHeader)?.[1]
  const sent = useSignal<readonly Sent[]>([])
  const error = useSignal<unknown>(undefined)
  const isBusy = useSignal(false)
  const producer = useRef<Producer | undefined>(undefined)
  useEffect(() => () => void producer.current?.close().catch(() => {}), [])
  /** The value that the user was warned about, because it looks like JSON but is invalid. */
  const doubted = useSignal<string | undefined>(undefined)
  const wasJson = useMemo(() => jsonProblem(editableText(like)) === undefined, [like])
  const problem = jsonProblem(value.value)
  const isBroken =
    !ofValue.isOn.value &&
    problem !== undefined &&
    value.value.trim() !== '' &&
    (wasJson || /^\s*[{[]/.test(value.value))
  const isDoubted = isBroken && doubted.value === value.value
  const send = async () => {
    if (isBusy.value) return
    error.value = undefined
    try {
      checkHeaders(headers.value)
    } catch (thrown) {
      error.value = thrown
      return
    }
    if (isBroken && !isDoubted) {
      doubted.value = value.value
      return
    }
    isBusy.value = true
    try {
      const keyBytes = key.value === '' ? null : await encoded(ofKey, key.value)
      const valueBytes = await encoded(ofValue, value.value)
      const startMs = performance.now()
      producer.current ??= client.value!.producer({ deliveryTimeoutMs: 10_000 })
      const stored = await producer.current.send({
        topic,
        key: keyBytes,
        value: valueBytes,
        headers: headersOf(headers.value),
        partition: partition.value === '' ? undefined : Number(partition.value),
      })
      const one = { ...stored, timeMs: Date.now(), tookMs: performance.now() - startMs }
      sent.value = [one, ...sent.value].slice(0, maxSent)
    } catch (thrown) {
      error.value = thrown
    }
    isBusy.value = false
  }
  const options = [
    ...(key.value === '' ? [] : [`--key ${quoted(key.value)}`]),
    ...headersOf(headers.value).map(([name, text]) => `-H ${quoted(`${name}=${text}`)}`),
    ...(ofValue.isOn.value
      ? [ofValue.message.value === '' ? '--encode' : `--message ${quoted(ofValue.message.value)}`]
      : []),
    ...(partition.value === '' ? [] : [`--partition ${partition.value}`]),
  ].join(' ')
  const parts = partsOf(value.value)
  const short = parts === undefined ? value.value : parts.map(({ text }) => text).join('')
  const isShort = short.length <= maxCommandCharacters && !short.includes('\n')
  const command = isShort
    ? `echo ${quoted(short)} | ${commandLine(`produce ${topic} ${options}`)}`
    : commandLine(`produce ${topic} ${options} --raw value.json`)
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
        <label for="key">Key</label>
        <input
          id="key"
          class="code"
          placeholder="none"
          autocomplete="off"
          spellcheck={false}
          value={key.value}
          onInput={(event) => {
            key.value = event.currentTarget.value
          }}
        />
        {ofKey.subject && [<span key="gap" />, <EncodingChoice key="choice" of={ofKey} />]}
        <label for="value">Value</label>
        <div>
          <textarea
            id="value"
            class="code"
            rows={16}
            spellcheck={false}
            aria-describedby="check"
            value={value.value}
            onInput={(event) => {
              value.value = event.currentTarget.value
            }}
          />
          <p id="check" class={isBroken ? 'bad' : 'faint'}>
            {ofValue.isOn.value && problem !== undefined ? 'It must be JSON' : checkText(value.value, problem)}
          </p>
          <EncodingChoice of={ofValue} />
        </div>
        <label for="headers">Headers</label>
        <input
          id="headers"
          class="code"
          placeholder="name=value, name=value"
          autocomplete="off"
          spellcheck={false}
          value={headers.value}
          onInput={(event) => {
            headers.value = event.currentTarget.value
          }}
        />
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
                <a href={hrefOf(['topics', topic, 'messages'], { from: recordPlaceText(one.partition, one.offset) })}>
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
        {ofKey.isOn.value && key.value !== '' ? (
          <p class="note">The command line doesn’t encode keys.</p>
        ) : (
          <Command text={command} />
        )}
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
