/**
 * The output of `group describe`, in 80 columns: a sentence on the lag, its cause, and a line for each partition.
 * Runs on: main. Touches: nothing.
 */
import { type LagSentence, lagSentence, type LagTrack, plainWords } from '#core/client/lag-track.js'
import { missingText } from '#core/client/missing-partitions.js'
import { upTo } from '#core/client/record-total.js'
import { memberTag } from '#core/client/member-tag.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import type { GroupDescription, GroupMemberDescription, GroupPartitionDescription } from '#src/client/index.js'
import { type Cell, tableLines } from '#src/terminal/columns.js'
import { quoted } from '../command-line.js'
import type { Colours } from '#src/terminal/colours.js'
import { countText } from '#core/base/text/quantities.js'
import { padStart, printable, widthOf } from '#src/terminal/text-width.js'

export interface GroupRenderOptions {
  readonly colours: Colours
  /** If undefined, nothing is truncated. */
  readonly columns: number | undefined
  /** The most partitions to list. The rest are only counted. */
  readonly maxRows: number
  /** How the program is invoked, for suggested commands. */
  readonly typed: string
}

/** A member that spends longer than this on one record is reported as the cause if its partitions lag. */
const longMs = 5000
const keepsUpMs = 1000
/** A remedy for each would fill the screen. */
const maxStopped = 3

export function groupLines(group: GroupDescription, track: LagTrack, look: GroupRenderOptions): string[] {
  const { bold, yellow } = look.colours
  const { tone, text } = headline(group, track)
  const sentence = `${printable(aliasOf(group.group))}: ${text}`
  return [
    bold(tone === 'warn' ? yellow(sentence) : sentence),
    ...busyLines(group),
    ...stoppedLines(group, look),
    '',
    ...partitionTable(group, look),
    ...idleLine(group),
  ]
}

export function sentenceOf({ members, missingPartitions }: GroupDescription, track: LagTrack): LagSentence {
  if (missingPartitions.length === 0) return lagSentence(track, members.length > 0)
  return { tone: 'warn', text: `lag unknown: ${missingText(missingPartitions)}` }
}

/** A stopped partition may have no lag: its record is new, or retention has deleted what waited. */
function headline(group: GroupDescription, track: LagTrack): LagSentence {
  const { members, partitions } = group
  const isRead = members.length > 0
  const sentence = sentenceOf(group, track)
  const count = partitions.filter((one) => one.stopped !== undefined).length
  if (count === 0 || !isRead || sentence.tone !== 'calm') return sentence
  return { tone: 'warn', text: `${countText(count)} ${count === 1 ? 'partition has' : 'partitions have'} stopped` }
}

/** Returns a member's static name, or else its client name plus enough of its id to distinguish it. */
export function memberName({ instanceId, clientName, memberId }: GroupMemberDescription): string {
  const isNamed = instanceId !== '' && !instanceId.startsWith('@')
  return isNamed ? aliasOf(instanceId) : `${clientName && aliasOf(clientName)} ${memberTag(memberId)}`.trim()
}

function busyLines({ members, partitions }: GroupDescription): string[] {
  const busy = members
    .filter(({ busyMs }) => busyMs > longMs)
    .filter(({ memberId }) => partitions.some((one) => one.memberId === memberId && one.lagMs > keepsUpMs))
    .sort((a, b) => b.busyMs - a.busyMs)
  const [longest] = busy
  if (longest === undefined) return []
  const others = busy.length === 1 ? '' : `, and ${busy.length - 1} more like it`
  return [`${printable(memberName(longest))} has not finished a record for ${plainWords.span(longest.busyMs)}${others}`]
}

/** Lists the stopped partitions, with the commands that let the group resume. */
function stoppedLines({ group, partitions }: GroupDescription, { colours, typed }: GroupRenderOptions): string[] {
  const stopped = partitions.filter((one) => one.stopped !== undefined)
  const lines = stopped.slice(0, maxStopped).flatMap((one) => {
    const { topic, partition, committedOffset, stopped: why } = one
    return [
      '',
      colours.red(`${printable(topic)} partition ${partition} has stopped at offset ${committedOffset}:`),
      `  ${printable(why ?? '')}`,
      ...remedyLines(group, one, typed),
    ]
  })
  const more = stopped.length - maxStopped
  return more > 0 ? [...lines, '', `${more} more partitions have stopped; --json names all`] : lines
}

function remedyLines(group: string, stopped: GroupPartitionDescription, typed: string): string[] {
  const { topic, partition, committedOffset, logStartOffset } = stopped
  const deletedCount = logStartOffset - committedOffset
  if (deletedCount > 0) {
    const records =
      deletedCount === 1 ? 'That record has' : `Up to ${countText(deletedCount)} records from there on have`
    return [
      `  ${records} been deleted in the meantime.`,
      `  Restart the consumers: they continue at offset ${logStartOffset}.`,
    ]
  }
  const place = `--topic ${quoted(topic)} --partition ${partition} --to ${committedOffset + 1}`
  return [
    '  Fix the cause and restart the consumers. To skip the record, stop them and run:',
    `  ${typed} group reset-offsets ${quoted(aliasOf(group))} ${place}`,
  ]
}

/** Formats a lag such as `12 s`, or `0` if no records are waiting. */
export function behindText(lagMs: number | undefined, lagRecords: number | undefined): string {
  if (lagMs === undefined || lagRecords === undefined) return '-'
  if (lagRecords <= 0) return recordsText(lagRecords)
  if (lagMs < 0) return '-'
  return lagMs < keepsUpMs ? '<1 s' : plainWords.span(lagMs)
}

/** A negative count stands for a partition that can't be reached. */
export function recordsText(lagRecords: number | undefined, isExact?: boolean): string {
  if (lagRecords === undefined) return '-'
  return lagRecords < 0 ? '?' : upTo(lagRecords, isExact) + countText(lagRecords)
}

/** Right-aligns texts, as the table does with numbers. */
export function toTheRight(head: string, texts: readonly string[]): string[] {
  const width = Math.max(widthOf(head), ...texts.map(widthOf))
  return texts.map((text) => padStart(text, width))
}

function partitionTable({ members, partitions }: GroupDescription, look: GroupRenderOptions): string[] {
  if (partitions.length === 0) return ['The group has no partitions yet.']
  const names = new Map(members.map((member) => [member.memberId, memberName(member)]))
  const sorted = [...partitions].sort(byLag)
  const shown = sorted.slice(0, look.maxRows)
  const behind = toTheRight(
    'BEHIND',
    shown.map(({ lagMs, lagRecords }) => behindText(lagMs, lagRecords)),
  )
  const records = toTheRight(
    'RECORDS',
    shown.map(({ lagRecords, isExact }) => recordsText(lagRecords, isExact)),
  )
  const rows = shown.map((one, index): Cell[] => [
    behind[index]!,
    records[index]!,
    one.topic,
    one.partition,
    one.committedOffset,
    names.get(one.memberId) ?? '-',
  ])
  const heads = [padStart('BEHIND', behind[0]!.length), padStart('RECORDS', records[0]!.length), 'TOPIC', 'PARTITION']
  const lines = tableLines([...heads, 'POSITION', 'MEMBER'], rows, {
    widthColumns: look.columns,
    styleHead: look.colours.bold,
  })
  const more = sorted.slice(look.maxRows)
  if (more.length === 0) return lines
  const most = behindText(more[0]!.lagMs, more[0]!.lagRecords)
  return [...lines, `and ${countText(more.length)} more, at most ${most} behind`]
}

function byLag(a: GroupPartitionDescription, b: GroupPartitionDescription): number {
  // Unknown lags come first, so that a table that is cut never hides one behind "at most".
  return Number(b.lagRecords < 0) - Number(a.lagRecords < 0) || b.lagMs - a.lagMs || b.lagRecords - a.lagRecords
}

/** Names the members without a partition, which happens when there are more members than partitions. */
function idleLine({ members }: GroupDescription): string[] {
  const idle = members.filter(({ partitions }) => partitions.length === 0)
  if (idle.length === 0) return []
  const names = idle.slice(0, 3).map((member) => printable(memberName(member)))
  const others = idle.length > 3 ? ` and ${idle.length - 3} more` : ''
  return ['', `without a partition: ${names.join(', ')}${others}`]
}
