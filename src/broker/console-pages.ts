/**
 * Makes the gateway's table of console pages from the built files.
 * Runs on: main. Touches: nothing itself.
 */
import { createHash } from 'node:crypto'
import { gzip } from 'node:zlib'
import type { ConsoleFile, ConsoleFiles } from './gateway/console-page.js'
import { readConsoleFile } from './console-files.js'

const types: Readonly<Record<string, string>> = { html: 'text/html', css: 'text/css', js: 'text/javascript' }
/** The names of further scripts have a hash, so an open page never loads a part of another release. */
const linkedFile = /\/(console(?:-[\w-]+)?\.(?:js|css))["']/g

let known: ConsoleFiles | undefined

/** Empty if the console was not built. The brokers of one process share the table. */
export function consolePages(): ConsoleFiles {
  known ??= readPages()
  return known
}

function readPages(): ConsoleFiles {
  const pages = new Map<string, ConsoleFile>()
  const names = new Set(['index.html'])
  for (const name of names) {
    const text = readConsoleFile(name)
    if (text === undefined) return new Map()
    const tag = `"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`
    for (const [, linked] of text.matchAll(linkedFile)) names.add(linked!)
    pages.set(name === 'index.html' ? '/' : `/${name}`, {
      contentType: `${types[name.split('.').at(-1)!]}; charset=utf-8`,
      text,
      tag,
      gzipped: gzippedOnce(text),
    })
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
