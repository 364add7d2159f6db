/**
 * Cuts a page of groups at the limit, or earlier if their names are long.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { GroupInfo, ListGroupsResponse } from '#core/wire/protocol/codecs.generated.js'
import { grant } from './grant.js'
import { i32, struct, text } from './shapes.js'

/** ListGroups for a principal with ACLs. The coordinator applies them before it cuts the page. */
export const partialListApi = 0x1_0002
export const partialListRequest = struct({ prefix: text, after: text, limit: i32, visible: grant })

/** Returns the first rows that fit into one answer, and at least one. */
export function fittingRows<Row extends { readonly group: string; readonly kind?: string }>(rows: Row[]): Row[] {
  let characters = 0
  return rows.filter(({ group, kind = '' }) => {
    const fits = characters < fixedLimits.groupPageCharacters
    characters += group.length + kind.length
    return fits
  })
}

/**
 * `sorted` must be sorted by name. An empty `next` means the end, so a page never ends with the group whose name is
 * empty.
 */
export function firstPage(sorted: readonly GroupInfo[], limit: number): ListGroupsResponse {
  const groups = fittingRows(sorted.slice(0, sorted[0]?.group === '' ? Math.max(limit, 2) : limit))
  return { groups, next: groups.length < sorted.length ? groups.at(-1)!.group : '' }
}

/** A list of groups includes the queues, which have no offsets and no lag. */
export const isQueue = ({ kind }: Pick<GroupInfo, 'kind'>): boolean => kind === 'share'

/** Returns the first `limit` groups that aren't queues. It asks for one page, unless that has queues. */
export async function firstConsumerGroups(
  limit: number,
  pageOf: (page: { readonly after: string; readonly limit: number }) => Promise<ListGroupsResponse>,
): Promise<{ groups: GroupInfo[]; hasMore: boolean }> {
  const groups: GroupInfo[] = []
  for (let after = ''; ;) {
    const { groups: listed, next } = await pageOf({ after, limit: after === '' ? limit : 0 })
    groups.push(...listed.filter((one) => !isQueue(one)))
    if (next === '' || groups.length >= limit || !listed.some(isQueue))
      return { groups: groups.slice(0, limit), hasMore: next !== '' || groups.length > limit }
    after = next
  }
}
