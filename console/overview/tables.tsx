/**
 * The tables of the Overview: groups, brokers, the busiest topics, and what happened.
 * Runs on: browsers. Touches: nothing.
 */
import type { ComponentChildren } from 'preact'
import type { BrokerFigures, TopicSummary } from '#core/wire/protocol/codecs.generated.js'
import type { FlowSummary, PipelineSummary } from '#core/wire/protocol/pipeline-documents.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { BrokerState } from '../cluster/brokers.js'
import { hrefOf } from '../frame/address.js'
import { spanName } from '../frame/clock.js'
import { behindText } from '../groups/lag.js'
import { LagOrRole, roleOf } from '../groups/group-role.js'
import { Spark } from '../parts/plot.js'
import { type Column, Table } from '../parts/table.js'
import { brokerFigures, clusterDocument, consoleOf } from '../store/cluster.js'
import { events } from '../store/live.js'
import { flowHref } from '../store/pipeline.js'
import { writtenShown } from '../topics/rates.js'
import { countOf, exactText, latencyText, none, rateText, sizeText, timeText } from '../words.js'
import type { GroupsSnapshot } from './groups-snapshot.js'
import { type EventRow, eventRowsOf } from './event-rows.js'

const maxGroups = 6
const maxBrokers = 9
const maxEvents = 10
export const busiestCount = 10

interface GroupsProps {
  readonly look: GroupsSnapshot | undefined
  readonly hasFailed: boolean
  readonly pipeline: PipelineSummary | undefined
}

export function Groups({ look, hasFailed, pipeline }: GroupsProps) {
  const { rows = [], hasMore = false } = look ?? {}
  const nothing = hasFailed ? 'They can’t be listed.' : look === undefined ? 'Looking …' : 'No groups yet.'
  return (
    <section>
      <h2>Groups {rows.length > 0 && <a href="/groups">all {hasMore ? '' : exactText(rows.length)}</a>}</h2>
      {rows.length === 0 ? (
        <p class="note">{nothing}</p>
      ) : (
        <Table
          label="Groups"
          columns={[['Group'], ['How far behind', 'words grow'], ['Records', 'num'], ['Members', 'num low']]}
          rows={rows.slice(0, maxGroups).map(({ group, track, memberCount, stopped, unreachable }) => [
            <a key="" class="name" href={hrefOf(['groups', aliasOf(group)])}>
              {aliasOf(group)}
            </a>,
            <span key="">
              {stopped.length > 0 && <span class="lag bad">{countOf(stopped.length, 'partition')} stopped, </span>}
              <LagOrRole
                role={roleOf(group, pipeline)}
                track={track}
                memberCount={memberCount}
                unreachable={unreachable}
              />
            </span>,
            track.last === undefined || unreachable > 0 ? none : behindText(track.last),
            memberCount === 0 ? 'none' : exactText(memberCount),
          ])}
        />
      )}
    </section>
  )
}

const brokerColumns: readonly Column[] = [
  ['Broker'],
  ['State', 'words grow'],
  ['Written', 'num'],
  ['Read', 'num'],
  ['Produce, P99', 'num low'],
  ['Stored', 'num low'],
]

export function Brokers() {
  const [cluster, brokers] = [clusterDocument.value, brokerFigures.value?.brokers]
  if (cluster === undefined || brokers === undefined) return null
  const stateOf = ({ brokerId, missing }: BrokerFigures): ComponentChildren => {
    const status = cluster.brokers.find((one) => one.brokerId === brokerId)
    if (status === undefined) return none
    if (missing === '' || status.state === 'down') return <BrokerState broker={status} cluster={cluster} />
    return <span class="warn">no figures: {missing}</span>
  }
  // Rows keep their order unless some have to be left out.
  const troubleFirst = [...brokers].sort((a, b) => b.missing.length - a.missing.length).slice(0, maxBrokers)
  return (
    <section>
      <h2>
        Brokers <a href="/cluster">all {exactText(brokers.length)}</a>
      </h2>
      <Table
        label="Brokers"
        columns={brokerColumns}
        rows={(brokers.length > maxBrokers ? troubleFirst : brokers).map((broker) => [
          <a key="" class="name" href={consoleOf(broker)}>
            Broker {broker.brokerId}
          </a>,
          stateOf(broker),
          rateText(broker.now.writtenPerS),
          rateText(broker.now.readPerS),
          latencyText(broker.now.produceP99Ms),
          broker.storedBytes < 0 ? none : sizeText(broker.storedBytes),
        ])}
      />
    </section>
  )
}

export function Busiest({
  items,
  all,
  flows,
}: {
  items: readonly TopicSummary[]
  all: number
  flows: readonly FlowSummary[]
}) {
  const owners = flows.filter(({ inner }) => items.some(({ name }) => inner.includes(name)))
  const shown = items.filter(({ name }) => !owners.some(({ inner }) => inner.includes(name))).slice(0, busiestCount)
  return (
    <section>
      <h2>
        Busiest topics <a href="/topics">all {exactText(all)}</a>
      </h2>
      <Table
        label="Busiest topics"
        columns={[['Topic'], [spanName.value, 'chart grow'], ['Written', 'num'], ['Read', 'num low']]}
        rows={shown.map((topic) => [
          <a key="" class="name" href={hrefOf(['topics', topic.name])}>
            {topic.name}
          </a>,
          <Spark key="" points={topic.writtenPoints} />,
          rateText(writtenShown(topic)),
          rateText(topic.readPerS),
        ])}
      />
      {owners.length > 0 && (
        <p class="note">
          Without the inner topics of{' '}
          {owners.map(({ name }, index) => [
            index > 0 && ', ',
            <a key={name} href={flowHref(name)}>
              {name}
            </a>,
          ])}
          .
        </p>
      )}
    </section>
  )
}

export function WhatHappened() {
  const list = eventRowsOf(events.value, maxEvents)
  const linked = ({ topic, text, earlier }: EventRow): ComponentChildren => (
    <>
      {topic === '' ? text : <a href={hrefOf(['topics', topic])}>{text}</a>}
      {earlier > 0 && <span class="faint">, and {exactText(earlier)} more like it</span>}
    </>
  )
  return (
    <section>
      <h2>What happened</h2>
      {list.length === 0 ? (
        <p class="note">Nothing worth a line in the last hour.</p>
      ) : (
        <Table
          label="What happened"
          look="happened"
          columns={[['When'], ['What', 'words grow']]}
          rows={list.map((event) => [
            <time key="" class={event.kind === 'warn' || event.kind === 'bad' ? event.kind : 'faint'}>
              {timeText(event.timeMs)}
            </time>,
            linked(event),
          ])}
        />
      )}
    </section>
  )
}
