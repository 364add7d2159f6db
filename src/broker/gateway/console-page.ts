/**
 * The console: the pages that a browser gets at the broker's address.
 * Runs on: main. Touches: nothing.
 *
 * The files hold no data. What the page shows comes over its WebSocket, with the rights of the token that it sends.
 */
import type { HttpAnswer, HttpRequest } from './transport.js'

/** By path: '/', '/console.css', '/console.js', and the scripts that it loads. */
export type ConsoleFiles = ReadonlyMap<string, ConsoleFile>

export interface ConsoleFile {
  readonly contentType: string
  readonly text: string
  /** In quotes, as in the ETag header. */
  readonly tag: string
  /**
   * Returns the gzipped text. From the first call until compression finishes it returns undefined, and the plain text
   * is sent.
   */
  gzipped?(): Uint8Array | undefined
}

/** The page loads nothing from elsewhere, runs no inline script, and can't make elements from text. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ')

const headers = {
  'cache-control': 'no-cache',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
}

/** The page routes these paths itself. `console/frame/pages.ts` has the same list. */
const pagePaths = /^\/(access|audit|backups|topics|groups|pipeline|schemas|queues|connections|cluster|settings)(\/|$)/

/** Returns undefined if the console has no such path. `origins` are those of the providers that people sign in at. */
export function consoleAnswer(
  request: HttpRequest,
  files: ConsoleFiles,
  origins: readonly string[] = [],
): HttpAnswer | undefined {
  const { path, ifNoneMatch, acceptEncoding } = request
  const file = files.get(pagePaths.test(path) || path === '/signed-in' ? '/' : path)
  if (file === undefined) return undefined
  const { contentType, text, tag } = file
  const connectPolicy = ["connect-src 'self'", ...origins].join(' ')
  const vary = { ...headers, 'content-security-policy': `${policy}; ${connectPolicy}`, vary: 'accept-encoding' }
  const isKnown = ifNoneMatch.split(',').some((known) => known.trim().replace(/^W\//, '') === tag)
  if (isKnown) return { status: 304, contentType, body: '', headers: { ...vary, etag: tag } }
  const gzipped = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(acceptEncoding) ? file.gzipped?.() : undefined
  if (gzipped === undefined) return { status: 200, contentType, body: text, headers: { ...vary, etag: tag } }
  // The ETag is weak, because the bytes differ but the content is the same.
  const packed = { ...vary, etag: `W/${tag}`, 'content-encoding': 'gzip' }
  return { status: 200, contentType, body: gzipped, headers: packed }
}
