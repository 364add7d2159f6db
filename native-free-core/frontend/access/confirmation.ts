/**
 * Asks the other brokers whether they have applied a change of rows.
 * Runs on: main. Touches: the peers.
 */
import { isCount, isFlag } from '#core/base/text/json-shape.js'
import type { Principal } from '../auth/principal.js'
import type { BrokerQuery } from '../figures/other-brokers.js'
import type { OperationContext } from '../front-end-services.js'
import type { RowsChanged } from './row-documents.js'

/** The asking broker gives up after a second. */
const patienceMs = 900
const pollMs = 5

/** A broker reviews its connections in the same turn in which its image changes. */
export const appliedQuery: BrokerQuery<number, boolean> = {
  subject: 'rowsApplied',
  isRequest: isCount,
  isAnswer: isFlag,
  async answer({ context: { cluster, loop } }, _principal, version) {
    const untilMs = loop.nowMs() + patienceMs
    while (cluster.image().version < version && loop.nowMs() < untilMs) {
      await new Promise<void>((resolve) => loop.after(pollMs, resolve))
    }
    return cluster.image().version >= version
  },
}

/** Resolves within a second, with the brokers that may lack a change that this one has. */
export async function unconfirmedBrokers(
  { cluster, figures }: OperationContext,
  principal: Principal,
): Promise<RowsChanged['unconfirmed']> {
  const { answers, missing } = await figures.others.ask(appliedQuery, principal, cluster.image().version)
  const behind = [...answers].flatMap(([brokerId, hasApplied]) => (hasApplied ? [] : { brokerId, reason: 'behind' }))
  return [...missing, ...behind].sort((one, other) => one.brokerId - other.brokerId)
}
