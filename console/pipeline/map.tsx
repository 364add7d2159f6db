/**
 * The tab "Map": what leads to a topic and what follows from it, as a drawing and as a table.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { PipelineMap, PipelineNode } from '#core/wire/protocol/pipeline-documents.js'
import { address, go, keep } from '../frame/address.js'
import { Answered, Notice } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { listTopics } from '../store/broker.js'
import { mapHref, usePipeline } from '../store/pipeline.js'
import { rateText } from '../words.js'
import { Drawing } from './drawing.js'
import { lagText, MapCaveat, NodeLink } from './node-parts.js'

function TopicChoice(): JSX.Element {
  const typed = useSignal('')
  const query = { query: typed.value.trim(), sort: 'written', skip: 0, limit: 20 } as const
  const found = useAnswer((client, signal) => listTopics(client, query, signal), query.query, 0, true)
  const submit = (event: Event): void => {
    event.preventDefault()
    if (query.query !== '') go(mapHref(`topic:${query.query}`))
  }
  return (
    <form class="tools" onSubmit={submit}>
      <input
        id="filter"
        class="search"
        list="topic-names"
        placeholder="Another topic  /"
        aria-label="The topic in the middle"
        autocomplete="off"
        spellcheck={false}
        maxLength={249}
        value={typed.value}
        onInput={(event) => (typed.value = event.currentTarget.value)}
      />
      <datalist id="topic-names">
        {found.answer.value.value?.items.map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <button type="submit" class="button">
        Show
      </button>
    </form>
  )
}

/** A queue usually has the name of its topic. */
function EdgeEnd({ node }: { node: PipelineNode }): JSX.Element {
  return (
    <>
      {node.kind === 'queue' && 'queue '}
      <NodeLink node={node} />
    </>
  )
}

function Edges({ map: { nodes, edges } }: { map: PipelineMap }): JSX.Element {
  const nodeOf = (id: string): PipelineNode => nodes.find((node) => node.id === id)!
  const stuck = edges.filter(({ problem }) => problem !== '')
  const programOf = ({ from, to }: PipelineMap['edges'][number]): string => (from.startsWith('topic:') ? to : from)
  const told = [...new Map(stuck.map((edge) => [`${programOf(edge)} ${edge.problem}`, edge])).values()]
  return (
    <section>
      {told.map((edge) => (
        <p key={`${edge.from} ${edge.to}`} class="reason bad">
          <EdgeEnd node={nodeOf(programOf(edge))} /> {visibleInLine(edge.problem)}
        </p>
      ))}
      {edges.map(
        ({ from, letters }) =>
          letters !== undefined && (
            <p key={from} class="reason warn">
              <EdgeEnd node={nodeOf(from)} /> {letters}
            </p>
          ),
      )}
      <h2>Edges</h2>
      <Table
        label="Edges"
        columns={[
          ['From', 'words'],
          ['To', 'words'],
          ['Rate', 'num'],
          ['Lag', 'words grow'],
        ]}
        rows={[...stuck, ...edges.filter((edge) => !stuck.includes(edge))].map(({ from, to, perS, lagMs, problem }) => [
          <EdgeEnd key="" node={nodeOf(from)} />,
          <EdgeEnd key="" node={nodeOf(to)} />,
          rateText(perS),
          problem === '' ? (
            lagText(lagMs)
          ) : (
            <span key="" class="bad">
              stuck{lagMs >= 1000 && `, ${lagText(lagMs)}`}
            </span>
          ),
        ])}
      />
    </section>
  )
}

function Shown({ map }: { map: PipelineMap }): JSX.Element {
  const { centre, nodes, edges, isWhole } = map
  if (centre === '') {
    const text = 'The map appears by itself a few seconds after a program writes to a topic, or a group reads one.'
    return <Notice title={isWhole ? 'Nothing writes or reads yet' : 'Looking …'} text={text} />
  }
  if (nodes.length === 0) {
    const title = isWhole ? `There is no ${visibleInLine(centre.replace(':', ' '))}` : 'Looking …'
    return (
      <Notice title={title} text="The name may be mistyped, or you may not have permission to see it.">
        <a class="button main" href="/pipeline">
          Show the busiest topic
        </a>
      </Notice>
    )
  }
  return (
    <>
      <MapCaveat missingBrokers={map.missingBrokers} />
      <Drawing map={map} />
      {!isWhole && <p class="note">The broker is still looking at the groups and queues.</p>}
      {edges.length > 0 ? (
        <Edges map={map} />
      ) : (
        <p class="note">Nobody has written to it in the last hour, and no group or queue reads it.</p>
      )}
    </>
  )
}

export function MapTab(): JSX.Element {
  const around = address.value.query.get('around') ?? ''
  const asked = usePipeline('map', around)
  const { value } = asked.answer.value
  // The broker's choice may change with the rates, and the map must not jump.
  useEffect(() => {
    if (around === '' && value?.isWhole && value.nodes.length > 0) keep('around', value.centre)
  }, [value])
  return (
    <>
      <TopicChoice />
      <Answered of={asked} what="The map">
        {(map) => <Shown map={map} />}
      </Answered>
    </>
  )
}
