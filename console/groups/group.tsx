/**
 * The page for one consumer group: its lag and the cause, its assignments, and how to reset its position.
 * Runs on: browsers. Touches: the broker.
 */
import { totalLagOf } from '#core/client/missing-partitions.js'
import { memberTag } from '#core/client/member-tag.js'
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { deadLetterTopicsOf } from '#src/client/processing/dead-letter-reader.js'
import { hrefOf, replace } from '../frame/address.js'
import { may, seesQueues } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Answered, Fact, Notice, Title } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import {
  describeGroup,
  type GroupDescription,
  type GroupMember,
  listQueues,
  type StoppedPartition,
  stoppedPartitions,
} from '../store/broker.js'
import { timeHere } from '../store/live.js'
import { usePipeline } from '../store/pipeline.js'
import { countOf, exactText, none, spanText, timeText, recordsText } from '../words.js'
import { DeleteGroup } from './delete-group.js'
import { LagOrRole, RoleLink, roleOf } from './group-role.js'
import { LagCharts } from './lag-charts.js'
import { DeadLetterPanel, maxTopics } from './dead-letters.js'
import { Offsets } from './offsets.js'
import { unreachableIn } from './partial-lag.js'
import { ResetGroup } from './reset-group.js'
import { Stopped } from './stopped.js'
import { fetchGroupRow, trackOf } from './watch.js'

const refreshMs = 2000
/** The most partitions shown for one member. */
const maxCells = 24
const maxLinks = 5
/** A partition that lags by more than `someMs` gets a mark, and by more than `farMs` a colour. */
const someMs = 5000
const farMs = 60_000

interface GroupState {
  readonly description: GroupDescription
  readonly partitions: readonly PartitionLag[]
  readonly stopped: readonly StoppedPartition[]
}

const memberName = ({ instanceId, clientName, memberId }: GroupMember) =>
  instanceId || `${clientName} ${memberTag(memberId)}`.trim()

/** Kafka clients don't report their progress. */
function progressText({ protocol, idleMs }: GroupMember) {
  if (protocol !== 'streambus') return 'not reported'
  return idleMs === 0 ? 'waits' : spanText(idleMs)
}

/** Shows a cell per partition. If there are too many, it shows those that lag most. */
function Cells({ partitions }: { partitions: readonly PartitionLag[] }) {
  const worst = new Set([...partitions].sort((one, other) => other.lagMs - one.lagMs).slice(0, maxCells))
  const shown = partitions.filter((one) => worst.has(one))
  const howOf = ({ endOffset, lagMs }: PartitionLag) =>
    endOffset < 0 ? 'no answer' : lagMs > 0 ? `${spanText(lagMs)} behind` : 'keeps up'
  return (
    <span class="cells">
      {shown.map((one, index) => [
        one.topic !== shown[index - 1]?.topic && <span class="faint">{one.topic}</span>,
        <i
          key={`${one.topic} ${one.partition}`}
          class={one.endOffset < 0 ? 'bad' : one.lagMs > farMs ? 'warn' : one.lagMs > someMs ? 'some' : ''}
          title={`${one.topic} ${one.partition}: ${howOf(one)}`}
        >
          {one.partition}
        </i>,
      ])}
      {shown.length < partitions.length && (
        <span class="faint">and {exactText(partitions.length - shown.length)} more</span>
      )}
    </span>
  )
}

/** Names the members that have been busy with one batch while their partitions fell behind. */
function whyOf({ description, partitions }: GroupState): string {
  const stuck = description.members.filter(
    ({ memberId, idleMs }) =>
      idleMs > someMs && partitions.some((one) => one.memberId === memberId && one.lagMs > someMs),
  )
  if (stuck.length === 0) return ''
  const [longest] = [...stuck].sort((a, b) => b.idleMs - a.idleMs)
  const names = stuck.slice(0, 3).map(memberName).join(', ')
  const others = stuck.length > 3 ? ` and ${countOf(stuck.length - 3, 'other')}` : ''
  const verb = stuck.length === 1 ? 'has not finished a batch for' : 'have not finished a batch for up to'
  return `${names}${others} ${verb} ${spanText(longest!.idleMs)}.`
}

function Members({ state: { description, partitions } }: { state: GroupState }) {
  const byMember = new Map(description.members.map(({ memberId }): [string, PartitionLag[]] => [memberId, []]))
  for (const one of partitions) byMember.get(one.memberId)?.push(one)
  return (
    <section>
      <h2>Who reads what</h2>
      <Table
        label="Members"
        look="members"
        columns={[
          ['Member'],
          ['Partitions, by time behind', 'grow'],
          ['Behind', 'num'],
          ['Host', 'low'],
          ['Holds a batch for', 'num low'],
          ['Last heard', 'num low'],
        ]}
        rows={description.members.map((member) => {
          const own = byMember.get(member.memberId)!
          const behindMs = own.reduce((most, { lagMs }) => Math.max(most, lagMs), 0)
          return [
            <span key="" class="name">
              {memberName(member)}
            </span>,
            <Cells key="" partitions={own} />,
            unreachableIn(own) > 0 ? none : behindMs === 0 ? '0' : spanText(behindMs),
            member.address,
            progressText(member),
            `${spanText(member.heartbeatAgoMs)} ago`,
          ]
        })}
      />
    </section>
  )
}

/** `consume` would take records away from a connector or a flow that owns the group. */
function Nobody({ name, state, isOwned }: { name: string; state: GroupState; isOwned: boolean }) {
  const { description, partitions } = state
  const { emptySinceMs } = description
  // Skip empty topics, because only its records show whether a topic holds dead letters.
  const filled = partitions.filter(({ logStartOffset, endOffset }) => logStartOffset < endOffset)
  const topics = [...new Set(filled.map(({ topic }) => topic))].slice(0, maxTopics)
  const asked = useAnswer(async (client, signal) => {
    const letters = await deadLetterTopicsOf(client, topics, signal)
    // Don't suggest `consume` for dead-letter topics: it would take the letters that were sent back from the group's
    // program.
    return { letters, others: topics.filter((topic) => !letters.includes(topic)) }
  }, topics.join(' '))
  const { letters = [], others = [] } = asked.answer.value.value ?? {}
  const { lagRecords: unread, isExact } = totalLagOf(partitions.filter(({ topic }) => letters.includes(topic)))
  const since = emptySinceMs > 0 ? ` since ${timeText(timeHere(emptySinceMs), 'm')}` : ''
  return (
    <Notice title={`Nobody reads for this group${since}`} text="Its position is kept. A new member goes on from there.">
      {unread > 0 && (
        <p>
          Its lag includes {recordsText({ records: unread, isExact })} in {letters.join(', ')}. On its next run, your
          program processes the dead letters that were sent back and skips the others.
        </p>
      )}
      {others.length > 0 && !isOwned && aliasOf(name) === name && (
        <Command text={commandLine(`consume ${others.join(' ')} --group ${quoted(name)}`)} />
      )}
    </Notice>
  )
}

export function TopicLinks({ topics }: { topics: readonly string[] }) {
  return (
    <>
      {topics.slice(0, maxLinks).map((topic, index) => [
        index > 0 && ', ',
        <a key={topic} href={hrefOf(['topics', topic])}>
          {topic}
        </a>,
      ])}
      {topics.length > maxLinks && ` and ${countOf(topics.length - maxLinks, 'other')}`}
    </>
  )
}

/** Kafka's users know a queue as a share group, so its name leads to its own page from here too. */
function NoGroup({ name }: { name: string }) {
  useAnswer(async (client, signal) => {
    if (!seesQueues.peek()) return
    const [first] = (await listQueues(client, { prefix: name, after: '', limit: 1 }, signal)).queues
    if (first?.group === name) replace(hrefOf(['queues', aliasOf(name)]))
  }, name)
  return (
    <Notice title="There is no group of this name" text="It may have been deleted, or never committed a position.">
      <a class="button main" href="/groups">
        All groups
      </a>
    </Notice>
  )
}

export function Group({ name }: { name: string }) {
  const asked = useAnswer<GroupState>(
    async (client, signal) => {
      const [description, partitions, stopped] = await Promise.all([
        describeGroup(client, name, signal),
        fetchGroupRow(client, name, signal),
        stoppedPartitions(client, name, signal),
      ])
      return { description, partitions: partitions ?? [], stopped }
    },
    name,
    refreshMs,
  )
  const pipeline = usePipeline('summary').answer.value
  const role = roleOf(name, pipeline.value)
  const { value, error } = asked.answer.value
  if (error?.name === 'GROUP_ID_NOT_FOUND') {
    return (
      <>
        <Title text={aliasOf(name)} />
        <NoGroup name={name} />
      </>
    )
  }
  const memberCount = value?.description.members.length ?? 0
  const track = trackOf(name)
  const unreachable = unreachableIn(value?.partitions ?? [])
  const memberNames = new Map(value?.description.members.map((member) => [member.memberId, memberName(member)]))
  const topics = [...new Set(value?.partitions.map(({ topic }) => topic))]
  const facts = value !== undefined && (
    <>
      {value.partitions.length > 0 && (
        <span>
          reads <TopicLinks topics={topics} />
        </span>
      )}
      {role && !role.replacesLag && <RoleLink role={role} />}
      <Fact value={memberCount}>{memberCount === 1 ? 'member' : 'members'}</Fact>
      <Fact value={exactText(value.partitions.length)}>
        {value.partitions.length === 1 ? 'partition' : 'partitions'}
      </Fact>
    </>
  )
  const mayMove = may('read', 'group', name)
  return (
    <>
      <Title text={aliasOf(name)} facts={facts}>
        {value !== undefined && value.partitions.length > 0 && mayMove && (
          <Button onClick={() => showDialog(<ResetGroup name={name} topics={topics} />)}>Reset position</Button>
        )}
        {value !== undefined && memberCount === 0 && may('delete', 'group', name) && (
          <Button look="bad" onClick={() => showDialog(<DeleteGroup name={name} />)}>
            Delete group
          </Button>
        )}
      </Title>
      <Answered of={asked} what="The group">
        {(state) => (
          <>
            <p class="sentence">
              <LagOrRole role={role} track={track} memberCount={memberCount} unreachable={unreachable} />
            </p>
            <p class="why">{whyOf(state)}</p>
            <Stopped group={name} stopped={state.stopped} partitions={state.partitions} />
            <LagCharts
              group={name}
              track={track}
              partitionCount={state.partitions.length}
              last={unreachable === 0 && error === undefined ? track.last : undefined}
            />
            <DeadLetterPanel group={name} topics={topics} />
            {memberCount > 0 ? (
              <Members state={state} />
            ) : (
              <Nobody name={name} state={state} isOwned={role !== undefined} />
            )}
            <Offsets partitions={state.partitions} memberNames={memberNames} />
          </>
        )}
      </Answered>
    </>
  )
}
