/**
 * The two functions of the global JSON, and their versions that change no value.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { parseJson } from './parse-json.js'
import { jsonTextOf } from './stringify-json.js'

export interface JsonFormat {
  parse(text: string): unknown
  stringify(value: unknown): string | undefined
}

export const exactFormat: JsonFormat = { parse: parseJson, stringify: jsonTextOf }

/** Pages get the global JSON, because ours would add 1.2 kB to each. They can import the codec `exactJson`. */
export function defaultFormat(): JsonFormat {
  let format: JsonFormat = JSON
  // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
  nodeOnly: format = exactFormat
  return format
}
