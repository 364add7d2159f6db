/**
 * The dead letters of a group: why records failed for good, and back to the group with them.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { Client } from '#src/client/browser.js'
import {
  holdsLetters,
  type LetterCause,
  LetterCauses,
  sendBack,
  waitingLetters,
} from '#src/client/processing/letters.js'
import { hrefOf } from '../frame/address.js'
import { client } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { Problem } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { timeHere } from '../store/live.js'
import { mayProduce } from '../topic/rights.js'
import { countOf, exactText, spanText } from '../words.js'

/** Groups that read by pattern may have thousands. */
export const mostTopics = 20
/** More are counted by the command line. */
const mostLetters = 10_000
const mostCauses = 10

interface LetterTopic {
  readonly topic: string
  readonly count: number
  readonly causes: readonly LetterCause[]
}

async function lettersOf(
  current: Client,
  group: string,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<readonly LetterTopic[]> {
  const found: LetterTopic[] = []
  for (const topic of topics.slice(0, mostTopics)) {
    if (!(await holdsLetters(current, topic, signal))) continue
    const causes = new LetterCauses()
    for await (const letter of waitingLetters(current, topic, { group, signal })) {
      causes.add(letter)
      if (causes.count >= mostLetters) break
    }
    if (causes.count > 0) found.push({ topic, count: causes.count, causes: causes.sorted() })
  }
  return found
}

function Causes({ topic, causes }: LetterTopic) {
  return (
    <Table
      label={`Why letters are in ${topic}`}
      columns={[
        ['Why they failed', 'grow'],
        ['From', 'low'],
        ['Last one', 'num'],
        ['Letters', 'num'],
      ]}
      rows={causes.slice(0, mostCauses).map((cause) => [
        <a key="" href={hrefOf(['topics', topic, 'messages'], { from: cause.place })}>
          {cause.reason}
        </a>,
        cause.topic,
        `${spanText(Date.now() - timeHere(cause.newestMs))} ago`,
        exactText(cause.count),
      ])}
    />
  )
}

export function Letters({ group, topics }: { group: string; topics: readonly string[] }) {
  const asked = useAnswer(
    (current, signal) => lettersOf(current, group, topics, signal),
    `${group} ${topics.join(' ')}`,
  )
  const found = asked.answer.value.value ?? []
  const error = useSignal<unknown>(undefined)
  const send = async (topic: string) => {
    let sent = 0
    try {
      await sendBack(client.value!, topic, { group, onDone: () => sent++, isEnough: () => false })
      error.value = undefined
    } catch (thrown) {
      error.value = thrown
    }
    asked.again()
    return `Sent ${exactText(sent)}`
  }
  return (
    <>
      {found.map((one) => (
        <section key={one.topic} class="letters">
          <h2>
            {one.count >= mostLetters ? 'More than ' : ''}
            {countOf(one.count, 'dead letter')} in {one.topic}
          </h2>
          <Causes {...one} />
          <p>Once the cause is fixed, send them back. Only this group gets them.</p>
          <Command text={commandLine(`dead-letters redrive ${one.topic} --group ${quoted(group)}`)} />
          {mayProduce() && <Button onClick={() => send(one.topic)}>Send all back</Button>}
        </section>
      ))}
      <Problem error={error.value} />
    </>
  )
}
