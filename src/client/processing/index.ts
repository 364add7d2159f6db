/**
 * The code that a page loads only if it uses consumer groups or `run`. In the packages, it is a separate file next to
 * the browser client.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { ConsumerDriver, DrivenConsumer } from './consumer-driver.js'
import { GroupMember } from './group-member.js'
import { PatternReader } from './pattern-reader.js'

export { ConsumerRun } from './consumer-run.js'

/** Throws USAGE. */
export function driverOf(consumer: DrivenConsumer): ConsumerDriver {
  const { group, name } = consumer.options
  return group === undefined && name === undefined ? new PatternReader(consumer) : new GroupMember(consumer)
}
