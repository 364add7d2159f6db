/**
 * Decodes a settings file, for callers that report errors as INVALID_CONFIG.
 * Runs on: main, the command line. Touches: the bytes it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { settingsText } from '#core/base/text/text-reader.js'
import { ConfigError } from './config-problems.js'

/** See `settingsText`. */
export function configText(bytes: Uint8Array, file: string, fallback?: 'latin1'): string {
  try {
    return settingsText(bytes, file, fallback)
  } catch (error) {
    const { message, remedy } = StreamBusError.from(error)
    throw new ConfigError([{ place: '', message }], remedy)
  }
}

/** Finds the first character that looks like a space but isn't one in YAML. Call it when parsing has failed. */
export function findLookalikeSpace(text: string): { readonly position: number; readonly message: string } | undefined {
  const found = /^[ -]*\t(?=[ \t]*[^\s#])|^[^#"'\n]*?\u00a0/m.exec(text)
  if (found === null) return undefined
  const what = found[0].endsWith('\t') ? 'the line is indented with a tab' : 'this is a no-break space'
  return { position: found.index + found[0].length - 1, message: `${what}; use ordinary spaces` }
}
