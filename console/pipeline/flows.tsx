/**
 * The list of flows, and the page of one.
 * Runs on: browsers. Touches: the broker.
 */
import type { JSX } from 'preact'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { FlowSummary, PipelineSummary } from '#core/wire/protocol/pipeline-documents.js'
import { hrefOf } from '../frame/address.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { flowHref, mapHref, usePipeline } from '../store/pipeline.js'
import { countOf, exactText, none } from '../words.js'
import { lagText, MapCaveat, Reason, TopicLinks } from './node-parts.js'

const missingText = 'A flow appears within ten seconds of its start.'

function State({ of: { problem, state } }: { of: FlowSummary }): JSX.Element {
  return <b class={problem && 'bad'}>{problem || state}</b>
}

export function FlowList({ summary: { flows, missingBrokers } }: { summary: PipelineSummary }): JSX.Element {
  return (
    <>
      <MapCaveat missingBrokers={missingBrokers} />
      {flows.length === 0 ? (
        <Notice title="There are no flows" text={missingText} />
      ) : (
        <Table
          label="Flows"
          columns={[
            ['Flow', 'words'],
            ['State'],
            ['Lag'],
            ['Reads', 'words low'],
            ['Writes', 'words grow low'],
            ['Late', 'num low'],
            ['Dead letters', 'num low'],
          ]}
          rows={flows.map((flow) => [
            <a key="" class="name" href={flowHref(flow.name)}>
              {visibleInLine(flow.name)}
            </a>,
            <State key="" of={flow} />,
            lagText(flow.lagMs),
            <TopicLinks key="" names={flow.inputs} />,
            <TopicLinks key="" names={flow.outputs} />,
            exactText(flow.counts.late),
            exactText(flow.counts.deadLetters),
          ])}
        />
      )}
    </>
  )
}

function Details({ flow }: { flow: FlowSummary }): JSX.Element {
  const { name, problem, reason, inputs, outputs, inner, deadLetters, counts, steps, processes, lagMs } = flow
  return (
    <>
      <Reason text={reason} tone={problem ? 'bad' : 'warn'} />
      <section>
        <dl class="pairs wide-pairs">
          <dt>Reads</dt>
          <dd>
            <TopicLinks names={inputs} />
          </dd>
          <dt>Writes</dt>
          <dd>
            <TopicLinks names={outputs} />
          </dd>
          <dt>Lag</dt>
          <dd>
            {lagText(lagMs)}; <a href={hrefOf(['groups', name])}>its group</a> has the details
          </dd>
          <dt>Processed</dt>
          <dd>
            {countOf(counts.records, 'record')} in all stages, since its process{processes > 1 && 'es'} started
          </dd>
          <dt>Late records</dt>
          <dd class={counts.late > 0 ? 'warn' : ''}>{exactText(counts.late)}</dd>
          <dt>Dead letters</dt>
          <dd class={counts.deadLetters > 0 ? 'warn' : ''}>
            {deadLetters === ''
              ? 'It sets none aside: a record that fails stops it'
              : [`${exactText(counts.deadLetters)} in `, <TopicLinks key="" names={[deadLetters]} />]}
          </dd>
        </dl>
        {inner.length > 0 && (
          <details>
            <summary>{countOf(inner.length, 'inner topic')}</summary>
            <TopicLinks names={inner} />
          </details>
        )}
      </section>
      <section>
        <h2>Steps</h2>
        {steps.length === 0 ? (
          <p class="note">It has too many steps to report them.</p>
        ) : (
          <Table
            label="Steps"
            columns={[['Step'], ['After'], ['Topics', 'words grow']]}
            rows={steps.map(({ kind, after, topics }, index) => [
              `${index + 1}. ${visibleInLine(kind)}`,
              after.map((one) => one + 1).join(', ') || none,
              <TopicLinks key="" names={topics} />,
            ])}
          />
        )}
      </section>
    </>
  )
}

export function Flow({ name }: { name: string }): JSX.Element {
  const asked = usePipeline('flow', name)
  const flow = asked.answer.value.value
  const facts = flow && (
    <>
      <span>flow</span> <State of={flow} /> {flow.processes > 1 && <span>in {flow.processes} processes</span>}
    </>
  )
  return (
    <>
      <Title text={visibleInLine(name)} facts={facts}>
        {flow && (
          <a class="button" href={mapHref(`flow:${name}`)}>
            Show on the map
          </a>
        )}
      </Title>
      <Answered of={asked} what="The flow">
        {(found) =>
          found === null ? <Notice title="There is no such flow" text={missingText} /> : <Details flow={found} />
        }
      </Answered>
    </>
  )
}
