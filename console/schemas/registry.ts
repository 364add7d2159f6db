/**
 * Asks the schema registry.
 * Runs on: browsers. Touches: the broker, over HTTP.
 */
import { callHttp, type HttpOptions } from '../store/http.js'

export async function askRegistry<Value>(path: string, options: HttpOptions): Promise<Value> {
  return (await callHttp(`/registry${path}`, options)).json()
}

export const subjectPath = (subject: string): string => `/subjects/${encodeURIComponent(subject)}`

/** Returns the topic's subjects, also deleted ones. If the registry doesn't answer, it has none. */
export async function subjectsOf(topic: string, signal: AbortSignal): Promise<string[]> {
  const path = `/subjects?deleted=true&subjectPrefix=${encodeURIComponent(topic)}-`
  const subjects = await askRegistry<string[]>(path, { signal }).catch(() => [])
  return subjects.filter((one) => one.lastIndexOf('-') === topic.length)
}
