/**
 * Runs a command with a client, and makes its errors more helpful with what the client knows.
 * Runs on: main. Touches: the client.
 */
import { missingText } from '#core/client/missing-partitions.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { checkTopicName } from '#core/cluster/metadata/topic-name.js'
import { type Client, connect, type ConnectOptions } from '#src/client/index.js'
import { quoted } from './command-line.js'
import type { Invocation } from './environment.js'
import { notice } from './output.js'
import { renewingTarget } from './renewing-target.js'
import { isAuditCopyName, isReservedTopicName, missingTopic } from '#core/cluster/metadata/internal-topics.js'

/**
 * Connects, runs `body`, and closes. Reports a lost connection on stderr. `whenRefused` is called if the broker refuses
 * a reconnection, for example because the token was revoked.
 */
export function withClient<Result>(
  invocation: Invocation,
  body: (client: Client) => Promise<Result>,
  whenRefused?: (error: StreamBusError) => void,
): Promise<Result> {
  return withOptions({}, invocation, body, whenRefused)
}

/** `withClient` for a command about one broker. No other broker of its cluster answers in its place. */
export function withBroker<Result>(invocation: Invocation, body: (client: Client) => Promise<Result>): Promise<Result> {
  return withOptions({ discover: false }, invocation, body)
}

async function withOptions<Result>(
  options: ConnectOptions,
  invocation: Invocation,
  body: (client: Client) => Promise<Result>,
  whenRefused: (error: StreamBusError) => void = () => undefined,
): Promise<Result> {
  const client = await connect({
    ...renewingTarget(invocation),
    ...options,
    clientName: invocation.environment.name,
    onThrottle: throttleReporter(invocation),
    onStateChange: stateReporter(invocation, () => client.server, whenRefused),
  })
  try {
    return await body(client)
  } finally {
    await client.close()
  }
}

function throttleReporter(invocation: Invocation): (message: string) => void {
  const reported = new Set<string>()
  return (message) => {
    if (!reported.has(message)) notice(invocation, `slowed down, because ${message}`)
    reported.add(message)
  }
}

function stateReporter(
  invocation: Invocation,
  server: () => string,
  whenRefused: (error: StreamBusError) => void,
): (state: 'connected' | 'lost' | 'refused', error?: StreamBusError) => void {
  let wasLost = false
  return (state, error) => {
    if (state === 'lost')
      notice(invocation, `lost the connection to ${server()} (${error?.message}); connecting again ...`)
    else if (state === 'refused') whenRefused(error!)
    else if (wasLost) notice(invocation, `connected to ${server()} again`)
    wasLost = state === 'lost'
  }
}

/**
 * Checks a topic before it is used. Throws UNKNOWN_TOPIC_OR_PARTITION with the nearest name, or
 * TOPIC_AUTHORIZATION_FAILED. It asks for the topic by name, because lists omit what the caller may not see.
 */
export async function requireTopic(invocation: Invocation, client: Client, name: string): Promise<void> {
  await withSuggestion(invocation, client, name, client.admin().listOffsets(name, 'latest', { partitions: [] }))
}

/** Adds the nearest name to an error about an unknown topic. */
export async function withSuggestion<Result>(
  invocation: Invocation,
  client: Client,
  name: string,
  body: Promise<Result>,
): Promise<Result> {
  try {
    return await body
  } catch (error) {
    if (!StreamBusError.is(error) || error.name !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error
    const names = (await client.admin().listTopics()).map((topic) => topic.name)
    throw names.includes(name) ? error : noTopic(invocation, name, names)
  }
}

function noTopic(invocation: Invocation, name: string, names: readonly string[]): StreamBusError {
  // For a name that no topic can have, such as a wildcard, this says what is wrong with it.
  checkTopicName(name)
  if (isReservedTopicName(name)) return missingTopic(name, `there is no topic "${name}"`)
  const nearest = nearestOf(name, names)
  if (isAuditCopyName(name)) {
    const remedy =
      nearest === undefined ? 'A restore keeps old audit entries in such a topic.' : `Did you mean "${nearest}"?`
    return new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic "${name}"`, { remedy })
  }
  const create = `${invocation.typed} topic create ${quoted(name)}`
  return new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic "${name}"`, {
    remedy: nearest === undefined ? `Create it: ${create}` : `Did you mean "${nearest}"? Or create it: ${create}`,
  })
}

/** Ends a command that has printed a partial description, so that a script doesn't take it for the whole. */
export function requireAllPartitions(missing: Parameters<typeof missingText>[0]): void {
  if (missing.length === 0) return
  throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `the figures are incomplete: ${missingText(missing)}`, {
    remedy: '`streambus cluster status` shows which brokers are down.',
  })
}
