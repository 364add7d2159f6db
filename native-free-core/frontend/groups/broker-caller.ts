/**
 * The caller of the requests that the broker itself sends to coordinators.
 * Runs on: front-end threads. Touches: nothing.
 */
import { theBroker } from '../auth/principal.js'
import type { CoordinatorCaller } from './group-proxy.js'

export const brokerCaller: CoordinatorCaller = {
  principal: theBroker,
  remoteAddress: '',
  isClosed: false,
  groupChanged: () => undefined,
}
