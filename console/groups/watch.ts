/**
 * How far groups are behind, seen again and again while a page shows them. What was seen stays until the tab is closed.
 * Runs on: browsers. Touches: the broker.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { type Client, StreamBusError } from '#src/client/browser.js'
import { groupLags, listGroups, type StoppedPartition, stoppedPartitions } from '../store/broker.js'
import { timeHere } from '../store/live.js'
import { LagTrack, readingOf } from './lag.js'
import { partialGroupLag, unreachableIn } from './partial-lag.js'

export interface GroupRow {
  readonly group: string
  readonly memberCount: number
  readonly track: LagTrack
  /** Undefined: nobody has looked. */
  readonly topics: readonly string[] | undefined
  readonly stopped: readonly StoppedPartition[]
  /** Partitions whose lag is not known. While there are any, the track stands still. */
  readonly unreachable: number
}

const maxGroups = 200
/**
 * Each of these is a question of its own, every two seconds; the others are as new as the broker's own look at them.
 */
const maxLive = 20
const maxTracks = 500
/** Of those that are furthest behind, for the overview. */
const maxWorst = 10

const maxTries = 5
const tryMs = 300

const tracks = new Map<string, LagTrack>()

export function trackOf(group: string): LagTrack {
  const track = tracks.get(group) ?? new LagTrack()
  tracks.delete(group)
  tracks.set(group, track)
  if (tracks.size > maxTracks) tracks.delete(tracks.keys().next().value!)
  return track
}

/** Undefined: it was deleted meanwhile. */
export async function fetchGroupRow(
  client: Client,
  group: string,
  signal: AbortSignal,
): Promise<readonly PartitionLag[] | undefined> {
  try {
    const partitions = await partialGroupLag(client, group, signal)
    if (unreachableIn(partitions) === 0) trackOf(group).add(readingOf(partitions, Date.now()))
    return partitions
  } catch (error) {
    if (StreamBusError.from(error).name === 'GROUP_ID_NOT_FOUND') return undefined
    throw error
  }
}

/** Asks the broker for the groups that are furthest behind, and remembers that. */
async function fetchWorstGroups(client: Client, prefix: string, limit: number, signal: AbortSignal): Promise<string[]> {
  let { groups, isWhole } = await groupLags(client, { prefix, limit }, signal)
  // Nobody has asked for a while, so the broker has just begun to look.
  for (let tries = 0; !isWhole && tries < maxTries; tries++) {
    await new Promise((resolve) => setTimeout(resolve, tryMs))
    ;({ groups, isWhole } = await groupLags(client, { prefix, limit }, signal))
  }
  for (const { group, lagMs, lagRecords, sampledMs } of groups) {
    const track = trackOf(group)
    const timeMs = timeHere(sampledMs)
    if ((track.last?.timeMs ?? 0) < timeMs) track.add({ timeMs, behindMs: lagMs, behindRecords: lagRecords })
  }
  return groups.map(({ group }) => group)
}

export interface GroupRows {
  /** Furthest behind first; those that nobody reads for last. */
  readonly rows: readonly GroupRow[]
  readonly hasMore: boolean
}

export async function fetchGroupRows(client: Client, prefix: string, signal: AbortSignal): Promise<GroupRows> {
  const { groups, next } = await listGroups(client, { prefix, after: '', limit: maxGroups }, signal)
  if (groups.length > maxLive) await fetchWorstGroups(client, prefix, maxGroups, signal)
  const rows = groups.map(({ group, members }) => rowOf(group, members)).sort(inOrder)
  const live = await Promise.all(rows.slice(0, maxLive).map((row) => withPartitions(client, row, signal)))
  const known = live.filter((row) => row !== undefined).sort(inOrder)
  return { rows: [...known, ...rows.slice(maxLive)], hasMore: next !== '' }
}

function rowOf(group: string, memberCount: number): GroupRow {
  return { group, memberCount, track: trackOf(group), topics: undefined, stopped: [], unreachable: 0 }
}

/** Adds what only the group's partitions show. Undefined: it was deleted meanwhile. */
async function withPartitions(client: Client, row: GroupRow, signal: AbortSignal): Promise<GroupRow | undefined> {
  const partitions = await fetchGroupRow(client, row.group, signal)
  if (partitions === undefined) return undefined
  const behind = new Set(partitions.filter(({ lagRecords }) => lagRecords > 0).map(({ topicId }) => topicId))
  const stopped = behind.size === 0 ? [] : await stoppedPartitions(client, row.group, signal)
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  const unreachable = unreachableIn(partitions)
  return { ...row, topics, unreachable, stopped: stopped.filter(({ topicId }) => behind.has(topicId)) }
}

function inOrder(a: GroupRow, b: GroupRow): number {
  const isRead = ({ memberCount }: GroupRow) => Number(memberCount > 0)
  const behind = ({ track }: GroupRow) => track.last?.behindMs ?? 0
  return isRead(b) - isRead(a) || behind(b) - behind(a) || (a.group < b.group ? -1 : 1)
}

/** Groups that have members and have stopped or are late all the same, the furthest behind first. */
export async function fetchLateGroups(client: Client, signal: AbortSignal): Promise<readonly GroupRow[]> {
  const [worst, members] = await Promise.all([
    fetchWorstGroups(client, '', maxGroups, signal),
    membersOf(client, signal),
  ])
  const late = worst.filter((group) => trackOf(group).needsLook)
  // A partition stops long before its group counts as late.
  const read = [...new Set([...late, ...worst, ...members.keys()])].filter((group) => members.has(group))
  // The broker's own look at them knows no partitions, which tell whether a group catches up.
  const rows = await Promise.all(
    read.slice(0, maxWorst).map((group) => withPartitions(client, rowOf(group, members.get(group)!), signal)),
  )
  return rows.filter((row) => row !== undefined).filter(({ track, stopped }) => stopped.length > 0 || track.needsLook)
}

/** How many members each group has that has any. */
async function membersOf(client: Client, signal: AbortSignal): Promise<ReadonlyMap<string, number>> {
  const found = new Map<string, number>()
  let after = ''
  do {
    const { groups, next } = await listGroups(client, { prefix: '', after, limit: 0 }, signal)
    for (const { group, members } of groups) if (members > 0) found.set(group, members)
    after = next
  } while (after !== '')
  return found
}
