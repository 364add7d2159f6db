/**
 * Shows why the dead letters of a group or a queue failed, and sends them back to it.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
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
import { Problem } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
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
  return (
    <Table
      label={`Why letters are in ${topic}`}
      columns={[
        ['Why they failed', 'words grow'],
        ['From', 'low'],
        ['Last one', 'num'],
        ['Letters', 'num'],
      ]}
      rows={causes.slice(0, maxCauses).map((cause) => [
        <a key="" href={hrefOf(['topics', topic, 'messages'], { from: cause.place })}>
          {visibleInLine(cause.reason) || 'No reason was given'}
        </a>,
        cause.topic,
        `${spanText(Date.now() - timeHere(cause.newestMs))} ago`,
        exactText(cause.count),
      ])}
    />
  )
}

interface PanelProps {
  readonly group: string
  readonly topics: readonly string[]
  /** Only a queue has it. The letters are counted again when it changes. */
  readonly deadCount?: number
}

export function DeadLetterPanel({ group, topics, deadCount }: PanelProps) {
  const isQueue = deadCount !== undefined
  const asked = useAnswer(
    (current, signal) => deadLettersOf(current, group, topics, signal),
    `${group} ${topics.join(' ')} ${deadCount}`,
    0,
    isQueue,
  )
  const found = asked.answer.value.value ?? []
  const error = useSignal<unknown>(undefined)
  /** The letters whose jobs their topic has deleted. */
  const missing = useSignal(0)
  const send = async (topic: string, toTopic = false) => {
    let [sent, left] = [0, 0]
    try {
      const counters = { onDone: () => sent++, onMissing: () => left++ }
      await sendBack(client.value!, topic, { group, toTopic, ...counters, isEnough: () => false })
      error.value = undefined
    } catch (thrown) {
      error.value = thrown
    }
    missing.value = left
    asked.again()
    return `Sent ${exactText(sent)}`
  }
  const maySend = (topic: string) => may('write', 'topic', topic) && (!isQueue || may('read', 'group', group))
  return (
    <>
      {found.map((one) => (
        <section key={one.topic} class="letters">
          <h2>
            {one.count >= maxLetters ? 'More than ' : ''}
            {countOf(one.count, 'dead letter')} in {one.topic}
          </h2>
          <Causes {...one} />
          <p>Once the cause is fixed, send them back. Only this {isQueue ? 'queue' : 'group'} gets them.</p>
          {aliasOf(group) === group && (
            <Command text={commandLine(`dead-letters redrive ${one.topic} --group ${quoted(group)}`)} />
          )}
          {maySend(one.topic) && <Button onClick={() => send(one.topic)}>Send all back</Button>}
          {missing.value > 0 && (
            <>
              <p class="warn" role="status">
                {countOf(missing.value, 'letter')} stayed, because the topic has deleted the original. You can add a
                copy of each letter that holds its record. Every reader of the topic then sees it.
              </p>
              <Button onClick={() => send(one.topic, true)}>Add copies to the topic</Button>
            </>
          )}
        </section>
      ))}
      <Problem error={error.value ?? (isQueue ? asked.answer.value.error : undefined)} />
    </>
  )
}
