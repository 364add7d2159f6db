/**
 * Shows why the dead letters of a group or a queue failed, and sends them back to it.
 * Runs on: browsers. Touches: the broker.
 */
import { signal as signalOf } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import { aliasOf } from '#core/base/text/name-alias.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { Client } from '#src/client/browser.js'
import {
  hasDeadLetters,
  type DeadLetterCause,
  DeadLetterCauses,
  sendBack,
  pendingDeadLetters,
} from '#src/client/processing/dead-letter-reader.js'
import { hrefOf } from '../frame/address.js'
import { client, may } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { checkOnline } from '../parts/leaving.js'
import { Problem } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { Table } from '../parts/table.js'
import { refreshAnswers, useAnswer } from '../store/answer.js'
import { timeHere } from '../store/live.js'
import { countOf, exactText, spanText } from '../words.js'

/** A group that subscribes by pattern may have thousands of topics. */
export const maxTopics = 20
/** Use the command line to count more than this. */
const maxLetters = 10_000
const maxCauses = 10

interface DeadLetterTopic {
  readonly topic: string
  readonly count: number
  readonly causes: readonly DeadLetterCause[]
}

async function deadLettersOf(
  current: Client,
  group: string,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<readonly DeadLetterTopic[]> {
  const found: DeadLetterTopic[] = []
  for (const topic of topics.slice(0, maxTopics)) {
    if (!(await hasDeadLetters(current, topic, signal))) continue
    const causes = new DeadLetterCauses()
    for await (const letter of pendingDeadLetters(current, topic, { group, signal })) {
      causes.add(letter)
      if (causes.count >= maxLetters) break
    }
    if (causes.count > 0) found.push({ topic, count: causes.count, causes: causes.sorted() })
  }
  return found
}

function Causes({ topic, causes }: DeadLetterTopic) {
  const others = causes.slice(maxCauses)
  const otherCount = others.reduce((sum, { count }) => sum + count, 0)
  return (
    <>
      <Table
        label={`Why letters are in ${topic}`}
        columns={[
          ['Why they failed', 'words grow'],
          ['From', 'low'],
          ['Last one', 'num'],
          ['Letters', 'num'],
        ]}
        rows={causes.slice(0, maxCauses).map((cause) => [
          <a key="" href={hrefOf(['topics', topic, 'messages'], { record: cause.place })}>
            {visibleInLine(cause.reason) || 'No reason was given'}
          </a>,
          cause.topic,
          `${spanText(Date.now() - timeHere(cause.newestMs))} ago`,
          exactText(cause.count),
        ])}
      />
      {others.length > 0 && (
        <p class="faint">
          This leaves out {countOf(others.length, 'rarer cause')} with {countOf(otherCount, 'letter')}. The command{' '}
          <code>streambus dead-letters list {topic}</code> shows more.
        </p>
      )}
    </>
  )
}

interface PanelProps {
  readonly group: string
  readonly topics: readonly string[]
  /** Only a queue has it. The letters are read again when its `version` changes. */
  readonly queue?: { readonly version: string; readonly pendingLetters: number | undefined }
}

/** The last press of a button. It stays on the page after the letters are gone. */
interface Sending {
  readonly topic: string
  /** Undefined if there were too many to count. */
  readonly total: number | undefined
  readonly sent: number
  /** The letters whose jobs their topic has deleted. */
  readonly missing: number
  readonly isOver: boolean
  readonly error?: unknown
}

function sendingText({ topic, total, sent, missing, isOver, error }: Sending): string {
  if (!isOver) return `Sending back: ${exactText(sent)}${total ? ` of ${exactText(Math.max(sent, total))}` : ''} …`
  const isLate = sent + missing === 0 && error === undefined
  return isLate
    ? 'The dead letters had been sent back already.'
    : `Sent back ${countOf(sent, 'dead letter')} from ${topic}.`
}

export function DeadLetterPanel({ group, topics, queue }: PanelProps) {
  const isQueue = queue !== undefined
  const asked = useAnswer(
    (current, signal) => deadLettersOf(current, group, topics, signal),
    `${group} ${topics.join(' ')} ${queue?.version}`,
    0,
    isQueue,
  )
  const found = asked.answer.value.value ?? []
  const sending = useMemo(() => signalOf<Sending | undefined>(undefined), [group])
  const last = sending.value
  const totalOf = ({ count }: DeadLetterTopic) => (count < maxLetters ? count : queue?.pendingLetters)
  const send = async (one: DeadLetterTopic, toTopic = false) => {
    const update = (change: Partial<Sending>) => (sending.value = { ...sending.value!, ...change })
    sending.value = { topic: one.topic, total: totalOf(one), sent: 0, missing: 0, isOver: false }
    try {
      checkOnline()
      await sendBack(client.value!, one.topic, {
        group,
        toTopic,
        onDone: () => update({ sent: sending.value!.sent + 1 }),
        onMissing: () => update({ missing: sending.value!.missing + 1 }),
        isEnough: () => false,
      })
      update({ isOver: true })
    } catch (error) {
      update({ isOver: true, error })
    }
    asked.again()
    refreshAnswers()
  }
  const maySend = ({ topic, causes }: DeadLetterTopic) =>
    isQueue
      ? may('read', 'group', group) && causes.every((cause) => may('read', 'topic', cause.topic))
      : may('write', 'topic', topic)
  return (
    <>
      {found.map((one) => (
        <section key={one.topic} class="letters">
          <h2>
            {totalOf(one) === undefined && 'More than '}
            {countOf(totalOf(one) ?? one.count, 'dead letter')} in {one.topic}
          </h2>
          <Causes {...one} />
          {one.count >= maxLetters && <p class="faint">These are the causes of the first {exactText(maxLetters)}.</p>}
          <p>Once the cause is fixed, send them back. Only this {isQueue ? 'queue' : 'group'} gets them.</p>
          {aliasOf(group) === group && (
            <Command text={commandLine(`dead-letters redrive ${one.topic} --group ${quoted(group)}`)} />
          )}
          {maySend(one) && (
            <Button disabled={last?.isOver === false} onClick={() => send(one)}>
              Send all back
            </Button>
          )}
          {last?.isOver && last.topic === one.topic && last.missing > 0 && (
            <>
              <p class="warn" role="status">
                {countOf(last.missing, 'dead letter')} stayed, because the topic has deleted the original. You can add a
                copy of each letter that holds its record. Every reader of the topic then sees it.
              </p>
              <Button onClick={() => send(one, true)}>Add copies to the topic</Button>
            </>
          )}
        </section>
      ))}
      {last && (
        <section class="letters">
          <p role="status" aria-busy={!last.isOver}>
            <b>{sendingText(last)}</b>
          </p>
        </section>
      )}
      <Problem error={last?.error ?? (isQueue ? asked.answer.value.error : undefined)} />
    </>
  )
}
