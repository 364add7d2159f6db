/**
 * The tab "About": who writes and reads a topic, its schemas and its ACLs.
 * Runs on: browsers. Touches: the broker.
 */
import type { JSX } from 'preact'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { AclRow } from '#core/cluster/metadata/rows.js'
import type { PipelineMap } from '#core/wire/protocol/pipeline-documents.js'
import type { Client } from '#src/client/exports.js'
import { describePage } from '#src/client/row-requests.js'
import { scopeText } from '../access/scope-text.js'
import { hrefOf } from '../frame/address.js'
import { may, mayAdminister } from '../frame/session.js'
import { Button } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Answered } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { lagText, MapCaveat, NodeLink, problemText } from '../pipeline/node-parts.js'
import { RegisterSchema } from '../schemas/register.js'
import { subjectColumns, subjectCells, subjectPage } from '../schemas/subject-list.js'
import { useAnswer } from '../store/answer.js'
import { mapHref, usePipeline } from '../store/pipeline.js'
import { countOf, rateText } from '../words.js'
import { AddPartitions, DeleteRecords } from './change-partitions.js'
import { TopicError } from './topic-error.js'

const refreshMs = 5000
const maxAclPages = 10

function Neighbours({ map, end }: { map: PipelineMap; end: 'from' | 'to' }): JSX.Element {
  const edges = map.edges.filter((edge) => edge[end === 'from' ? 'to' : 'from'] === map.centre)
  const [title, nobody] =
    end === 'from' ? ['Writers', 'Nobody has written in the last hour.'] : ['Readers', 'No group or queue reads it.']
  return (
    <section>
      <h2>{title}</h2>
      {edges.length === 0 ? (
        <p class="note">{end === 'to' && !map.isWhole ? 'Looking …' : nobody}</p>
      ) : (
        <Table
          label={title}
          columns={[
            ['Who', 'words'],
            ['Rate', 'num'],
            [end === 'to' ? 'Behind' : 'User', 'num low'],
            ['Problem', 'words grow'],
          ]}
          rows={edges.map((edge) => {
            const node = map.nodes.find(({ id }) => id === edge[end])!
            return [
              <>
                <span class="faint">{node.kind}</span> <NodeLink node={node} />
              </>,
              rateText(edge.perS),
              end === 'to' ? lagText(edge.lagMs) : node.kind === 'producer' && visibleInLine(node.detail),
              <span key="" class="bad">
                {problemText(edge.problem)}
              </span>,
            ]
          })}
        />
      )}
    </section>
  )
}

function Subjects({ topic }: { topic: string }): JSX.Element {
  const asked = useAnswer(
    async (_client, signal) => {
      const { items } = await subjectPage({ subjectPrefix: `${topic}-` }, signal)
      return items.filter(({ subject }) => subject.lastIndexOf('-') === topic.length)
    },
    topic,
    refreshMs,
  )
  return (
    <section>
      <h2>Schemas</h2>
      <Answered of={asked} what="The schemas" rows={1}>
        {(items) =>
          items.length > 0 ? (
            <Table label="Schemas" columns={subjectColumns} rows={items.map(subjectCells)} />
          ) : (
            <p class="note">
              It has none.{' '}
              {may('write', 'topic', topic) && (
                <Button look="small" onClick={() => showDialog(<RegisterSchema subject={`${topic}-value`} />)}>
                  Register a schema
                </Button>
              )}
            </p>
          )
        }
      </Answered>
    </section>
  )
}

async function aclsOf(client: Client, topic: string): Promise<{ acls: AclRow[]; isWhole: boolean }> {
  const acls: AclRow[] = []
  const covers = ({ pattern, name }: AclRow): boolean =>
    pattern === 'prefixed' ? topic.startsWith(name) : name === topic || name === '*'
  let after: string | undefined = ''
  for (let count = 0; count < maxAclPages && after !== undefined; count++) {
    const page: { items: readonly AclRow[]; next?: string | undefined } = await describePage(client, {
      table: 'acls',
      filter: { resource: 'topic' },
      after,
      limit: 1000,
    })
    acls.push(...page.items.filter(covers))
    after = page.next
  }
  return { acls, isWhole: after === undefined }
}

function Acls({ topic }: { topic: string }): JSX.Element {
  const asked = useAnswer((client) => aclsOf(client, topic), topic, 6 * refreshMs)
  return (
    <section>
      <h2>
        ACLs <a href={hrefOf(['access', 'explain'])}>explain a user’s rights</a>
      </h2>
      <Answered of={asked} what="The ACLs" rows={1}>
        {({ acls, isWhole }) => (
          <>
            {acls.length > 0 && (
              <Table
                label="ACLs"
                columns={[['Principal', 'words'], ['Rule'], ['On', 'words grow']]}
                rows={acls.map((acl) => [
                  visibleInLine(acl.principal),
                  `${acl.permission} ${acl.operation}`,
                  scopeText(acl),
                ])}
              />
            )}
            <p class="note">
              {!isWhole ? 'There are too many ACLs to search them all. ' : acls.length === 0 && 'No ACL covers it. '}
              Roles give rights too.
            </p>
          </>
        )}
      </Answered>
    </section>
  )
}

export function About({ topic }: { topic: string }): JSX.Element {
  const described = useAnswer((client, signal) => client.admin().describeTopic(topic, { signal }), topic, refreshMs)
  const asked = usePipeline('neighbours', `topic:${topic}`)
  const { value, error } = described.answer.value
  if (error?.name === 'UNKNOWN_TOPIC_OR_PARTITION') return <TopicError topics={[topic]} error={error} />
  const more = asked.answer.value.value?.nodes.find(({ id }) => id === `topic:${topic}`)?.more ?? 0
  return (
    <div class="about">
      <div class="tools">
        <a class="button" href={mapHref(`topic:${topic}`)}>
          Show on the map
        </a>
        {value && may('alter', 'topic', topic) && (
          <Button onClick={() => showDialog(<AddPartitions topic={value} />)}>Add partitions</Button>
        )}
        {value && may('delete', 'topic', topic) && (
          <Button look="bad" onClick={() => showDialog(<DeleteRecords topic={value} />)}>
            Delete records
          </Button>
        )}
      </div>
      <Answered of={asked} what="Its writers and readers" rows={4}>
        {(map) => (
          <>
            <MapCaveat missingBrokers={map.missingBrokers} />
            <Neighbours map={map} end="from" />
            <Neighbours map={map} end="to" />
            {more > 0 && <p class="caveat">{countOf(more, 'quieter program')} left out.</p>}
          </>
        )}
      </Answered>
      <Subjects topic={topic} />
      {mayAdminister('describe') && <Acls topic={topic} />}
    </div>
  )
}
