/**
 * The page for one topic, or several in one list: its name, its figures, and a tab for each view.
 * Runs on: browsers. Touches: the broker.
 */
import { upTo } from '#core/client/record-total.js'
import type { ComponentType } from 'preact'
import type { TopicCopies, TopicSummary } from '#core/wire/protocol/codecs.generated.js'
import { address, hrefOf } from '../frame/address.js'
import { later } from '../frame/later.js'
import { may, me } from '../frame/session.js'
import { Blank, Fact, Notice, Title } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { Copies, copiesOf, worstOf } from '../topics/copies.js'
import { writtenShown } from '../topics/rates.js'
import { countText, rateText, sizeText, spanText } from '../words.js'
import { TopicConfiguration } from './configuration.js'
import { Messages } from './messages.js'
import { Partitions } from './partitions.js'
import { summariesOf } from './summaries.js'
import { subjectsOf } from '../schemas/registry.js'
import { decodedTopics } from './read-spans.js'

const refreshMs = 1000

interface TopicPageProps {
  readonly topic: string
}

interface Tab {
  readonly path: string
  readonly name: string
  /** Undefined for the Messages tab, which can show several topics. */
  readonly show?: ComponentType<TopicPageProps>
  isOpen?(topic: string): boolean
}

const tabs: readonly Tab[] = [
  { path: 'messages', name: 'Messages' },
  { path: 'about', name: 'About', show: later((all) => all.About) },
  { path: 'keys', name: 'Keys', show: later((all) => all.Keys) },
  { path: 'chart', name: 'Chart', show: later((all) => all.Chart) },
  { path: 'partitions', name: 'Partitions', show: Partitions },
  { path: 'configuration', name: 'Configuration', show: TopicConfiguration },
  {
    path: 'produce',
    name: 'Produce',
    show: later((all) => all.Produce),
    isOpen: (topic) => may('write', 'topic', topic),
  },
]

function Facts({ summaries, copies }: { summaries: readonly TopicSummary[]; copies: readonly TopicCopies[] }) {
  if (summaries.length === 0) return null
  const worst = worstOf(copies)
  // The figures of partitions without a leader are unknown.
  const isUnknown = summaries.every(({ name, partitions }) =>
    copies.some((one) => one.name === name && one.leaderless === partitions),
  )
  if (isUnknown) return <Copies of={worst!} />
  const sum = (of: (summary: TopicSummary) => number) =>
    summaries.reduce((total, one) => total + Math.max(0, of(one)), 0)
  const more = worst !== undefined && worst.leaderless > 0 ? '+' : ''
  const recordCount = sum((one) => one.records)
  const isExact = more !== '' || summaries.every((one) => one.isExact)
  const [{ retentionMs }] = summaries as [TopicSummary]
  const isSameTime = summaries.every((one) => one.retentionMs === retentionMs)
  return (
    <>
      <span>
        <b class="written">{rateText(sum(writtenShown))}</b> written
      </span>
      <span class="low">
        <b class="read">{rateText(sum((one) => one.readPerS))}</b> read
      </span>
      <Fact value={upTo(recordCount, isExact) + countText(recordCount) + more}>
        {recordCount === 1 ? 'record' : 'records'}
      </Fact>
      <b class="low">{sizeText(sum((one) => one.sizeBytes)) + more}</b>
      {isSameTime && <b class="low">{retentionMs < 0 ? 'kept until deleted' : `kept ${spanText(retentionMs)}`}</b>}
      {worst !== undefined && <Copies of={worst} />}
    </>
  )
}

/** Returns false while it is unknown which of the topics have a schema. */
function useDecoding(topics: readonly string[], isWanted: boolean): boolean {
  const hasRegistry = me.value?.features.includes('schemas') === true
  const { value } = useAnswer(
    (_client, signal) =>
      Promise.all(topics.map(async (topic) => hasRegistry && (await subjectsOf(topic, signal)).length > 0)),
    `${hasRegistry} ${topics.join()}`,
  ).answer.value
  decodedTopics.clear()
  for (const [index, topic] of topics.entries()) if (isWanted && value?.[index]) decodedTopics.add(topic)
  return !hasRegistry || !isWanted || value !== undefined
}

export function Topic() {
  const [, names = '', path = 'messages'] = address.value.path
  const topics = [...new Set(names.split('+'))].filter((name) => name !== '')
  const asked = useAnswer(
    (client, signal) => Promise.all([summariesOf(client, topics, signal), copiesOf(client, topics, signal)]),
    names,
    refreshMs,
  )
  const [summaries = [], copies = []] = asked.answer.value.value ?? []
  const isSeveral = topics.length > 1
  const open = tabs.filter(({ show, isOpen }) => (show === undefined || !isSeveral) && (isOpen?.(topics[0]!) ?? true))
  const tab = open.find((one) => one.path === path)
  const { query } = address.value
  const kept = Object.fromEntries(query)
  const isKnown = useDecoding(topics, ['messages', 'chart', 'keys', 'produce'].includes(path) && !query.has('stored'))
  return (
    <>
      <Title text={topics.join(' + ')} facts={<Facts summaries={summaries} copies={copies} />} />
      <nav class="tabs" aria-label="Parts of the topic">
        {open.map((one) => (
          <a
            key={one.path}
            href={hrefOf(['topics', names, one.path], one === tab ? kept : {})}
            aria-current={one === tab ? 'page' : undefined}
          >
            {one.name}
          </a>
        ))}
      </nav>
      {tab === undefined ? (
        <Notice title="There is no such page" text="The link may be mistyped, or for somebody with more rights.">
          {me.value !== undefined && (
            <a class="button main" href={hrefOf(['topics', names])}>
              Messages
            </a>
          )}
        </Notice>
      ) : !isKnown ? (
        <Blank />
      ) : tab.show === undefined ? (
        <Messages
          key={decodedTopics.size}
          topics={topics}
          leaderless={copies.reduce((sum, one) => sum + one.leaderless, 0)}
        />
      ) : (
        <tab.show topic={topics[0]!} />
      )}
    </>
  )
}
