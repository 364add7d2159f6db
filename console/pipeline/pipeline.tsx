/**
 * The page "Pipeline": the map, connectors, flows and refused writes.
 * Runs on: browsers. Touches: the broker.
 */
import type { ComponentType, JSX } from 'preact'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { PipelineSummary } from '#core/wire/protocol/pipeline-documents.js'
import { address, hrefOf } from '../frame/address.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { usePipeline } from '../store/pipeline.js'
import { exactText, roughSpanText } from '../words.js'
import { Connector, ConnectorList } from './connectors.js'
import { Flow, FlowList } from './flows.js'
import { MapTab } from './map.js'
import { MapCaveat, TopicLinks } from './node-parts.js'

interface Tab {
  readonly path: string
  readonly name: string
  readonly show?: ComponentType<{ summary: PipelineSummary }>
  problemsIn?(summary: PipelineSummary): readonly unknown[]
}

const tabs: readonly Tab[] = [
  { path: '', name: 'Map' },
  {
    path: 'connectors',
    name: 'Connectors',
    show: ConnectorList,
    problemsIn: (all) => all.connectors.filter((one) => one.problem),
  },
  { path: 'flows', name: 'Flows', show: FlowList, problemsIn: (all) => all.flows.filter((one) => one.problem) },
  {
    path: 'refusals',
    name: 'Refused writes',
    show: Refusals,
    problemsIn: (all) => all.refusals.filter((one) => one.isFinal),
  },
]

function Refusals({ summary: { refusals, missingBrokers } }: { summary: PipelineSummary }): JSX.Element {
  return (
    <>
      <MapCaveat missingBrokers={missingBrokers} />
      {refusals.length === 0 ? (
        <Notice
          title="No write was refused in the last hour"
          text="A client that may not even see a topic is refused earlier, which the page Audit shows."
        />
      ) : (
        <Table
          label="Refused writes"
          columns={[
            ['Topic', 'words'],
            ['User', 'words'],
            ['Client', 'words low'],
            ['Batches', 'num low'],
            ['Last', 'low'],
            ['Why', 'words grow'],
          ]}
          rows={refusals.map(({ topic, user, client, count, ageMs, error, message, isFinal }) => [
            <TopicLinks key="" names={[topic]} />,
            visibleInLine(user) || 'another user',
            visibleInLine(client),
            exactText(count),
            `${roughSpanText(ageMs)} ago`,
            <span key="">
              <span class={`code ${isFinal ? 'bad' : ''}`}>{error}</span> {visibleInLine(message)}
              {!isFinal && <span class="faint"> Clients try again by themselves.</span>}
            </span>,
          ])}
        />
      )}
    </>
  )
}

function Lists({ path }: { path: string }): JSX.Element {
  const asked = usePipeline('summary')
  const summary = asked.answer.value.value
  const tab = tabs.find((one) => one.path === path) ?? tabs[0]!
  const Show = tab.show
  return (
    <>
      <Title text="Pipeline" />
      <nav class="tabs" aria-label="Parts of the pipeline">
        {tabs.map((one) => {
          const count = (summary && one.problemsIn?.(summary).length) ?? 0
          return (
            <a key={one.path} href={hrefOf(['pipeline', one.path])} aria-current={one === tab ? 'page' : undefined}>
              {one.name} {count > 0 && <b class="bad">({count})</b>}
            </a>
          )
        })}
      </nav>
      {Show === undefined ? (
        <MapTab />
      ) : (
        <Answered of={asked} what="The pipeline">
          {(found) => <Show summary={found} />}
        </Answered>
      )}
    </>
  )
}

export function Pipeline(): JSX.Element {
  const [, path = '', name] = address.value.path
  if (name !== undefined && path === 'connectors') return <Connector name={name} />
  return name !== undefined && path === 'flows' ? <Flow name={name} /> : <Lists path={path} />
}
