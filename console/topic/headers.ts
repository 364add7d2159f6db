/**
 * Parses the headers that the user types.
 * Runs on: browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

type Header = readonly [name: string, value: string]

/** `source=console, trace=4711`. A comma belongs to a value unless a name follows it. */
export function headersOf(text: string): Header[] {
  return text
    .split(/,\s*(?=[^=,]+=)/)
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => {
      const at = part.indexOf('=')
      return at < 0 ? [part, ''] : [part.slice(0, at).trim(), part.slice(at + 1).trim()]
    })
}

/** Throws USAGE for a likely mistake: a header without a name, or a word without `=`. */
export function checkHeaders(text: string): void {
  for (const part of text.split(/,\s*(?=[^=,]+=)/).map((one) => one.trim())) {
    if (part === '' || part.indexOf('=') > 0) continue
    throw new StreamBusError('USAGE', `“${part}” is not a header`, {
      remedy: 'Write name=value; the value may be empty. Nothing was sent.',
    })
  }
}
