/**
 * Checks what a client sends on streambus.streams.v1, and writes the frame that ends such a connection.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { problemHeaders, problemText, shown } from '#core/frontend/validation/problem.js'
import { type ClientMessage, readTunnelFrame, tunnelFrame } from '#core/wire/protocol/tunnel-frame.js'

type Check = (value: unknown) => boolean

const isCount: Check = (value) => Number.isSafeInteger(value) && Number(value) >= 0
/** Routes rely on getting only what an HTTP parser would let through. */
const isText: Check = (value) => typeof value === 'string' && /^[ -~]*$/.test(value)
const isHeaders: Check = (value) => typeof value === 'object' && value !== null && Object.values(value).every(isText)

const fieldsByOp = new Map<unknown, Readonly<Record<string, Check>>>([
  ['admit', { id: isCount, token: isText }],
  ['request', { id: isCount, method: isText, target: isText, headers: isHeaders }],
  ['credit', { id: isCount, bytes: isCount }],
  ['cancel', { id: isCount }],
  ['ping', {}],
])

/** Throws MALFORMED_FRAME. */
export function readClientFrame(frame: Uint8Array): { message: ClientMessage; body: Uint8Array } {
  try {
    const { message, body } = readTunnelFrame(frame, fixedLimits.tunnelLineBytes)
    check(message)
    return { message, body }
  } catch (error) {
    // The parser's own message would quote the line, and a token with it.
    const why = error instanceof SyntaxError ? 'its first line must be JSON' : (error as Error).message
    throw new StreamBusError('MALFORMED_FRAME', `can't read a frame: ${why}`, {
      remedy: 'See docs/reference/protocol-streams.md.',
    })
  }
}

function check(message: unknown): asserts message is ClientMessage {
  const given: Record<string, unknown> = Object(message)
  const fields = fieldsByOp.get(given['op'])
  if (fields === undefined) throw new Error(`op is ${shown(given['op'])}`)
  for (const name in fields) if (!fields[name]!(given[name])) throw new Error(`${name} is missing or malformed`)
}

/** Refuses one request, or without an id the whole connection. */
export function refusalFrame(error: StreamBusError, id?: number): Uint8Array {
  const status = errorTable[error.name].http
  const problem = problemText(error, status)
  if (id === undefined) return tunnelFrame({ op: 'failure', status }, problem)
  return tunnelFrame({ op: 'answer', id, status, headers: problemHeaders(status) }, problem)
}
