/**
 * Makes the gateway's table of console pages from the built files.
 * Runs on: main. Touches: nothing itself.
 */
import { createHash } from 'node:crypto'
import { gzip } from 'node:zlib'
import type { ConsoleFile, ConsoleFiles } from './gateway/console-page.js'
import { readConsoleFile } from './console-files.js'

const files = [
  ['/', 'index.html', 'text/html'],
  ['/console.css', 'console.css', 'text/css'],
  ['/console.js', 'console.js', 'text/javascript'],
] as const

let known: ConsoleFiles | undefined

/** Empty if the console was not built. The brokers of one process share the table. */
export function consolePages(): ConsoleFiles {
  known ??= readPages()
  return known
}

function readPages(): ConsoleFiles {
  const pages = new Map<string, ConsoleFile>()
  for (const [path, name, type] of files) {
    const text = readConsoleFile(name)
    if (text === undefined) return new Map()
    const tag = `"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`
    pages.set(path, { contentType: `${type}; charset=utf-8`, text, tag, gzipped: gzippedOnce(text) })
  }
  return pages
}

/**
 * Compresses the text on the first request, off this thread. Most consoles get few requests, and those in tests get
 * none.
 */
function gzippedOnce(text: string): () => Uint8Array | undefined {
  let isBegun = false
  let gzipped: Uint8Array | undefined
  return () => {
    if (!isBegun) {
      gzip(text, { level: 9 }, (error, bytes) => {
        if (error === null) gzipped = bytes
      })
    }
    isBegun = true
    return gzipped
  }
}
