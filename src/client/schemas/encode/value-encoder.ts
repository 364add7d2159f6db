/**
 * What `produce` and the console need of a schema, whatever its format.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { CellKinds } from './cell-json.js'

export interface ValueEncoder {
  /** Returns the value in Confluent's wire format. Throws if the JSON doesn't fit. */
  encode(json: Uint8Array): Uint8Array
  /** What a top-level field takes. */
  kindsOf(column: string): CellKinds
}

export interface SchemaSource {
  readonly id: number
  /** For Protobuf, this and the imports are descriptors in base64. */
  readonly text: string
  /** Each comes after those that it needs. */
  readonly imports: readonly { readonly name: string; readonly text: string }[]
}
