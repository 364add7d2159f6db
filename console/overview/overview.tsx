/**
 * The first page: a verdict, followed by traffic, groups, brokers and topics.
 * Runs on: browsers. Touches: the broker.
 */
import { useMemo } from 'preact/hooks'
import type { PipelineSummary } from '#core/wire/protocol/pipeline-documents.js'
import { hourMs, isHidden, isStill, nowMs } from '../frame/clock.js'
import { isInCluster, me, offlineSinceMs, seesGroups, seesTopics } from '../frame/session.js'
import { Answered, Fact, Title } from '../parts/notice.js'
import { type Answer, useAnswer } from '../store/answer.js'
import { listTopics } from '../store/broker.js'
import { brokerFigures, clusterDocument } from '../store/cluster.js'
import { figures, isWholeBroker, newestShown } from '../store/live.js'
import { usePipeline } from '../store/pipeline.js'
import { NoTopics } from '../topics/no-topics.js'
import { exactText, roughSpanText, sizeText, timeText } from '../words.js'
import { Backups } from './backups.js'
import { groupConcernsOf, fetchGroupsSnapshot, groupsPollMs } from './groups-snapshot.js'
import { Inside, Traffic } from './panels.js'
import { Brokers, Busiest, busiestCount, Groups, WhatHappened } from './tables.js'
import { type BrokerState, type Concern, diskFullInMs, type Uncertainty, verdictOf } from './verdict.js'
import { pipelineFindingsOf } from './pipeline-concerns.js'

const topicsMs = 2000
const stateMs = 5000
const noPipeline = { connectors: [], flows: [], refusals: [], missingBrokers: [] }

/** The broker's sentences end with a full stop, but the page adds its own when it joins them. */
const withoutStop = (text: string) => text.replace(/\.$/, '')

function Concerns({ concerns }: { concerns: readonly Concern[] }) {
  if (concerns.length === 0) return null
  return (
    <ol>
      {concerns.map(({ name, href, fact, detail, sinceMs }, index) => (
        <li key={`${name} ${index}`}>
          {href === '' ? <b>{name}</b> : <a href={href}>{name}</a>}
          <span>
            <b>{withoutStop(fact)}</b>. {withoutStop(detail)}.
          </span>
          {sinceMs > 0 ? <time>since {timeText(sinceMs, 'm')}</time> : <span />}
        </li>
      ))}
    </ol>
  )
}

function Facts({ refusals }: Pick<PipelineSummary, 'refusals'>) {
  const samples = figures.between(nowMs.value - hourMs, nowMs.value)
  // The samples may be 20 seconds older than the rows below.
  const refused = Math.max(
    samples.reduce((sum, sample) => sum + Math.max(0, sample.refused), 0),
    refusals.reduce((sum, { count }) => sum + count, 0),
  )
  const fullInMs = diskFullInMs(samples)
  const freeBytes = samples.at(-1)?.diskFreeBytes ?? -1
  const storedBytes = brokerFigures.value?.brokers.reduce((sum, broker) => sum + Math.max(0, broker.storedBytes), 0)
  return (
    <p class="facts">
      <Fact value={exactText(refused)}>{refused === 1 ? 'write' : 'writes'} refused this hour</Fact>
      {storedBytes !== undefined && <Fact value={sizeText(storedBytes)}>stored, with copies</Fact>}
      {fullInMs < Infinity ? (
        <Fact value={roughSpanText(fullInMs)}>until {isInCluster.value ? 'a' : 'the'} disk is full</Fact>
      ) : (
        freeBytes >= 0 && (
          <Fact value={sizeText(freeBytes)}>free on {isInCluster.value ? 'the fullest disk' : 'disk'}</Fact>
        )
      )}
    </p>
  )
}

interface VerdictProps {
  readonly found: readonly Concern[] | Uncertainty
  readonly own: BrokerState | undefined
  readonly pipeline: Answer<PipelineSummary>
}

function VerdictOfHour({ found, own, pipeline }: VerdictProps) {
  const state = own && { ...own, ...(clusterDocument.value && { cluster: clusterDocument.value }) }
  const summary = pipeline.error ? { ...noPipeline, connectorError: pipeline.error.message } : pipeline.value
  const isWaiting =
    newestShown.value === undefined ||
    summary === undefined ||
    (me.value?.seesBroker === true && state === undefined) ||
    // An all-clear needs a look at the queues too.
    (pipeline.value?.hasAllQueues === false && !('why' in found) && found.length === 0)
  const samples = figures.between(nowMs.value - hourMs, nowMs.value)
  const { sentence, tone, call, concerns } = verdictOf(
    samples,
    state,
    isWaiting ? { why: 'waiting' } : found,
    nowMs.value,
    summary && pipelineFindingsOf(summary),
  )
  const offlineMs = offlineSinceMs.value
  return (
    <div class="verdict">
      {offlineMs > 0 ? (
        <h1>Offline. This is how it was at {timeText(offlineMs, 'm')}.</h1>
      ) : (
        <h1>
          <i class={tone}>{sentence}</i> <i class={tone === 'warn' || tone === 'bad' ? '' : 'warn'}>{call}</i>
        </h1>
      )}
      {isWholeBroker.value && <Facts refusals={summary?.refusals ?? []} />}
      <Concerns concerns={concerns} />
    </div>
  )
}

/** An empty cluster may be a standby, or be waiting for a restore. Advice to create a topic would then mislead. */
function hasArchiveNews(state: BrokerState | undefined): boolean {
  return state?.archive !== undefined && (state.archive.region.role !== 'primary' || state.archive.problems.length > 0)
}

export function Overview() {
  const topics = useAnswer(
    async (client, signal) => {
      // Some of them are folded away.
      const query = { query: '', sort: 'written', skip: 0, limit: 4 * busiestCount } as const
      return seesTopics.value ? await listTopics(client, query, signal) : { items: [], all: 0 }
    },
    '',
    topicsMs,
  )
  const groups = useAnswer(
    async (client, signal) => (seesGroups.value ? await fetchGroupsSnapshot(client, signal) : undefined),
    '',
    groupsPollMs,
  )
  const own = useAnswer<BrokerState | undefined>(
    // The client has no type for the fields that only the console reads.
    async (client, signal) =>
      me.value?.seesBroker ? ((await client.admin().clusterStatus({ signal })) as unknown as BrokerState) : undefined,
    '',
    stateMs,
  ).answer.value.value
  const pipeline = usePipeline('summary').answer.value
  const look = groups.answer.value
  // Polling stops while the tab is hidden, and answers freeze while the page is paused.
  const shownSinceMs = useMemo(() => Date.now(), [isHidden.value, isStill.value])
  const sees = isWholeBroker.value ? undefined : seesTopics.value ? 'own topics' : 'nothing'
  const found = seesGroups.value
    ? groupConcernsOf(look, shownSinceMs, nowMs.value)
    : ({ why: 'no right', sees } as const)
  return (
    <Answered of={topics} what="The topics">
      {({ items, all }) =>
        all === 0 && seesTopics.value && !hasArchiveNews(own) ? (
          <>
            <Title text="Nothing is here yet" />
            <NoTopics />
          </>
        ) : (
          <>
            <VerdictOfHour found={found} own={own} pipeline={pipeline} />
            {isWholeBroker.value && <Traffic />}
            <div class="pairs-of-tables">
              {seesGroups.value && (
                <Groups
                  pipeline={pipeline.value}
                  look={look.value}
                  hasFailed={'why' in found && found.why === 'failed'}
                />
              )}
              <Brokers />
              {all > 0 && <Busiest items={items} all={all} flows={pipeline.value?.flows ?? []} />}
              {own?.archive && (
                <Backups
                  archive={own.archive}
                  heading={
                    <>
                      Backups <a href="/backups">points and restores</a>
                    </>
                  }
                />
              )}
              <WhatHappened />
            </div>
            {isWholeBroker.value && <Inside />}
          </>
        )
      }
    </Answered>
  )
}
