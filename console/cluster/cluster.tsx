/**
 * The Cluster page: a verdict, problems with their remedies, brokers, leaders, moves and events.
 * Runs on: browsers. Touches: the broker.
 */
import type { ClusterDocument, ClusterProblem } from '#core/cluster/status/cluster-document.js'
import { offlineSinceMs } from '../frame/session.js'
import { Command } from '../parts/button.js'
import { Answered, Fact, Notice, Title } from '../parts/notice.js'
import { Gauge, Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { timeHere } from '../store/live.js'
import { capital, exactText, none, spanText, timeText } from '../words.js'
import { BrokenLinks, Brokers } from './brokers.js'
import { Sets } from './sets.js'
import { clusterVerdictOf } from './verdict.js'

interface Status {
  readonly brokerId: number
  readonly uptimeMs: number
  readonly cluster?: ClusterDocument
}

const refreshMs = 1000
const maxEvents = 12
const maxMoves = 12
const severities = { critical: ['Critical', 'bad'], warning: ['Warning', 'warn'], note: ['Note', 'faint'] } as const

function ProblemRow({ severity, what, remedy }: ClusterProblem) {
  const [word, tone] = severities[severity]
  const [, advice = remedy, command] = /^(.*: )(streambus .*[^.])$/.exec(remedy) ?? []
  return (
    <li>
      <i class={tone}>{word}</i>
      <span>
        <b>{what}</b> {advice}
        {command && <code>{command}</code>}
      </span>
    </li>
  )
}

function Verdict(cluster: ClusterDocument) {
  const { brokers, metadataLeader, problems } = cluster
  const { trouble, tone, comfort } = clusterVerdictOf(cluster)
  const upCount = brokers.filter(({ state }) => state !== 'down').length
  return (
    <div class="verdict">
      {offlineSinceMs.value > 0 ? (
        <h1>This broker doesn’t answer. Open another one below.</h1>
      ) : (
        <h1>
          <i class={tone}>{trouble}</i> {comfort}
        </h1>
      )}
      <p class="facts">
        <Fact value={`${upCount} of ${brokers.length}`}>brokers up</Fact>
        <Fact value={metadataLeader < 0 ? 'No broker' : `Broker ${metadataLeader}`}>leads the metadata</Fact>
      </p>
      {problems.length > 0 && (
        <ol class="problems">
          {problems.map((problem, index) => (
            <ProblemRow key={index} {...problem} />
          ))}
        </ol>
      )}
    </div>
  )
}

function Moves({ moves }: ClusterDocument) {
  if (moves.length === 0) return null
  return (
    <>
      <h2>On the move</h2>
      <Table
        label="Moves"
        columns={[['What', 'words grow'], ['From brokers'], ['To'], ['Copied', 'num']]}
        rows={moves
          .slice(0, maxMoves)
          .map(({ what, from, to, progress }) => [
            what,
            from.join(', ') || none,
            to.join(', ') || none,
            <Gauge key="" share={progress} />,
          ])}
      />
      {moves.length > maxMoves && <p class="note">And {exactText(moves.length - maxMoves)} more.</p>}
    </>
  )
}

function Events({ events }: ClusterDocument) {
  if (events.length === 0) return <p class="note">Nothing since this broker started.</p>
  const newestFirst = events.slice(-maxEvents).reverse()
  return (
    <Table
      label="What happened"
      columns={[
        ['When', 'faint'],
        ['What', 'words grow'],
      ]}
      rows={newestFirst.map(({ timeMs, text }) => [timeText(timeHere(timeMs)), capital(text)])}
    />
  )
}

function Alone({ uptimeMs }: Status) {
  const text =
    'Its records depend on one disk, and clients wait while it is down. In a cluster of three, every record has ' +
    'three copies, and another broker takes over when one dies. Try one beside this broker:'
  return (
    <>
      <Title text="This broker runs on its own" facts={`up for ${spanText(uptimeMs)}`} />
      <Notice title="Each record has one copy" text={text}>
        <Command text="streambus cluster local --port 9500" />
        <p>This broker can also become the first of three, and keep its records: see docs/operating/cluster.md.</p>
      </Notice>
    </>
  )
}

function Together({ cluster, ownId }: { cluster: ClusterDocument; ownId: number }) {
  return (
    <>
      <Verdict {...cluster} />
      <Brokers cluster={cluster} ownId={ownId} />
      <div class="halves">
        <section>
          <BrokenLinks {...cluster} />
          <h2>Leaders and copies</h2>
          <Sets {...cluster} />
        </section>
        <section>
          <Moves {...cluster} />
          <h2>What happened</h2>
          <Events {...cluster} />
        </section>
      </div>
    </>
  )
}

export function Cluster() {
  const asked = useAnswer(
    async (client, signal) => (await client.admin().clusterStatus({ signal })) as unknown as Status,
    '',
    refreshMs,
  )
  return (
    <Answered of={asked} what="The cluster">
      {(status) =>
        status.cluster ? <Together cluster={status.cluster} ownId={status.brokerId} /> : <Alone {...status} />
      }
    </Answered>
  )
}
