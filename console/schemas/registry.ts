/**
 * Asks the schema registry.
 * Runs on: browsers. Touches: the broker, over HTTP.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { currentToken } from '../frame/session.js'

export async function askSubjects<Value>(rest: string, signal: AbortSignal): Promise<Value> {
  const token = await currentToken()
  const headers = token ? { authorization: `Bearer ${token}` } : {}
  const answer = await fetch(`/v1/registry/subjects${rest}`, { headers, signal })
  const value = await answer.json()
  if (!answer.ok) throw new StreamBusError(value.name, value.message, { remedy: '' })
  return value
}

/** If the registry doesn't answer, the topic's records are shown as they are stored. */
export async function hasSubject(topic: string, signal: AbortSignal): Promise<boolean> {
  const query = `?deleted=true&subjectPrefix=${encodeURIComponent(topic)}-`
  const subjects = await askSubjects<string[]>(query, signal).catch(() => [])
  return subjects.some((one) => one.lastIndexOf('-') === topic.length)
}
