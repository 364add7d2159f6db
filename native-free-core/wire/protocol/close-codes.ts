/**
 * WebSocket close codes of the broker, as rows: what they mean, and whether a client connects again.
 * Runs on: tools and tests. Touches: nothing.
 */
export interface CloseCodeRow {
  readonly code: number
  readonly about: string
  /** The errors that the Failure message before it may have. */
  readonly errors: readonly string[]
  readonly reconnect: boolean
}

export const closeCodeRows: readonly CloseCodeRow[] = [
  {
    code: 4400,
    about: "The broker can't read what the client sent.",
    errors: ['MALFORMED_FRAME', 'HANDSHAKE_REQUIRED', 'UNSUPPORTED_VERSION'],
    reconnect: false,
  },
  {
    code: 4401,
    about: 'The token is missing, wrong or revoked.',
    errors: ['AUTHENTICATION_REQUIRED', 'SASL_AUTHENTICATION_FAILED', 'UNSUPPORTED_SASL_MECHANISM'],
    reconnect: false,
  },
  {
    code: 4403,
    about: "The broker doesn't accept this `Host` or `Origin` header.",
    errors: ['HOST_NOT_ALLOWED', 'ORIGIN_NOT_ALLOWED'],
    reconnect: false,
  },
  { code: 4406, about: 'The subprotocol is unknown.', errors: ['UNSUPPORTED_SUBPROTOCOL'], reconnect: false },
  { code: 4408, about: 'The client sent nothing for too long.', errors: ['IDLE_TIMEOUT'], reconnect: true },
  {
    code: 4413,
    about: 'A frame was too large. If it is much larger than the limit, the connection just breaks.',
    errors: ['FRAME_TOO_LARGE'],
    reconnect: false,
  },
  {
    code: 4429,
    about: 'The client sends requests faster than it reads the answers. `Failure` may be missing.',
    errors: ['THROTTLING_QUOTA_EXCEEDED'],
    reconnect: true,
  },
  {
    code: 4500,
    about: 'The broker failed while it answered this connection.',
    errors: ['UNKNOWN_SERVER_ERROR'],
    reconnect: true,
  },
  {
    code: 4503,
    about: 'The broker is starting, shutting down, full or cut off, or an operator closed the connection.',
    errors: ['NO_MAJORITY', 'STARTING', 'SHUTTING_DOWN', 'TOO_MANY_CONNECTIONS', 'CONNECTION_CLOSED'],
    reconnect: true,
  },
]
