/**
 * The full definition of one client message: its forms on both subprotocols, its limits, and what it does. Its right is
 * in its row of the protocol table.
 * Runs on: front-end threads. Touches: types only.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { JsonFields, JsonRules } from '../requests/json-rules.js'

/**
 * The part that Produce and Fetch share with the other messages. Those two carry batches, and sessions call them
 * directly.
 */
export interface Message {
  /** As the protocol table calls it. */
  readonly name: string
  /** The form on streambus.json.v1, where the name starts in lower case. Absent if it isn't offered there. */
  readonly json?: { readonly rules: JsonRules }
}

export interface Operation<Request = unknown, Response = unknown> extends Message {
  /** The bodies of streambus.v1. */
  read(body: ByteReader): Request
  write(body: ByteWriter, response: Response): void
  readonly json?: JsonForm<Request, Response>
  /** Throws StreamBusError, or rejects with it. */
  run(services: FrontEndServices, caller: Caller, request: Request): Response | Promise<Response>
  /** Called once the answer is on its way. */
  answered?(services: FrontEndServices, response: Response): void
  /** Only for a message without an answer on streambus.v1: called instead of answering with the error. */
  failed?(services: FrontEndServices, caller: Caller, request: Request, error: unknown): void
}

export interface JsonForm<Request, Response> {
  readonly rules: JsonRules
  /** Topics and partitions are given by name here, which requires the right to describe them. */
  read(fields: JsonFields, services: FrontEndServices, caller: Caller): Request
  write(response: Response, fields: JsonFields, caller: Caller): object
}

/** Writes the body of an answer without fields. */
export const writeNothing = (): void => undefined
