/**
 * A row of the table of routes. The router, the checks, the OpenAPI document and the reference page come from it.
 * Runs on: front-end threads. Touches: types only.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { Call } from './call.js'

export type Method = 'GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'

/** The part of JSON Schema that routes use. */
export interface Schema {
  /** If absent, any value is allowed. */
  readonly type?: 'string' | 'integer' | 'number' | 'boolean' | 'object' | 'array' | 'null'
  readonly description?: string
  readonly enum?: readonly (string | number)[]
  readonly default?: string | number | boolean
  readonly minimum?: number
  readonly maximum?: number
  readonly maxLength?: number
  readonly maxItems?: number
  readonly items?: Schema
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly additionalProperties?: Schema
  /** Marks a secret, which errors never show. */
  readonly writeOnly?: boolean
  /** Only documented, never checked. */
  readonly anyOf?: readonly Schema[]
}

export interface Field extends Schema {
  readonly description: string
}

export interface BodyRow {
  readonly description: string
  /** By media type. */
  readonly content?: Readonly<Record<string, Schema>>
}

export interface AnswerRow extends BodyRow {
  /** Descriptions by name, such as `Stream-Next-Offset`. Pages of allowed origins may read these headers. */
  readonly headers?: Readonly<Record<string, string>>
}

export interface OwnRight {
  /** For the documentation: "read the stream". */
  readonly text: string
  /** Throws if the call's principal lacks the right. */
  check(call: Call): void
}

export interface Route {
  /** OpenAPI's operation id: `readRecords`. */
  readonly name: string
  /** The heading that it is listed under: `Records`. */
  readonly section: string
  /** A GET route also answers HEAD, unless the path has a route for that. */
  readonly method: Method
  /** `{name}` matches one segment. `{name*}` matches the rest, which may contain slashes and is never empty. */
  readonly path: string
  readonly summary: string
  readonly description?: string
  /**
   * Names the protocol message whose right is needed on the path's `{topic}` or `{group}`, or gives a custom check. It
   * is checked before the handler runs, and again for open calls when the tokens change. `public` needs no token.
   */
  readonly right: string | OwnRight
  /** Which quota of bytes counts its body or its answer. */
  readonly work?: 'produce' | 'consume' | undefined
  /** No quota makes it wait, because it keeps a worker's locks. Its time still counts. */
  readonly isNeverHeld?: boolean
  /** All fields are optional. A repeated, invalid or unlisted field gets 400. */
  readonly query?: Readonly<Record<string, Field>>
  /** For other projects' protocols. A route that changes something may ignore only fields that are empty or false. */
  readonly ignoresUnknownQuery?: boolean | 'ifOff'
  /** Descriptions by name. The handler checks the values. Pages of allowed origins may send these headers. */
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: BodyRow
  /** By status. */
  readonly answers: Readonly<Record<number, AnswerRow>>
  /** Errors besides those that any request may get: invalid fields, tokens and rights, limits, shutdown. */
  readonly errors: readonly ErrorName[]
  /** What it throws or rejects with goes to `call.fail`. */
  handle(call: Call): void | Promise<void>
}
