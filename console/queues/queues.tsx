/**
 * Lists the queues, each with its jobs by state, its workers and its oldest job.
 * Runs on: browsers. Touches: the broker.
 */
import { upTo } from '#core/client/record-total.js'
import type { ComponentChildren, JSX } from 'preact'
import { aliasOf, resolveAlias } from '#core/base/text/name-alias.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'
import { listQueues as listAllQueues } from '#src/client/queues/queue-calls.js'
import { address, hrefOf, replace } from '../frame/address.js'
import { me } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { type Column, Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { listQueues } from '../store/broker.js'
import { capital, countOf, countText, exactText, none, spanText } from '../words.js'
import { Queue } from './queue.js'
import { JobCount, QueueState, states } from './queue-words.js'

const refreshMs = 2000
const queuesPerPage = 100

const columns: readonly Column[] = [
  ['Queue', 'words'],
  ['State', 'words grow'],
  ...states.map((state): Column => [capital(state), 'num low']),
  ['Workers', 'num low'],
  ['Oldest job', 'num'],
]

function rowOf(queue: QueueSummary): ComponentChildren[] {
  const { group, workers, oldest, isEstimate } = queue
  const counts = states.filter((state) => queue[state] > 0).map((state) => `${countText(queue[state])} ${state}`)
  return [
    <a key="" class="name" href={hrefOf(['queues', aliasOf(group)])}>
      {visibleInLine(aliasOf(group))}
    </a>,
    <span key="">
      <QueueState queue={queue} />
      {counts.length > 0 && (
        <small>
          {isEstimate ? 'about ' : upTo(queue.waiting, queue.isExact)}
          {counts.join(', ')}
        </small>
      )}
    </span>,
    ...states.map((state) => <JobCount key="" of={queue} state={state} queue={queue} />),
    workers === 0 ? 'none' : exactText(workers),
    oldest === null ? none : spanText(oldest.waitedMs),
  ]
}

function NoQueues(): JSX.Element {
  return (
    <Notice
      title={me.value?.isAdmin ? 'No queues yet' : 'No queues that you may see'}
      text={
        'A queue hands single jobs to any number of workers, with delays, retries and dead letters. It appears here ' +
        'when a program first uses client.queue(), or one of Kafka’s share consumers starts.'
      }
    >
      {me.value?.isAdmin && <Command text={`echo hello | ${commandLine('queue add emails')}`} />}
    </Notice>
  )
}

function AllQueues(): JSX.Element {
  const [text, after] = [address.value.query.get('q') ?? '', address.value.query.get('after') ?? '']
  const query = { prefix: text.trim(), after, limit: queuesPerPage }
  const asked = useAnswer((client, signal) => listQueues(client, query, signal), `${text} ${after}`, refreshMs, true)
  const count = asked.answer.value.value?.queues.length ?? 0
  const search = (q: string): void => replace(hrefOf(['queues'], { q }))
  return (
    <>
      <Title text="Queues" facts={count > 0 && `${countOf(count, 'queue')}, by name`}>
        <input
          type="search"
          id="filter"
          class="search"
          placeholder="How its name begins  /"
          aria-label="Find queues by how their name begins"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onInput={(event) => search(event.currentTarget.value)}
        />
      </Title>
      <Answered of={asked} what="The queues">
        {({ queues, next }) =>
          queues.length > 0 ? (
            <>
              <Table label="Queues" look="queue-list" columns={columns} rows={queues.map(rowOf)} />
              {next !== '' && (
                <p class="note">
                  <a href={hrefOf(['queues'], { q: text, after: next })}>The next queues</a>
                </p>
              )}
            </>
          ) : query.prefix + after === '' ? (
            <NoQueues />
          ) : (
            <Notice title={after === '' ? `No queue’s name begins with “${text}”` : 'There are no more queues'}>
              <Button onClick={() => search('')}>Show all</Button>
            </Notice>
          )
        }
      </Answered>
    </>
  )
}

function QueueOfAlias({ alias }: { alias: string }): JSX.Element {
  const asked = useAnswer(
    (client, signal) =>
      resolveAlias(alias, async (prefix) =>
        (await listAllQueues(client.connection, { prefix, signal })).map(({ group }) => group),
      ),
    alias,
  )
  return (
    <Answered of={asked} what="The queue">
      {(name) => <Queue name={name} />}
    </Answered>
  )
}

export function Queues(): JSX.Element {
  const alias = address.value.path[1]
  return alias === undefined ? <AllQueues /> : <QueueOfAlias alias={alias} />
}
