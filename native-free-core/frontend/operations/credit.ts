/**
 * Credit: allows the broker to send more of a subscription.
 * Runs on: front-end threads. Touches: the subscription.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import { integer, u32 } from '../requests/json-rules.js'
import type { Subscription } from '../reads/subscriptions.js'
import { type Operation, writeNothing } from './operation.js'

export const credit: Operation<codecs.CreditRequest, Record<string, never>> = {
  name: 'Credit',
  read: codecs.readCreditRequest,
  write: writeNothing,
  json: {
    rules: { subscription: integer(0, u32), creditBytes: integer(1, u32) },
    read: (fields) => ({
      subscriptionId: fields['subscription'] as number,
      creditBytes: fields['creditBytes'] as number,
    }),
    write: (response) => response,
  },
  run(services, caller, { subscriptionId, creditBytes }) {
    services.admission.admit(caller, 'Credit')
    const subscription = subscriptionOf(caller, subscriptionId)
    // Credit is negative after an oversized batch. A grant of that batch's size must pass, even though it exceeds the
    // maximum.
    checkCredit(services, creditBytes, subscription.creditBytes)
    subscription.grant(creditBytes)
    services.context.router.subscriptions.resume(subscription)
    return {}
  },
  /** Credit that can't be granted ends the subscription, with the reason. */
  failed(services, caller, { subscriptionId }, error) {
    const subscription = caller.subscriptions.get(subscriptionId)
    // It may have ended while the message was on its way.
    if (subscription === undefined) return
    services.context.router.subscriptions.end(subscription, StreamBusError.from(error).code, -1)
  },
}

export function checkCredit(services: FrontEndServices, creditBytes: number, heldBytes: number): void {
  const { maxCreditBytes } = services.context.config
  if (creditBytes >= 1 && creditBytes + heldBytes <= maxCreditBytes) return
  throw new StreamBusError(
    'INVALID_CREDIT',
    `creditBytes is ${creditBytes} on top of ${heldBytes}; expected 1 to ${maxCreditBytes} together`,
  )
}

export function subscriptionOf(caller: Caller, id: number): Subscription {
  const subscription = caller.subscriptions.get(id)
  if (subscription !== undefined) return subscription
  throw new StreamBusError('UNKNOWN_SUBSCRIPTION', `there is no subscription ${id} on this connection`)
}
