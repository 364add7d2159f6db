/**
 * Adds the check for missed deletions to the three ways to subscribe.
 * Runs on: front-end threads. Touches: the shards (reads), the new subscription.
 */
import { isCompacted } from '#core/base/config/topic-config.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { compactedOfToken, isResumeToken } from '#core/client/resume-token.js'
import { ReaderHistory } from '#core/client/subscription.js'
import { readReaderState, writeReaderState } from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import { checkDeletions, hasMissedDeletions } from '../reads/missed-deletions.js'
import { integer, type JsonFields, optional } from '../requests/json-rules.js'
import type { PartitionState } from '../shards/shard-queries.js'
import type { Operation } from './operation.js'
import { subscribeDecoded, subscribeFiltered } from './subscribe-filtered.js'
import { subscribe, type Subscribed, type SubscribeRequest } from './subscribe.js'

/** Without it, a request isn't checked. A response has it if the request had, and the topic is compacted. */
interface Checked {
  readonly compactedOffset?: number | undefined
}

const row = rowOf('Subscribe')

export const checkedSubscribe = checked(subscribe)
export const checkedSubscribeFiltered = checked(subscribeFiltered)
export const checkedSubscribeDecoded = checked(subscribeDecoded)

function checked<Request extends SubscribeRequest>(
  plain: Operation<Request, Subscribed>,
): Operation<Request & Checked, Subscribed & Checked> {
  const json = plain.json!
  return {
    ...plain,
    read: (body) => ({ ...plain.read(body), ...(body.remainingBytes > 0 && readReaderState(body)) }),
    write(body, response) {
      const { compactedOffset } = response
      plain.write(body, response)
      if (compactedOffset !== undefined) writeReaderState(body, { compactedOffset })
    },
    json: {
      rules: { ...json.rules, compactedOffset: optional(integer(0)) },
      read: (fields, ...rest) => ({ ...json.read(fields, ...rest), compactedOffset: compactedOffsetIn(fields) }),
      write: (response, ...rest) => ({ ...json.write(response, ...rest), compactedOffset: response.compactedOffset }),
    },
    run(services, caller, request) {
      const { partitionId, offset, compactedOffset: presented } = request
      const place = services.context.cluster.image().partitionById(partitionId)
      if (presented === undefined || place === undefined || !isCompacted(place.topic.configs)) {
        return plain.run(services, caller, request)
      }
      services.admission.rights.requireForPartition(caller, row, partitionId)
      const describe = () => services.questions.of(caller).describe(partitionId)
      return describe().then(async (state) => {
        const reader = { partition: place.partition.partition, offset, compactedOffset: presented }
        const compactedOffset = checkDeletions(place.topic, state, reader)
        const subscribed = await plain.run(services, caller, request)
        subscribed.subscription.recheck = (nextOffset) => recheck(describe, nextOffset, compactedOffset)
        return { ...subscribed, compactedOffset }
      })
    },
  }
}

function compactedOffsetIn({ from, partition, compactedOffset }: JsonFields): number {
  if (typeof from === 'string' && isResumeToken(from)) return compactedOfToken(from)[Number(partition)] ?? 0
  return Number(compactedOffset ?? ReaderHistory.none)
}

/** Tombstones may expire while a subscriber is connected, but takes no records. */
async function recheck(describe: () => Promise<PartitionState>, offset: number, compacted: number): Promise<number> {
  try {
    return hasMissedDeletions(await describe(), offset, compacted) ? errorTable.OFFSET_OUT_OF_RANGE.code : 0
  } catch (error) {
    return StreamBusError.from(error).code
  }
}
