/**
 * Says why a job waits: the oldest one, and the one that the address names.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { aliasOf } from '#core/base/text/name-alias.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { QueueDescription } from '#core/wire/protocol/queue-documents.js'
import { explainJob } from '#src/client/queues/queue-calls.js'
import { address, hrefOf, replace } from '../frame/address.js'
import { may } from '../frame/session.js'
import { Problem } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { spanText } from '../words.js'

const refreshMs = 2000
const idForm = /^(\d{1,9}):(\d{1,15})$/

interface JobProps {
  readonly group: string
  readonly topic: string
  readonly id: string
}

/** Brings the answer into view, because the list of jobs may be far below it. */
export function askWhy({ group, topic, id }: JobProps): void {
  replace(hrefOf(['queues', aliasOf(group)], { topic, job: id }))
  document.getElementById('asked')?.scrollIntoView({ block: 'nearest' })
}

export function JobLink({ topic, id }: Omit<JobProps, 'group'>): JSX.Element {
  if (!may('read', 'topic', topic)) return <b>{id}</b>
  return <a href={hrefOf(['topics', topic, 'messages'], { record: id })}>{id}</a>
}

/** Keeps the last answer until the next arrives, because the oldest job of a busy queue changes all the time. */
function Explanation({ group, topic, id }: JobProps): JSX.Element | null {
  const [partition, offset] = id.split(':').map(Number) as [number, number]
  const { value, error } = useAnswer(
    (client, signal) => client.connection.request(explainJob({ group, topic, partition, offset }), { signal }),
    `${topic} ${id}`,
    refreshMs,
    true,
  ).answer.value
  if (error !== undefined) return <Problem error={error} />
  if (value === undefined) return null
  const isErrorNew = value.error !== undefined && !value.text.includes(value.error)
  return (
    <p class="answer">
      Job <JobLink topic={topic} id={value.id} />: {visibleInLine(value.text)}
      {isErrorNew && `. Its last attempt failed: ${visibleInLine(value.error)}`}
    </p>
  )
}

export function Why({ queue: { group, topics, oldest } }: { queue: QueueDescription }): JSX.Element {
  const { query } = address.value
  const readable = topics.filter((one) => may('read', 'topic', one))
  const id = query.get('job') ?? ''
  const topic = readable.find((one) => one === query.get('topic')) ?? readable[0]
  const typed = useSignal(id)
  useEffect(() => void (typed.value = id), [id])
  const ask = (of: string): void => askWhy({ group, topic: of, id: typed.value.trim() })
  const submit = (event: Event): void => {
    event.preventDefault()
    ask(topic!)
  }
  return (
    <section>
      <h2>Why a job waits</h2>
      {oldest !== null && (
        <p class="answer">
          The oldest job, <JobLink {...oldest} />
          {topics.length > 1 && ` of ${oldest.topic}`}, has waited for <b>{spanText(oldest.waitedMs)}</b>.
        </p>
      )}
      {oldest !== null && readable.includes(oldest.topic) && <Explanation group={group} {...oldest} />}
      {topic === undefined ? (
        <p class="note">To ask about a job, you need permission to read its topic.</p>
      ) : (
        <div id="asked">
          <form class="tools" onSubmit={submit}>
            {readable.length > 1 && (
              <select
                class="from"
                aria-label="The job’s topic"
                value={topic}
                onChange={(event) => ask(event.currentTarget.value)}
              >
                {readable.map((one) => (
                  <option key={one}>{one}</option>
                ))}
              </select>
            )}
            <input
              id="filter"
              class="search"
              placeholder="A job’s id, such as 0:42  /"
              aria-label="A job’s id"
              autocomplete="off"
              spellcheck={false}
              maxLength={40}
              value={typed.value}
              onInput={(event) => (typed.value = event.currentTarget.value)}
            />
            <button type="submit" class="button">
              Ask why
            </button>
          </form>
          <div role="status">
            {idForm.test(id) ? (
              <Explanation key={`${topic} ${id}`} group={group} topic={topic} id={id} />
            ) : (
              id !== '' && (
                <p class="answer bad">“{visibleInLine(id)}” is not a job’s id. Type PARTITION:OFFSET, such as 0:42.</p>
              )
            )}
          </div>
        </div>
      )}
    </section>
  )
}
