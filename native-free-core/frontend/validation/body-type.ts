/**
 * What the Content-Type of a request says about its body.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { Call } from '../http/call.js'

/** JSON Lines has no registered type, so every tool has its own name for it. */
const jsonLinesType = /^(application|text)\/(x-)?(nd-?json|ldjson|jsonl|json-?lines)$/

export function bodyKindOf(call: Call): 'json' | 'lines' | 'other' {
  const type = call.header('content-type')?.split(';')[0]!.trim().toLowerCase() ?? ''
  if (type === 'application/json') return 'json'
  return jsonLinesType.test(type) ? 'lines' : 'other'
}

/** Returns the body's charset, or undefined if it is UTF-8 or not given. */
export function charsetOf(call: Call): string | undefined {
  const charset = /;\s*charset\s*=\s*"?([\w.:-]+)/i.exec(call.header('content-type') ?? '')?.[1]
  return charset === undefined || /^(utf-?8|(us-)?ascii)$/i.test(charset) ? undefined : charset
}
