/**
 * PartialGroupLag and GetGroupHistory: a group's lag for display, now and over the last hour.
 * Runs on: front-end threads. Touches: the coordinators and shards through FrontEndServices, the history of lags.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { totalLagOf } from '#core/client/missing-partitions.js'
import { shown } from '#core/coordinators/common/names.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { partialLagOf } from '../groups/group-lag.js'
import { string } from '../requests/json-rules.js'
import type { Operation } from './operation.js'

export const partialGroupLag: Operation<codecs.PartialGroupLagRequest, codecs.PartialGroupLagResponse> = {
  name: 'PartialGroupLag',
  read: codecs.readPartialGroupLagRequest,
  write: codecs.writePartialGroupLagResponse,
  json: {
    rules: { group: string(0, fixedLimits.nameBytes) },
    read: (fields) => ({ group: fields['group'] as string }),
    write: ({ partitions }) => ({ partitions, missingPartitions: totalLagOf(partitions).missingPartitions }),
  },
  async run(services, caller, { group }) {
    services.admission.admit(caller, 'PartialGroupLag', group)
    if (services.groups.isEmpty) throw new StreamBusError('GROUP_ID_NOT_FOUND', `there is no group ${shown(group)}`)
    return { partitions: await partialLagOf(services, caller, group) }
  },
}

export const getGroupHistory: Operation<codecs.GetGroupHistoryRequest, codecs.GetGroupHistoryResponse> = {
  name: 'GetGroupHistory',
  read: codecs.readGetGroupHistoryRequest,
  write: codecs.writeGetGroupHistoryResponse,
  async run(services, caller, { group }) {
    services.admission.admit(caller, 'GetGroupHistory', group)
    const { agesMs, lagRecords, lagMs } = await services.lagSampler.past(caller.principal, group)
    const timeMs = Math.round(services.context.loop.timeMs())
    return { timesMs: agesMs.map((ageMs) => timeMs - ageMs), lagRecords, lagMs }
  },
}
