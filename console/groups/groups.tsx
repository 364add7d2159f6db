/**
 * Lists all consumer groups, each with a sentence on its lag, the trend, and when it will catch up.
 * Runs on: browsers. Touches: the broker.
 */
import { upTo } from '#core/client/record-total.js'
import { aliasOf, mayBeAlias, resolveAlias } from '#core/base/text/name-alias.js'
import { address, hrefOf, keep } from '../frame/address.js'
import { nowMs } from '../frame/clock.js'
import { me } from '../frame/session.js'
import { Button } from '../parts/button.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { groupNames } from '../store/broker.js'
import { usePipeline } from '../store/pipeline.js'
import { countOf, exactText, none, timeText } from '../words.js'
import { Group, TopicLinks } from './group.js'
import { type GroupRole, LagOrRole, roleOf } from './group-role.js'
import { type GroupRow, fetchGroupRows } from './watch.js'

const refreshMs = 2000
const oldMs = 30_000

function rowOf(
  { group, memberCount, track, stopped, unreachable, topics = [] }: GroupRow,
  role: GroupRole | undefined,
) {
  const records = unreachable > 0 ? undefined : track.last?.behindRecords
  const bound = upTo(records ?? 0, track.last?.isExact)
  // Groups far down the list rely on the broker's own sample, which fails while a partition is down.
  const seenMs = track.last?.timeMs ?? nowMs.value
  const isOld = unreachable === 0 && nowMs.value - seenMs > oldMs
  return [
    <a key="" class="name" href={hrefOf(['groups', aliasOf(group)])}>
      {aliasOf(group)}
    </a>,
    <span key="">
      {stopped.length > 0 && <span class="lag bad">{countOf(stopped.length, 'partition')} stopped, </span>}
      <LagOrRole role={role} track={track} memberCount={memberCount} unreachable={unreachable} />
      {isOld && <span class="warn">, as of {timeText(seenMs)}</span>}
      {records !== undefined && records > 0 && <small>{bound + countOf(records, 'record')}</small>}
    </span>,
    records === undefined ? none : bound + exactText(records),
    memberCount === 0 ? 'none' : exactText(memberCount),
    <TopicLinks key="" topics={topics} />,
  ]
}

function AllGroups() {
  const text = address.value.query.get('q') ?? ''
  const asked = useAnswer((client, signal) => fetchGroupRows(client, text.trim(), signal), text, refreshMs, true)
  const found = asked.answer.value.value
  const pipeline = usePipeline('summary').answer.value.value
  const count =
    found === undefined || found.rows.length === 0
      ? ''
      : `${countOf(found.rows.length, 'group')}, furthest behind first`
  return (
    <>
      <Title text="Groups" facts={found?.hasMore ? `${count}; the search finds the others` : count}>
        <input
          type="search"
          id="filter"
          class="search"
          placeholder="How its name begins  /"
          aria-label="Find groups by how their name begins"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onInput={(event) => keep('q', event.currentTarget.value)}
        />
      </Title>
      <Answered of={asked} what="The groups">
        {({ rows }) =>
          rows.length > 0 ? (
            <Table
              label="Groups"
              columns={[
                ['Group'],
                ['How far behind', 'grow'],
                ['Records behind', 'num low'],
                ['Members', 'num low'],
                ['Topics', 'low'],
              ]}
              rows={rows.map((row) => rowOf(row, roleOf(row.group, pipeline)))}
            />
          ) : text.trim() === '' ? (
            <Notice
              title={me.value?.isAdmin ? 'No groups yet' : 'No groups that you may see'}
              text="Consumers that share their work form a group. It appears here when the first one starts."
            />
          ) : (
            <Notice title={`No group’s name begins with “${text}”`}>
              <Button onClick={() => keep('q', '')}>Show all</Button>
            </Notice>
          )
        }
      </Answered>
    </>
  )
}

function GroupOfAlias({ alias }: { alias: string }) {
  const asked = useAnswer(
    (client, signal) => resolveAlias(alias, (prefix) => groupNames(client, prefix, signal)),
    alias,
  )
  return (
    <Answered of={asked} what="The group">
      {(name) => <Group name={name} />}
    </Answered>
  )
}

export function Groups() {
  const group = address.value.path[1]
  if (group === undefined) return <AllGroups />
  return mayBeAlias(group) ? <GroupOfAlias alias={group} /> : <Group name={group} />
}
