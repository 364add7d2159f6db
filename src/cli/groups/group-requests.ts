/**
 * Group requests that `client.admin()` lacks, and better errors for wrong group names.
 * Runs on: main. Touches: the client.
 */
import type { QueueDescription } from '#src/client/index.js'
import { refusals } from '#core/coordinators/group/refusals.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import {
  Api,
  type GroupInfo,
  type GroupLagSummary,
  readGroupLagResponse,
  readGroupLagsResponse,
  writeGroupLagRequest,
  writeGroupLagsRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { totalLagOf } from '#core/client/missing-partitions.js'
import { aliasOf, resolveAlias } from '#core/base/text/name-alias.js'
import { archiveIn } from '../archive/archive-session.js'
import type { CallOptions, Client, TopicPartition } from '#src/client/index.js'
import { visibleStatus } from '#src/client/visible-status.js'

/** The groups that are furthest behind, as the broker saw them some seconds ago. */
export async function worstGroups(
  client: Client,
  request: { readonly prefix: string; readonly limit: number },
  options: CallOptions = {},
): Promise<readonly GroupLagSummary[]> {
  const call = {
    api: Api.GroupLags,
    write: (writer: Parameters<typeof writeGroupLagsRequest>[0]) => writeGroupLagsRequest(writer, request),
    read: readGroupLagsResponse,
    isRepeatable: true,
  }
  return (await client.connection.request(call, options)).groups
}

export interface GroupRow extends GroupInfo {
  /** Undefined if the broker has not sampled this group yet. */
  readonly lagRecords: number | undefined
  readonly lagMs: number | undefined
  /** Otherwise `lagRecords` is an upper bound. */
  readonly isExact?: boolean | undefined
  /** Only if some can't be reached. The lag is then -1. */
  readonly missingPartitions?: readonly TopicPartition[]
}

/** Each group costs a request of its own. With more groups than this, the broker's own samples are used. */
const maxAsked = 100
const maxAtOnce = 10
const maxWorst = 1000

/** Returns the groups, furthest behind first. */
export async function groupRows(client: Client, prefix: string): Promise<GroupRow[]> {
  const groups = await client.admin().listGroups({ prefix })
  const rows: GroupRow[] = []
  if (groups.length > maxAsked) {
    const worst = await worstGroups(client, { prefix, limit: maxWorst })
    const known = new Map(worst.map((one) => [one.group, one]))
    for (const info of groups) {
      const { lagRecords, lagMs, isExact } = known.get(info.group) ?? {}
      rows.push({ ...info, lagRecords, lagMs, isExact })
    }
  } else {
    for (let at = 0; at < groups.length; at += maxAtOnce) {
      rows.push(...(await Promise.all(groups.slice(at, at + maxAtOnce).map((info) => withLag(client, info)))))
    }
  }
  return rows.sort((a, b) => (b.lagMs ?? -1) - (a.lagMs ?? -1) || (a.group < b.group ? -1 : 1))
}

async function withLag(client: Client, info: GroupInfo): Promise<GroupRow> {
  const { group } = info
  const call = {
    api: Api.PartialGroupLag,
    write: (writer: Parameters<typeof writeGroupLagRequest>[0]) => writeGroupLagRequest(writer, { group }),
    read: readGroupLagResponse,
    isRepeatable: true,
  }
  try {
    const { missingPartitions, ...lag } = totalLagOf((await client.connection.request(call)).partitions)
    return { ...info, ...lag, ...(missingPartitions.length > 0 && { missingPartitions }) }
  } catch (error) {
    // It was deleted meanwhile.
    if (StreamBusError.from(error).name !== 'GROUP_ID_NOT_FOUND') throw error
    return { ...info, lagRecords: undefined, lagMs: undefined }
  }
}

/** Returns the group that the user means: `group list` shows an alias for a name that can't be typed. */
export function groupNamed(client: Client, typed: string): Promise<string> {
  return resolveAlias(typed, async (prefix) => (await client.admin().listGroups({ prefix })).map(({ group }) => group))
}

/** Throws GROUP_ID_NOT_FOUND before a mistyped name creates a group. */
export async function requireGroup(client: Client, group: string, otherwise = ''): Promise<void> {
  try {
    await explained(client, group, client.admin().describeGroup(group, { partial: true }))
  } catch (error) {
    if (!StreamBusError.is(error) || error.name !== 'GROUP_ID_NOT_FOUND') throw error
    throw new StreamBusError(error.name, error.message, { remedy: `${error.remedy}${otherwise}` })
  }
}

/** Adds a remedy to an error about a group. */
export async function explained<Result>(client: Client, group: string, body: Promise<Result>): Promise<Result> {
  try {
    return await body
  } catch (error) {
    if (!StreamBusError.is(error)) throw error
    if (error.name === 'GROUP_ID_NOT_FOUND') throw await noGroup(client, group)
    if (error.name === 'NON_EMPTY_GROUP') throw inUse(error)
    throw error
  }
}

/** Returns what a user should know about groups if this cluster is a standby. */
export async function standbyAdvice(client: Client): Promise<string | undefined> {
  const status = await visibleStatus(client).catch(() => ({}))
  if (archiveIn(status)?.archive.region.role !== 'standby') return undefined
  return "This cluster is a standby. It gets the primary's groups when it takes over."
}

/** Resolves with undefined for any other name. */
export function queueNamed(client: Client, name: string): Promise<QueueDescription | undefined> {
  return client
    .queue(name)
    .describe()
    .catch(() => undefined)
}

async function noGroup(client: Client, group: string): Promise<StreamBusError> {
  if ((await queueNamed(client, group)) !== undefined) return refusals.isQueue(group)
  const names = (await client.admin().listGroups()).map((one) => aliasOf(one.group))
  const nearest = nearestOf(aliasOf(group), names)
  return new StreamBusError('GROUP_ID_NOT_FOUND', `there is no group "${group && aliasOf(group)}"`, {
    remedy:
      (await standbyAdvice(client)) ??
      (nearest !== undefined
        ? `Did you mean "${nearest}"?`
        : names.length === 0
          ? 'There are no groups yet. Start one with `streambus consume TOPIC --group NAME`.'
          : 'See `streambus group list`.'),
  })
}

function inUse({ message, cause }: StreamBusError): StreamBusError {
  return new StreamBusError('NON_EMPTY_GROUP', message, {
    cause,
    remedy: 'Stop its consumers first: they would go on from where they are. `streambus group describe` names them.',
  })
}
