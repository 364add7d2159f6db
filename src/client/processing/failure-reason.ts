/**
 * Turns whatever a handler has thrown into a reason that names the cause.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Stacks and long messages are in the program's log. */
export const maxReasonLength = 1000
/** Causes may form a circle. */
const maxDepth = 4

/** Never throws, although a getter or a proxy may. */
export function reasonOf(thrown: unknown): string {
  let text = ''
  try {
    text = textOf(thrown, 0)
  } catch {
    // The text below has to do.
  }
  return text.slice(0, maxReasonLength).replace(/\p{Surrogate}/gu, '\ufffd') || 'the handler threw a value without text'
}

function textOf(thrown: unknown, depth: number): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown)
  if (StreamBusError.is(thrown) && depth === 0) return `${thrown.name}: ${thrown.message}`
  const { name, message, code, status, statusCode, statusText, response, cause, errors } = thrown as Record<
    string,
    unknown
  >
  const words = (...values: unknown[]): string[] =>
    values.filter((value) => value !== '' && (typeof value === 'string' || typeof value === 'number')).map(String)
  const inner = [cause ?? [], Array.isArray(errors) ? errors.slice(0, 3) : []].flat()
  const causes = depth < maxDepth ? inner.map((one) => textOf(one, depth + 1)) : []
  const head = words(depth > 0 && message ? '' : name, message).join(': ')
  const details: string[] = []
  const answered = (response as { readonly status?: unknown } | null | undefined)?.status
  for (const detail of [...causes, ...words(code, status, statusCode, statusText, answered)])
    if (![head, ...details].some((said) => said.includes(detail))) details.push(detail)
  if (head !== '') return details.length === 0 ? head : `${head} (${details.join(', ')})`
  const own = 'toString' in thrown && !Array.isArray(thrown) ? String(thrown as Error) : '[object '
  return own.startsWith('[object ') ? withFields(thrown, details) : own
}

/** The fields of a plain object may say more than its code. Those of a `Response` are getters, which JSON omits. */
function withFields(thrown: object, details: readonly string[]): string {
  const seen = new Set<unknown>()
  const json = JSON.stringify(thrown, (_, value: unknown) => {
    if (typeof value === 'bigint') return String(value)
    if (value instanceof Error) return textOf(value, maxDepth)
    if (typeof value !== 'object' || value === null) return value
    return seen.has(value) ? '...' : (seen.add(value), value)
  })
  return json === '{}' ? [thrown.constructor?.name, ...details].join(' ') : json
}
