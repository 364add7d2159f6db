/**
 * Polls the lag of groups while a page shows them. The readings are kept until the tab is closed.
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
  /** Undefined if the group's partitions haven't been fetched. */
  readonly topics: readonly string[] | undefined
  readonly stopped: readonly StoppedPartition[]
  /** The number of partitions whose lag is unknown. While there are any, the track gets no readings. */
  readonly unreachable: number
}

const maxGroups = 200
/**
 * Each of these groups costs a request every two seconds. The others rely on the broker's own samples.
 */
const maxLive = 20
const maxTracks = 500
/** How many of the most lagging groups the overview checks. */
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

/** Returns undefined if the group has been deleted. */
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

/** Asks the broker for the groups that are furthest behind, and adds their lag to their tracks. */
async function fetchWorstGroups(client: Client, prefix: string, limit: number, signal: AbortSignal): Promise<string[]> {
  let { groups, isWhole } = await groupLags(client, { prefix, limit }, signal)
  // If nobody has asked for a while, the broker has only just started sampling.
  for (let tries = 0; !isWhole && tries < maxTries; tries++) {
    await new Promise((resolve) => setTimeout(resolve, tryMs))
    ;({ groups, isWhole } = await groupLags(client, { prefix, limit }, signal))
  }
  for (const { group, lagMs, lagRecords, isExact, sampledMs } of groups) {
    const track = trackOf(group)
    const timeMs = timeHere(sampledMs)
    if ((track.last?.timeMs ?? 0) < timeMs) track.add({ timeMs, behindMs: lagMs, behindRecords: lagRecords, isExact })
  }
  return groups.map(({ group }) => group)
}

export interface GroupRows {
  /** Sorted by lag, highest first. Groups without members come last. */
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

/** Adds the details that only the group's partitions provide. Returns undefined if the group has been deleted. */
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

/** Returns the groups that have members but are stopped or late, furthest behind first. */
export async function fetchLateGroups(client: Client, signal: AbortSignal): Promise<readonly GroupRow[]> {
  const [worst, members] = await Promise.all([
    fetchWorstGroups(client, '', maxGroups, signal),
    membersOf(client, signal),
  ])
  const late = worst.filter((group) => trackOf(group).needsLook)
  // A partition stops long before its group counts as late.
  const read = [...new Set([...late, ...worst, ...members.keys()])].filter((group) => members.has(group))
  // The broker's own samples have no partitions, which are needed to see whether a group is catching up.
  const rows = await Promise.all(
    read.slice(0, maxWorst).map((group) => withPartitions(client, rowOf(group, members.get(group)!), signal)),
  )
  return rows.filter((row) => row !== undefined).filter(({ track, stopped }) => stopped.length > 0 || track.needsLook)
}

/** Returns the member count of every group that has members. */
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
