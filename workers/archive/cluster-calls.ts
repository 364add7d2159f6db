/**
 * How the archivist reaches the rest of its cluster: the archive workers of all brokers, coordinators, the metadata.
 * Runs on: the archive worker. Touches: the port to main.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ArchivePlan, regionOf } from '#core/cluster/metadata/archive-image.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import {
  type Answered,
  type Asked,
  type MessageName,
  transactionMessages,
} from '#core/coordinators/transaction/messages.js'
import type { BrokerCalls } from './archive-node.js'
import type { ArchiveHost } from './host.js'
import { assertRegionChange, checkInvariants } from './invariants.js'
import { problemOf } from './refusal.js'

export type CallName = keyof BrokerCalls
export type ArgsOf<Name extends CallName> = Parameters<BrokerCalls[Name]>[0]
export type ResultOf<Name extends CallName> = Awaited<ReturnType<BrokerCalls[Name]>>

export interface Answers<Result> {
  readonly results: readonly Result[]
  /** The broker that returned each result. */
  readonly brokerIds: readonly number[]
  /** Each broker that refused has a problem. One that is down has none, because others soon lead its partitions. */
  readonly problems: readonly ArchiveProblem[]
}

export async function askAll<Name extends CallName>(
  host: ArchiveHost,
  name: Name,
  args: ArgsOf<Name>,
  timeoutMs: number,
): Promise<Answers<ResultOf<Name>>> {
  const results: ResultOf<Name>[] = []
  const brokerIds: number[] = []
  const problems: ArchiveProblem[] = []
  const askOne = async ({ brokerId }: { readonly brokerId: number }): Promise<void> => {
    try {
      results.push((await host.ask(brokerId, name, args, timeoutMs)) as ResultOf<Name>)
      brokerIds.push(brokerId)
    } catch (error) {
      const isAway = ['NETWORK_EXCEPTION', 'SHUTTING_DOWN', 'STARTING'].includes(StreamBusError.from(error).name)
      if (!isAway) problems.push(problemOf(`Broker ${brokerId} can't use the archive`, error))
    }
  }
  const { brokers, cluster } = host.image()
  await Promise.all((cluster === undefined ? [host.config] : brokers).map(askOne))
  return { results, brokerIds, problems }
}

export async function askCoordinator<Name extends MessageName>(
  host: ArchiveHost,
  partitionId: number,
  name: Name,
  asked: Asked<Name>,
): Promise<Answered<Name>> {
  const { api, request, response } = transactionMessages[name]
  return decode(response, await host.coordinate(partitionId, api, encode(request, asked)))
}

export function revisionOf(host: ArchiveHost): number {
  return host.image().archive?.revision ?? 0
}

/** Changes parts of the plan, unless it has changed since `archiveRevision`. */
export function changePlan(
  host: ArchiveHost,
  archiveRevision: number,
  changes: ArchivePlan,
  more: { readonly parent?: string; readonly producerIdFloor?: number } = {},
): Promise<void> {
  const { restore, region } = host.image().archive ?? {}
  const plan = { restore, region, ...changes }
  // Under another revision, the image doesn't show the region that this plan replaces.
  if (archiveRevision === revisionOf(host)) {
    const after = regionOf({ archive: { ...plan, revision: archiveRevision } })
    checkInvariants(host, () => assertRegionChange(regionOf(host.image()), after))
  }
  return host.change({ type: 'noteArchive', version: 1, archiveRevision, plan, ...more })
}

/** Producers of the replaced cluster may still run, with ids that it gave out after its last point. */
export function producerIdFloorOf({ nextProducerId }: { readonly nextProducerId: number }): number {
  return nextProducerId + 10_000_000
}
