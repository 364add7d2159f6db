/**
 * Builds a repeatable request from a message's API number and its two codecs.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { Call } from './connection.js'

type Write<Request> = (writer: Parameters<Call<unknown>['write']>[0], request: Request) => void

export function call<Request, Response>(
  api: number,
  write: Write<Request>,
  read: Call<Response>['read'],
): (request: Request) => Call<Response> {
  return (request) => ({ api, write: (writer) => write(writer, request), read, isRepeatable: true })
}
