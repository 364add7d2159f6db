/**
 * The page for one queue: its jobs, why they wait, its dead letters, partitions, members and settings.
 * Runs on: browsers. Touches: the broker.
 */
import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import { aliasOf } from '#core/base/text/name-alias.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { JobCounts, QueueDescription } from '#core/wire/protocol/queue-documents.js'
import { describeQueue } from '#src/client/queues/queue-calls.js'
import { nowMs } from '../frame/clock.js'
import { may } from '../frame/session.js'
import { DeadLetterPanel } from '../groups/dead-letters.js'
import { TopicLinks } from '../groups/group.js'
import { Button } from '../parts/button.js'
import { Answered, Fact, Notice, Title } from '../parts/notice.js'
import { type Column, Table } from '../parts/table.js'
import { Reason } from '../pipeline/node-parts.js'
import { useAnswer } from '../store/answer.js'
import { mapHref } from '../store/pipeline.js'
import { capital, countText, exactText, none } from '../words.js'
import { JobCount, QueueState, states } from './queue-words.js'
import { askWhy, JobLink, Why } from './why.js'

const refreshMs = 2000
/** Finding the causes of dead letters reads them all, so it is repeated at most this often. */
const recountMs = 10_000
const maxRows = 100
const totals = [
  ['done', 'Done', ''],
  ['dead', 'Dead letters', ''],
  ['dropped', 'Dropped', 'warn'],
  ['expired', 'Expired', 'warn'],
] as const

type Props = { readonly queue: QueueDescription }

const unfinishedIn = (counts: JobCounts): number => states.reduce((sum, state) => sum + counts[state], 0)

function Counts({ queue }: Props): JSX.Element {
  const { pendingLetters } = queue
  return (
    <section class="job-counts">
      <div>
        <h2>Unfinished jobs</h2>
        <dl class="counts">
          {states.map((state) => (
            <div key={state}>
              <dt>{capital(state)}</dt>
              <dd>
                <JobCount of={queue} state={state} queue={queue} />
              </dd>
            </div>
          ))}
        </dl>
      </div>
      <div>
        <h2>Since it was created</h2>
        <dl class="counts">
          {totals.map(([total, words, tone]) => (
            <div key={total}>
              <dt>{words}</dt>
              {total === 'dead' && pendingLetters !== undefined && queue.dead > 0 ? (
                <dd class={pendingLetters > 0 ? 'warn' : ''}>
                  {countText(pendingLetters)} <i class="total">left of {countText(queue.dead)}</i>
                </dd>
              ) : (
                <dd class={queue[total] > 0 ? tone : ''}>{countText(queue[total])}</dd>
              )}
            </div>
          ))}
        </dl>
      </div>
    </section>
  )
}

function DeadLetters({ queue }: Props): JSX.Element | null {
  const { group, deadLetterTopic, dead, pendingLetters } = queue
  const version = useMemo(
    () => `${dead} ${pendingLetters}`,
    [Math.floor(nowMs.value / recountMs), pendingLetters === 0],
  )
  if (deadLetterTopic === '' || dead === 0) return null
  if (!may('read', 'topic', deadLetterTopic))
    return <p class="note">To see its dead letters, you need permission to read {deadLetterTopic}.</p>
  return <DeadLetterPanel group={group} topics={[deadLetterTopic]} queue={{ version, pendingLetters }} />
}

function Jobs({ queue }: Props): JSX.Element | null {
  const { group, jobs, topics } = queue
  if (jobs.length === 0) return null
  return (
    <section>
      <h2>Open jobs</h2>
      <Table
        label="Open jobs"
        columns={[['Job'], ['State'], ['Attempts', 'num'], ['Reason'], ['Topic', 'words grow low']]}
        rows={jobs.map(({ topic, id, state, attempts }) => [
          <JobLink key="" topic={topic} id={id} />,
          state,
          attempts,
          may('read', 'topic', topic) ? (
            <Button
              key=""
              look="small"
              aria-label={`Why ${id}${topics.length > 1 ? ` of ${topic}` : ''}`}
              onClick={() => askWhy({ group, topic, id })}
            >
              Why
            </Button>
          ) : (
            none
          ),
          topic,
        ])}
      />
      {jobs.length < unfinishedIn(queue) && (
        <p class="note">These are the first of each partition. A delayed job appears here once it is due.</p>
      )}
    </section>
  )
}

function Partitions({ queue }: Props): JSX.Element | null {
  const { partitions } = queue
  if (partitions.length === 0) return null
  const fullest = new Set([...partitions].sort((a, b) => unfinishedIn(b) - unfinishedIn(a)).slice(0, maxRows))
  return (
    <section>
      <h2>Partitions</h2>
      <Table
        label="Partitions"
        columns={[
          ['Partition', 'words grow'],
          ['First unfinished', 'num low'],
          ['End', 'num low'],
          ...states.map(
            (state): Column => [capital(state), state === 'waiting' || state === 'running' ? 'num' : 'num low'],
          ),
        ]}
        rows={partitions
          .filter((one) => fullest.has(one))
          .map((one) => [
            `${one.topic}-${one.partition}`,
            one.startOffset < 0 || one.startOffset >= one.endOffset ? none : exactText(one.startOffset),
            one.endOffset < 0 ? none : exactText(one.endOffset),
            ...states.map((state) => <JobCount key="" of={one} state={state} queue={queue} />),
          ])}
      />
      {partitions.length > maxRows && (
        <p class="note">
          These are the {maxRows} of {exactText(partitions.length)} partitions with the most jobs.
        </p>
      )}
    </section>
  )
}

function Members({ queue: { members } }: Props): JSX.Element | null {
  if (members.length === 0) return null
  return (
    <section>
      <h2>Kafka’s members</h2>
      <Table
        label="Kafka’s members"
        columns={[
          ['Client', 'words'],
          ['Member', 'words low'],
          ['Host', 'low'],
          ['Topics', 'words'],
        ]}
        rows={members
          .slice(0, maxRows)
          .map(({ clientId, memberId, address, topics }) => [
            visibleInLine(clientId) || none,
            visibleInLine(memberId),
            address,
            <TopicLinks key="" topics={topics.map(visibleInLine)} />,
          ])}
      />
      {members.length > maxRows && (
        <p class="note">
          These are {maxRows} of {exactText(members.length)} members.
        </p>
      )}
    </section>
  )
}

function Settings({ queue: { settings } }: Props): JSX.Element {
  const rows = Object.entries(settings).map(([name, value]) => [name, value || none])
  return (
    <section>
      <h2>Settings</h2>
      {rows.length === 0 ? (
        <p class="note">To see them, you need permission to read this queue’s group, or to describe its settings.</p>
      ) : (
        <Table
          label="Settings"
          look="queue-list"
          columns={[
            ['Setting', 'words'],
            ['Value', 'words grow'],
          ]}
          rows={rows}
        />
      )}
    </section>
  )
}

function Facts({ queue: { topics, deadLetterTopic, workers } }: Props): JSX.Element {
  return (
    <>
      {topics.length > 0 && (
        <span>
          takes jobs from <TopicLinks topics={topics} />
        </span>
      )}
      {deadLetterTopic !== '' && (
        <span>
          dead letters in <TopicLinks topics={[deadLetterTopic]} />
        </span>
      )}
      <Fact value={exactText(workers)}>{workers === 1 ? 'worker' : 'workers'}</Fact>
    </>
  )
}

export function Queue({ name }: { name: string }): JSX.Element {
  const asked = useAnswer(
    (client, signal) => client.connection.request(describeQueue({ group: name }), { signal }),
    name,
    refreshMs,
  )
  const { value, error } = asked.answer.value
  const title = visibleInLine(aliasOf(name))
  if (error?.name === 'GROUP_ID_NOT_FOUND' || error?.name === 'INVALID_GROUP_ID') {
    return (
      <>
        <Title text={title} />
        <Notice title="There is no queue of this name" text="It may have been deleted, or be a consumer group.">
          <a class="button main" href="/queues">
            All queues
          </a>
        </Notice>
      </>
    )
  }
  return (
    <>
      <Title text={title} facts={value && <Facts queue={value} />}>
        {value !== undefined && value.topics.length > 0 && (
          <a class="button" href={mapHref(`queue:${aliasOf(name)}`)}>
            Show on the map
          </a>
        )}
      </Title>
      <Answered of={asked} what="The queue">
        {(queue) => (
          <>
            <p class="sentence">
              <QueueState queue={queue} />
            </p>
            <Reason text={queue.problem} tone="bad" />
            {queue.warnings.map((text) => (
              <Reason key={text} text={text} tone="warn" />
            ))}
            <Counts queue={queue} />
            {queue.topics.length > 0 && <Why queue={queue} />}
            <DeadLetters queue={queue} />
            <Jobs queue={queue} />
            <Partitions queue={queue} />
            <Members queue={queue} />
            <Settings queue={queue} />
          </>
        )}
      </Answered>
    </>
  )
}
