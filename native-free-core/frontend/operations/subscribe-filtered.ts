/**
 * SubscribeFiltered and SubscribeDecoded: send the records of a partition that match a filter.
 * Runs on: front-end threads. Touches: the caller's subscriptions, the filters' thread.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { string } from '../requests/json-rules.js'
import { senderOf } from '../auth/principal.js'
import type { Operation } from './operation.js'
import { addSubscription, subscribe, type Subscribed, type SubscribeRequest } from './subscribe.js'

export interface FilteredRequest extends SubscribeRequest {
  readonly filter: string
  readonly decode?: boolean | undefined
}

const { filterCharacters } = fixedLimits

export const subscribeFiltered: Operation<FilteredRequest, Subscribed> = {
  name: 'SubscribeFiltered',
  read: codecs.readSubscribeFilteredRequest,
  write: codecs.writeSubscribeFilteredResponse,
  json: {
    ...subscribe.json!,
    rules: { ...subscribe.json!.rules, filter: string(0, filterCharacters) },
    read: (fields, services, caller) => ({
      ...subscribe.json!.read(fields, services, caller),
      filter: fields['filter'] as string,
    }),
  },
  run(services, caller, request) {
    const { filter, decode, partitionId } = request
    if (filter.length > filterCharacters) {
      const what = `the filter has ${filter.length} characters; expected at most ${filterCharacters}`
      throw new StreamBusError('INVALID_FILTER', what)
    }
    const { context } = services
    return addSubscription(
      services,
      caller,
      request,
      async ({ topic, partition: { partition } }, offset, endOffset) => {
        const search = { filter, ...(decode === true && { decode }), partitionId, partition, offset, endOffset }
        const source = await context.filters.open(search, senderOf(caller), caller.account)
        source.decode = async (batches, from) =>
          (await context.loadRegistry()).records.decode(caller, topic.name, batches, from)
        return source
      },
    )
  },
  answered: (services, response) => subscribe.answered!(services, response),
}

export const subscribeDecoded: Operation<FilteredRequest, Subscribed> = {
  ...subscribeFiltered,
  name: 'SubscribeDecoded',
  run: (services, caller, request) => subscribeFiltered.run(services, caller, { ...request, decode: true }),
}
