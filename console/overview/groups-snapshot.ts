/**
 * The Overview's snapshot of the groups: those that are furthest behind, and those that need attention.
 * Runs on: browsers. Touches: the broker.
 */
import { aliasOf } from '#core/base/text/name-alias.js'
import type { Client } from '#src/client/browser.js'
import { hrefOf } from '../frame/address.js'
import { lagSentence } from '../groups/lag.js'
import { type GroupRow, type GroupRows, fetchGroupRows, fetchLateGroups } from '../groups/watch.js'
import type { Answer } from '../store/answer.js'
import { groupLags } from '../store/broker.js'
import { countOf } from '../words.js'
import type { Concern, Uncertainty } from './verdict.js'

export interface GroupsSnapshot extends GroupRows {
  readonly late: readonly GroupRow[]
  /** False while the broker is still measuring some groups. */
  readonly isWhole: boolean
  readonly timeMs: number
}

export const groupsPollMs = 5000
/** An all-clear needs a check of the groups that is newer than this. */
const staleMs = 10_000 + groupsPollMs
/** Longer than the commit interval of a group that keeps up. */
const trailingMs = 30_000

export async function fetchGroupsSnapshot(client: Client, signal: AbortSignal): Promise<GroupsSnapshot> {
  const found = await fetchGroupRows(client, '', signal)
  if (!found.hasMore && found.rows.every(({ topics }) => topics !== undefined)) {
    const late = found.rows.filter((row) => row.memberCount > 0 && (row.stopped.length > 0 || row.track.needsLook))
    return { ...found, late, isWhole: true, timeMs: Date.now() }
  }
  const { isWhole } = await groupLags(client, { prefix: '', limit: 1 }, signal)
  return { ...found, late: await fetchLateGroups(client, signal), isWhole, timeMs: Date.now() }
}

/** `shownSinceMs` is when the page started waiting for a snapshot. */
export function groupConcernsOf(
  { value, error }: Answer<GroupsSnapshot | undefined>,
  shownSinceMs: number,
  nowMs: number,
): readonly Concern[] | Uncertainty {
  if (error !== undefined) return { why: 'failed', detail: error.message }
  if (nowMs - Math.max(shownSinceMs, value?.timeMs ?? 0) > staleMs) {
    return { why: 'failed', detail: 'Their coordinators don’t answer' }
  }
  if (value === undefined || (!value.isWhole && value.late.length === 0)) return { why: 'waiting' }
  const unknown = value.rows.find(({ unreachable }) => unreachable > 0)
  if (unknown !== undefined && value.late.length === 0) {
    const detail = `${countOf(unknown.unreachable, 'partition')} of ${aliasOf(unknown.group)} can’t be reached`
    return { why: 'failed', detail }
  }
  const behindMsOf = ({ track }: GroupRow): number => track.last?.behindMs ?? 0
  const worst = value.rows.find((row) => behindMsOf(row) >= trailingMs)
  if (value.late.length > 0 || worst === undefined) return value.late.map(concernOf)
  return {
    why: worst.memberCount > 0 ? 'trailing' : 'unread',
    group: aliasOf(worst.group),
    behindMs: behindMsOf(worst),
  }
}

function concernOf({ group: name, track, memberCount, stopped }: GroupRow): Concern {
  const group = aliasOf(name)
  const href = hrefOf(['groups', group])
  if (stopped.length > 0) {
    const fact = `${countOf(stopped.length, 'partition')} stopped`
    return { name: group, href, fact, detail: stopped[0]!.reason, sinceMs: 0, hasStopped: true }
  }
  const [who, is, has] = memberCount === 1 ? ['member', 'is', 'has'] : [`${memberCount} members`, 'are', 'have']
  const isGrowing = track.trend?.direction === 'growing'
  const detail = `Its ${who} ${isGrowing ? `${is} slower than what comes` : `${has} not caught up`}`
  return { name: group, href, fact: lagSentence(track, memberCount).text, detail, sinceMs: 0 }
}
