/**
 * The frames of streambus.streams.v1, which carries many requests about streams over one WebSocket. A frame is one line
 * of JSON, followed by bytes. docs/reference/protocol-streams.md describes the messages.
 * Runs on: main, clients, browsers. Touches: nothing.
 */
export const tunnelSubprotocol = 'streambus.streams.v1'

/** A response pauses when this much of it has been sent and not credited. */
export const tunnelWindowBytes = 64 * 1024

export type TunnelHeaders = Readonly<Record<string, string>>

export interface RequestHead {
  readonly method: string
  /** Path and query. */
  readonly target: string
  readonly headers: TunnelHeaders
}

export type ClientMessage =
  | { readonly op: 'admit'; readonly id: number; readonly token: string }
  | ({ readonly op: 'request'; readonly id: number } & RequestHead)
  | { readonly op: 'credit'; readonly id: number; readonly bytes: number }
  | { readonly op: 'cancel'; readonly id: number }
  | { readonly op: 'ping' }

export type BrokerMessage =
  | { readonly op: 'hello'; readonly maxBodyBytes: number }
  | { readonly op: 'admitted' | 'pong' }
  | { readonly op: 'answer' | 'begin'; readonly id: number; readonly status: number; readonly headers: TunnelHeaders }
  | { readonly op: 'data' | 'end' | 'abort'; readonly id: number }
  | { readonly op: 'failure'; readonly status: number }

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const lineFeed = 10

export function tunnelFrame(message: ClientMessage | BrokerMessage, body: Uint8Array | string = ''): Uint8Array {
  const line = `${JSON.stringify(message)}\n`
  return typeof body === 'string' ? encoder.encode(line + body) : joinBytes([encoder.encode(line), body])
}

/** `message` is unchecked, and `body` is a view of the frame. Throws an Error. */
export function readTunnelFrame(frame: Uint8Array, maxLineBytes: number): { message: unknown; body: Uint8Array } {
  const end = frame.subarray(0, maxLineBytes).indexOf(lineFeed)
  if (end < 0) throw new Error(`there is no line feed in its first ${maxLineBytes} bytes`)
  return { message: JSON.parse(decoder.decode(frame.subarray(0, end))), body: frame.subarray(end + 1) }
}

export function joinBytes(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const joined = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let position = 0
  for (const part of parts) {
    joined.set(part, position)
    position += part.length
  }
  return joined
}
