/**
 * What a ticket says, and the rules that both its signer and the broker apply.
 * Runs on: front-end threads, clients. Touches: nothing.
 */

export const streamRights = ['read', 'append', 'create', 'delete'] as const
/** What a ticket can allow. `append` includes closing a stream. */
export type StreamRight = 'read' | 'append' | 'create' | 'delete'

export const maxTicketLifeMs = 86_400_000
export const maxTicketCharacters = 4096
/** The signing key is the SHA-256 of this text followed by the token. The token's plain hash is no secret. */
export const ticketKeyContext = 'streambus ticket key '

/** The payload of a JSON Web Token. It has either `prefix` or `stream`. */
export interface TicketClaims {
  readonly topic: string
  readonly prefix?: string | undefined
  readonly stream?: string | undefined
  readonly may: readonly StreamRight[]
  /** The holder, for logs and limits. */
  readonly sub: string
  /** Seconds since 1970. */
  readonly exp: number
}

export function covers({ topic, prefix, stream }: TicketClaims, topicName: string, path: string): boolean {
  return topic === topicName && (prefix === undefined ? path === stream : path.startsWith(prefix))
}

/** Returns what is wrong, or undefined. */
export function problemWithClaims(claims: { readonly [Name in keyof TicketClaims]?: unknown }): string | undefined {
  const { topic, prefix, stream, may, sub, exp } = claims
  if (!matches(topic, /^[\w.-]{1,249}$/)) return wrong('topic', topic, "a topic's name")
  if ((prefix === undefined) === (stream === undefined)) return 'give either prefix or stream'
  // Without the slash, a ticket for users/1 would open users/12.
  if (prefix !== undefined && !matches(prefix, /^[^/].*\/$/s)) {
    return wrong('prefix', prefix, 'a path with a slash at its end and none in front, such as "users/7/"')
  }
  if (stream !== undefined && !matches(stream, /^[^/]/)) return wrong('stream', stream, 'a path such as "jobs/42"')
  if (!Array.isArray(may) || may.length === 0 || !may.every((right) => streamRights.includes(right))) {
    return wrong('may', may, `one or more of ${streamRights.join(', ')}`)
  }
  if (!matches(sub, /^\P{Cc}{1,128}$/u)) return wrong('the user (sub)', sub, '1 to 128 characters')
  return typeof exp === 'number' && exp > 0 ? undefined : wrong('exp', exp, 'seconds since 1970')
}

function matches(value: unknown, form: RegExp): boolean {
  return typeof value === 'string' && form.test(value)
}

function wrong(name: string, value: unknown, expected: string): string {
  return `${name} is ${JSON.stringify(value)?.slice(0, 80) ?? 'missing'}; use ${expected}`
}
