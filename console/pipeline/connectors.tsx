/**
 * The list of connectors, and the page of one with the buttons that pause, resume and restart it.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { visibleInLine } from '#core/base/text/safe-text.js'
import {
  configTopicOf,
  connectorPath,
  connectorStateText,
  workerGroupOf,
} from '#core/frontend/pipeline/connector-summary.js'
import type { ConnectorSummary, PipelineSummary } from '#core/wire/protocol/pipeline-documents.js'
import { address, hrefOf } from '../frame/address.js'
import { may } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { checkOnline } from '../parts/leaving.js'
import { Answered, Notice, Problem, Title } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { Table } from '../parts/table.js'
import { callHttp } from '../store/http.js'
import { connectorHref, mapHref, usePipeline } from '../store/pipeline.js'
import { countOf, none, sizeText } from '../words.js'
import { Reason, TopicLinks } from './node-parts.js'

const retainedText = ({ retainedBytes }: ConnectorSummary): string =>
  retainedBytes < 0 ? none : sizeText(retainedBytes)

function State({ of }: { of: ConnectorSummary }): JSX.Element {
  return <b class={of.problem && 'bad'}>{connectorStateText(of)}</b>
}

export function ConnectorList({ summary: { connectors, connectorError } }: { summary: PipelineSummary }): JSX.Element {
  if (connectors.length === 0 && connectorError === '') {
    const text =
      'Connectors bring changes from PostgreSQL, and send records to webhooks. ' +
      'To see them, you need permission to read _connectors and _connector_state.'
    return (
      <Notice title="There are no connectors" text={text}>
        <Command text={commandLine('connect --config connectors.yaml')} />
      </Notice>
    )
  }
  return (
    <>
      {connectorError && <p class="caveat">This list may be incomplete or out of date: {connectorError}.</p>}
      <Table
        label="Connectors"
        columns={[
          ['Connector', 'words'],
          ['Class', 'low'],
          ['State'],
          ['Why', 'words grow anywhere low'],
          ['Slot', 'num'],
          ['Worker', 'low'],
        ]}
        rows={connectors.map((one) => [
          <a key="" class="name" href={connectorHref(one)}>
            {visibleInLine(connectorPath(one))}
          </a>,
          visibleInLine(one.class),
          <State key="" of={one} />,
          visibleInLine(one.reason || one.progress),
          retainedText(one),
          visibleInLine(one.worker) || none,
        ])}
      />
    </>
  )
}

/** A new revision makes the connector's worker start it again, with the target that is stored. */
async function change({ name, group }: ConnectorSummary, target: string | undefined): Promise<void> {
  checkOnline()
  const path = hrefOf(['topics', configTopicOf(group), 'keys', name])
  const read = await callHttp(path, {})
  const stored = await read.json()
  const revision = crypto.getRandomValues(new Uint32Array(4)).join('-')
  const body = { ...stored, target: target ?? stored.target, revision }
  await callHttp(path, { method: 'PUT', body, headers: { 'if-match': read.headers.get('etag')! } })
}

function Details({ connector }: { connector: ConnectorSummary }): JSX.Element {
  const { name, group, problem, reason, progress, tables, gaps, gapCount, inputs, deadLetters, worker } = connector
  const groupOption = group && ` --group ${group}`
  return (
    <>
      <Reason text={reason} tone={problem && 'bad'} />
      <section>
        <dl class="pairs wide-pairs">
          <dt>Worker</dt>
          <dd>{visibleInLine(worker) || 'None'}</dd>
          {progress && [<dt key="t">Progress</dt>, <dd key="d">{visibleInLine(progress)}</dd>]}
          {inputs.length === 0 ? (
            <>
              <dt>Slot</dt>
              <dd>
                {connector.retainedBytes < 0
                  ? 'Its size is not known'
                  : `PostgreSQL keeps ${retainedText(connector)} of its log for this connector`}
              </dd>
            </>
          ) : (
            <>
              <dt>Reads</dt>
              <dd>
                <TopicLinks names={inputs} />, as{' '}
                <a href={hrefOf(['groups', `${workerGroupOf(group)}.${name}`])}>this group</a>
              </dd>
              <dt>Dead letters</dt>
              <dd>
                <TopicLinks names={[deadLetters]} />
              </dd>
            </>
          )}
        </dl>
      </section>
      {tables.length > 0 && (
        <section>
          <h2>Tables</h2>
          <Table
            label="Tables"
            columns={[
              ['Table', 'words'],
              ['Topic', 'words grow'],
            ]}
            rows={tables.map(({ table, topic }) => [visibleInLine(table), <TopicLinks key="" names={[topic]} />])}
          />
        </section>
      )}
      {gaps.length > 0 && (
        <section class="gaps">
          <h2>
            {gaps.length < gapCount && `${gaps.length} of `}
            {countOf(gapCount, 'gap')}
          </h2>
          {gaps.map(({ table, reason: why, fix = '', repair }, index) => (
            <div key={index}>
              <p class="reason">{visibleInLine(`${why}. ${fix}`)}</p>
              {repair && (
                <Command
                  text={commandLine(
                    ['connect', ...[repair, name, table ?? []].flat().map(quoted)].join(' ') + groupOption,
                  )}
                />
              )}
            </div>
          ))}
        </section>
      )}
    </>
  )
}

export function Connector({ name }: { name: string }): JSX.Element {
  const group = address.value.query.get('group') ?? ''
  const asked = usePipeline('connector', connectorPath({ name, group }))
  const error = useSignal<unknown>(undefined)
  const connector = asked.answer.value.value
  const button = (label: string, target?: string): JSX.Element => {
    const click = async (): Promise<string | undefined> => {
      error.value = await change(connector!, target).catch((thrown: unknown) => thrown)
      asked.again()
      return error.value === undefined ? 'Requested' : undefined
    }
    return <Button onClick={click}>{label} connector</Button>
  }
  const facts = connector && (
    <>
      <span>{visibleInLine(connector.class)} connector</span> <State of={connector} />
    </>
  )
  return (
    <>
      <Title text={visibleInLine(name)} facts={facts}>
        {connector && (
          <a class="button" href={mapHref(`connector:${connectorPath(connector)}`)}>
            Show on the map
          </a>
        )}
        {connector && may('write', 'topic', configTopicOf(group)) && (
          <>
            {connector.target === 'RUNNING' ? button('Pause', 'PAUSED') : button('Resume', 'RUNNING')}
            {connector.target === 'RUNNING' && button('Restart')}
          </>
        )}
        <Problem error={error.value} />
      </Title>
      <Answered of={asked} what="The connector">
        {(found) =>
          found === null ? (
            <Notice title="There is no such connector" text="It was deleted, or you may not see it." />
          ) : (
            <Details connector={found} />
          )
        }
      </Answered>
    </>
  )
}
