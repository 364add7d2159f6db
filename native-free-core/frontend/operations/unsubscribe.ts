/**
 * Unsubscribe: ends a subscription.
 * Runs on: front-end threads. Touches: the caller's subscriptions.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { integer, u32 } from '../requests/json-rules.js'
import { subscriptionOf } from './credit.js'
import { type Operation, writeNothing } from './operation.js'

export const unsubscribe: Operation<codecs.UnsubscribeRequest, Record<string, never>> = {
  name: 'Unsubscribe',
  read: codecs.readUnsubscribeRequest,
  write: writeNothing,
  json: {
    rules: { subscription: integer(0, u32) },
    read: (fields) => ({ subscriptionId: fields['subscription'] as number }),
    write: (response) => response,
  },
  run(services, caller, { subscriptionId }) {
    services.admission.admit(caller, 'Unsubscribe')
    const subscription = subscriptionOf(caller, subscriptionId)
    caller.subscriptions.delete(subscriptionId)
    caller.usage.addSubscriptions(-1)
    services.context.router.subscriptions.remove(subscription)
    return {}
  },
}
