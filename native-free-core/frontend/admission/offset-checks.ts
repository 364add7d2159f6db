/**
 * Checks that the offsets in a commit belong to topics that the caller may read.
 * Runs on: front-end threads. Touches: the rings through FrontEndServices.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { refusals } from '#core/coordinators/group/refusals.js'
import type * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import { checkLogEnds } from './commit-rules.js'

const subscribeRow = rowOf('Subscribe')

/**
 * Returns the offsets of topics that the caller may not read, or undefined if it may read them all, which is the usual
 * case.
 */
export function unauthorizedOffsets(
  services: FrontEndServices,
  caller: Caller,
  offsets: readonly Pick<codecs.OffsetToCommit, 'topicId'>[],
): Set<object> | undefined {
  const { cluster, authorize } = services.context
  const { operation, resource } = subscribeRow
  const image = cluster.image()
  let hidden: Set<object> | undefined
  for (const one of offsets) {
    const topic = image.topicById(one.topicId)
    if (topic === undefined || authorize(caller.principal, operation, resource, topic.name)) continue
    // Log once per request, because it may name thousands.
    if (hidden === undefined) services.admission.rights.logRefusal(caller, subscribeRow, topic.name)
    hidden ??= new Set()
    hidden.add(one)
  }
  return hidden
}

/** For a transaction, which commits all offsets or none. A hidden topic looks like one that doesn't exist. */
export async function checkOffsets(
  services: FrontEndServices,
  caller: Caller,
  offsets: readonly codecs.OffsetToCommit[],
): Promise<void> {
  const hidden = unauthorizedOffsets(services, caller, offsets)
  const image = services.context.cluster.image()
  const missing = offsets.find((one) => hidden?.has(one) === true || image.topicById(one.topicId) === undefined)
  if (missing !== undefined) {
    const { code, message } = refusals.unknownPartition(missing.topicId, missing.partition)
    throw StreamBusError.fromCode(code, message)
  }
  await checkLogEnds(services, 'transaction', offsets, caller)
}
