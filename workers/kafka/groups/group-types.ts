/**
 * Kafka's words for the kinds and states of groups.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { consumerProtocolType } from '#core/wire/kafka/consumer-protocol.js'

const classicPrefix = 'classic '

interface GroupTypes {
  readonly groupType: 'classic' | 'consumer' | 'share'
  readonly protocolType: string
}

export function typesOf(kind: string): GroupTypes {
  if (kind === 'share') return { groupType: 'share', protocolType: 'share' }
  if (kind.startsWith(classicPrefix)) return { groupType: 'classic', protocolType: kind.slice(classicPrefix.length) }
  if (kind === 'offsets') return { groupType: 'classic', protocolType: '' }
  return { groupType: 'consumer', protocolType: consumerProtocolType }
}

/** Our own states are those of KIP-848. */
export function classicStateOf(state: string): string {
  if (state === 'Assigning') return 'PreparingRebalance'
  return state === 'Reconciling' ? 'CompletingRebalance' : state
}
