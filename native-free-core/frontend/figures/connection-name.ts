/**
 * The names by which people find a connection: `k12`, `kafka3`, `http7`, and with its broker `k12@2`.
 * Runs on: front-end threads, browsers. Touches: nothing.
 */

/** In the order in which lists show them. */
export const protocols = ['WebSocket', 'Kafka', 'HTTP', 'gRPC'] as const
export type Protocol = (typeof protocols)[number]

export function connectionName(protocol: string, connectionId: number, brokerId?: number): string {
  const name = `${protocol === 'WebSocket' ? 'k' : protocol.toLowerCase()}${connectionId}`
  return brokerId === undefined ? name : `${name}@${brokerId}`
}
