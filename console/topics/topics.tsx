/**
 * All topics: sorted, searched and sent in pages by the broker, so that 100,000 open as fast as ten.
 * Runs on: browsers. Touches: the broker.
 */
import { upTo } from '#core/client/record-total.js'
import type { ComponentChildren } from 'preact'
import type { ListTopicsResponse, TopicCopies, TopicSummary } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/exports.js'
import { type Answer, useAnswer } from '../store/answer.js'
import { listTopics, type TopicQuery, type TopicSort, topicSorts } from '../store/broker.js'
import { timeHere } from '../store/live.js'
import { useServerList } from '../store/server-list.js'
import { address, hrefOf, keep } from '../frame/address.js'
import { nowMs } from '../frame/clock.js'
import { isInCluster, may, seesQueues } from '../frame/session.js'
import { Button } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Notice, Title } from '../parts/notice.js'
import { Spark } from '../parts/plot.js'
import { ServerTable } from '../parts/server-table.js'
import { countOf, countText, exactText, none, rateText, sizeText, spanText } from '../words.js'
import { Copies, copiesOf } from './copies.js'
import { countGroups, type GroupCounts, groupCountText } from './group-counts.js'
import { NewTopic } from './new-topic.js'
import { NoTopics } from './no-topics.js'
import { writtenShown } from './rates.js'

/** Each column's sort key (undefined if it isn't sortable), heading and style. */
const columns: readonly (readonly [sort: TopicSort | undefined, head: string, look?: string])[] = [
  ['name', 'Topic'],
  ['written', 'Written', 'num'],
  [undefined, 'Trend', 'chart'],
  ['read', 'Read', 'num low'],
  ['size', 'Size', 'num'],
  ['records', 'Records', 'num low'],
  ['partitions', 'Partitions', 'num low'],
  ['expires', 'Oldest goes in', 'num low'],
  [undefined, 'Groups', 'num low'],
  [undefined, 'Copies in sync', 'low copies'],
]
const ascending: readonly (TopicSort | undefined)[] = ['name', 'expires']
const groupsRefreshMs = 30_000

interface TopicRow extends TopicSummary {
  /** Undefined on a standalone broker. */
  readonly copies: TopicCopies | undefined
}

interface TopicRows extends ListTopicsResponse {
  readonly items: readonly TopicRow[]
}

async function rowsOf(client: Client, query: TopicQuery, signal: AbortSignal): Promise<TopicRows> {
  const page = await listTopics(client, query, signal)
  const names = page.items.map(({ name }) => name)
  const copies = new Map((await copiesOf(client, names, signal)).map((one) => [one.name, one]))
  return { ...page, items: page.items.map((topic) => ({ ...topic, copies: copies.get(topic.name) })) }
}

function keptText(retentionMs: number): string {
  return retentionMs < 0 ? 'kept until deleted' : `kept ${spanText(retentionMs)}`
}

function groupsCell({ value, error }: Answer<GroupCounts>, topic: string): ComponentChildren {
  if (error !== undefined) return <span title={error.message}>?</span>
  if (value === undefined) return ''
  const text = groupCountText(value, topic)
  return value.isWhole ? text : <span title="There are too many groups to count them all">{text}</span>
}

function cellsOf(topic: TopicRow, groups: Answer<GroupCounts>): ComponentChildren[] {
  const { name, writtenPoints, readPerS, sizeBytes, records, partitions, retentionMs, expiresMs } = topic
  const copies = topic.copies && <Copies of={topic.copies} />
  // The figures of partitions without a leader are missing from the sums.
  const isUnknown = topic.copies?.leaderless === partitions
  const isPartial = (topic.copies?.leaderless ?? 0) > 0
  const known = (text: string) => (isUnknown ? none : isPartial ? `${text}+` : text)
  const isQuiet = topic.writtenPerS <= 0 && writtenPoints.every((point) => point <= 0)
  return [
    <>
      <a class="name" href={hrefOf(['topics', name])}>
        {name}
      </a>
      <small>
        {!isPartial && `${sizeText(sizeBytes)}, `}
        {copies ?? keptText(retentionMs)}
      </small>
    </>,
    rateText(writtenShown(topic)),
    isQuiet ? <span class="faint">{isPartial ? none : 'quiet'}</span> : <Spark points={writtenPoints} />,
    rateText(readPerS),
    known(sizeText(sizeBytes)),
    known(upTo(records, topic.isExact) + countText(records)),
    exactText(partitions),
    retentionMs < 0 ? 'never' : expiresMs < 0 ? none : spanText(Math.max(0, timeHere(expiresMs) - nowMs.value)),
    groupsCell(groups, name),
    copies,
  ]
}

function Head({ sort }: { sort: TopicSort }) {
  return (
    <>
      {columns.map(([key, text, look]) => (
        <span
          key={text}
          role="columnheader"
          class={look}
          aria-sort={key !== sort ? undefined : ascending.includes(key) ? 'ascending' : 'descending'}
        >
          {key === undefined ? (
            text
          ) : (
            <button type="button" class="plain" onClick={() => keep('sort', key)}>
              {text}
            </button>
          )}
        </span>
      ))}
    </>
  )
}

export function Topics() {
  const { query } = address.value
  const text = query.get('q') ?? ''
  const sort = topicSorts.find((one) => one === query.get('sort')) ?? 'written'
  const listKey = `${sort} ${text}`
  const list = useServerList<TopicRow, TopicRows>(
    (client, skip, limit, signal) => rowsOf(client, { query: text.trim(), sort, skip, limit }, signal),
    listKey,
  )
  const groups = useAnswer(
    (client, signal) => countGroups(client, signal, { withQueues: seesQueues.peek() }),
    '',
    groupsRefreshMs,
  ).answer.value
  const found = list.newest.value
  const isPart = found !== undefined && found.total < found.all
  const count = isPart ? `${exactText(found.total)} of ${exactText(found.all)}` : countOf(found?.all ?? 0, 'topic')
  return (
    <>
      <Title text="Topics" facts={found === undefined ? '' : count}>
        <input
          type="search"
          id="filter"
          class="search"
          placeholder="Part of a name  /"
          aria-label="Find topics by a part of their name"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onInput={(event) => keep('q', event.currentTarget.value)}
        />
        {may('create', 'topic') && (
          <Button look="main" onClick={() => showDialog(<NewTopic />)}>
            New topic
          </Button>
        )}
      </Title>
      <ServerTable
        list={list}
        label="Topics"
        look={`topics ${isInCluster.value ? 'copied' : ''}`}
        head={<Head sort={sort} />}
        looks={columns.map(([, , look]) => look)}
        cells={(topic) => cellsOf(topic, groups)}
        keyOf={({ name }) => name}
        listKey={listKey}
        empty={
          text.trim() === '' ? (
            <NoTopics />
          ) : (
            <Notice title={`No topic has “${text}” in its name`} text="Names are searched as you type, in either case.">
              <Button onClick={() => keep('q', '')}>Show all</Button>
            </Notice>
          )
        }
      />
    </>
  )
}
