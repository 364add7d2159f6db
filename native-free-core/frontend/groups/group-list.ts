/**
 * The list of all groups, of which each coordinator has a part.
 * Runs on: front-end threads. Touches: the coordinators through the proxy.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { firstPage, isQueue, partialListApi, partialListRequest } from '#core/coordinators/common/group-page.js'
import { encode } from '#core/coordinators/common/shapes.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { CoordinatorCaller, GroupProxy } from './group-proxy.js'

export type GroupSource = Pick<GroupProxy, 'isEmpty' | 'askAll'>

const maxListed = 1000

/**
 * Returns a page of the groups that the caller has rights to, by name. Other groups never count, because `next`
 * is a group name too, and a page with gaps would reveal how many there are.
 */
export async function listPage(
  proxy: GroupSource,
  caller: CoordinatorCaller,
  { prefix: wanted, after, limit: asked }: codecs.ListGroupsRequest,
  visible = caller.principal.groupGrant,
): Promise<codecs.ListGroupsResponse> {
  const groups: codecs.GroupInfo[] = []
  if (proxy.isEmpty) return { groups, next: '' }
  const limit = Math.min(asked || maxListed, maxListed)
  if (visible.hasAcls) {
    const body = encode(partialListRequest, { prefix: wanted, after, limit, visible })
    return mergedPage(await proxy.askAll(caller, partialListApi, body), limit)
  }
  for (const prefix of visible.prefixesWithin(wanted)) {
    if (prefix < after && !after.startsWith(prefix)) continue
    if (groups.length === limit) return { groups, next: groups.at(-1)!.group }
    const page = await pageOf(proxy, caller, { prefix, after, limit: limit - groups.length })
    groups.push(...page.groups)
    if (page.next !== '') return { groups, next: page.next }
  }
  return { groups, next: '' }
}

/** Like `listPage` without the queues, because programs describe the groups that they have listed. */
export async function consumerGroupPage(
  proxy: GroupSource,
  caller: CoordinatorCaller,
  request: codecs.ListGroupsRequest,
): Promise<codecs.ListGroupsResponse> {
  const limit = Math.min(request.limit || maxListed, maxListed)
  const groups: codecs.GroupInfo[] = []
  for (let { after } = request; ;) {
    const page = await listPage(proxy, caller, {
      ...request,
      after,
      limit: after === request.after ? limit : maxListed,
    })
    groups.push(...page.groups.filter((info) => !isQueue(info)))
    if (!page.groups.some(isQueue) && after === request.after) return page
    if (page.next === '' || groups.length >= limit || !page.groups.some(isQueue) || caller.isClosed) {
      const first = firstPage(groups, limit)
      return { groups: first.groups, next: first.next || page.next }
    }
    after = page.next
  }
}

/** Returns the names of all groups that begin with the prefix and that the caller has rights to. */
export async function groupNames(proxy: GroupSource, caller: CoordinatorCaller, prefix: string): Promise<string[]> {
  const names: string[] = []
  let after = ''
  do {
    const page = await listPage(proxy, caller, { prefix, after, limit: 0 })
    names.push(...page.groups.map(({ group }) => group))
    after = page.next
  } while (after !== '' && !caller.isClosed)
  return names
}

async function pageOf(
  groups: GroupSource,
  caller: CoordinatorCaller,
  request: codecs.ListGroupsRequest,
): Promise<codecs.ListGroupsResponse> {
  const writer = new ByteWriter()
  codecs.writeListGroupsRequest(writer, request)
  const answers = await groups.askAll(caller, codecs.Api.ListGroups, writer.copy())
  return mergedPage(answers, request.limit)
}

/**
 * Each coordinator has listed its own groups in order, so the merged list is complete up to the earliest point where
 * one stopped.
 */
function mergedPage(answers: readonly Uint8Array[], limit: number): codecs.ListGroupsResponse {
  const parts = answers.map((answer) => codecs.readListGroupsResponse(new ByteReader(answer)))
  const ends = parts.flatMap(({ next }) => (next === '' ? [] : next)).sort(byUnits)
  const end = ends[0]
  const groups = parts
    .flatMap((part) => part.groups)
    .filter(({ group }) => end === undefined || byUnits(group, end) <= 0)
    .sort((one, other) => byUnits(one.group, other.group))
  const page = firstPage(groups, limit)
  return { groups: page.groups, next: page.next || (end ?? '') }
}

/** As the coordinators sort: by UTF-16 units. */
function byUnits(one: string, other: string): number {
  return one === other ? 0 : one < other ? -1 : 1
}
