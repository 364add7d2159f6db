/**
 * The two functions of the global JSON, and their versions that change no value.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { parseJson } from './parse-json.js'
import { stringifyJson } from './stringify-json.js'

export interface JsonFormat {
  parse(text: string): unknown
  stringify(value: unknown): string | undefined
}

export const exactJson: JsonFormat = { parse: parseJson, stringify: stringifyJson }
