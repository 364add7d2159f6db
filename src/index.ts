/**
 * The package `streambus`: what programs import.
 * Runs on: main thread of the program that imports it. Touches: nothing by itself.
 */
import type { Broker, BrokerOptions } from './broker/start-broker.js'

export * from './client/index.js'
export type { BrokerConfig } from '#core/base/config/broker-config.js'
export type { RecoveryReport } from '#core/threads/mailbox/control.js'
export type { AuditEntry } from '#core/frontend/auth/audit.js'
export type { Log } from './broker/process/log-sink.js'
export type { Broker, BrokerFacts, BrokerOptions } from './broker/start-broker.js'

/**
 * Starts a broker in this process, and resolves when it accepts connections.
 * @example
 * const broker = await startBroker({ temporary: true, port: 0 })
 * const client = await connect(`127.0.0.1:${broker.port}`)
 */
export async function startBroker(options: BrokerOptions = {}): Promise<Broker> {
  const broker = await import('./broker/start-broker.js')
  return broker.startBroker(options)
}
