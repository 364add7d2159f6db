/**
 * Shows the progress of `produce` through a file, on a terminal.
 * Runs on: main. Touches: the file, which it reads a second time to count its lines; stderr.
 */
import { createReadStream, fstatSync, statSync } from 'node:fs'
import { TextReader } from '#core/base/text/text-reader.js'
import { ProgressLine, progressText, showsProgress } from '#src/terminal/progress-line.js'

const lineFeed = 10

/**
 * `path` is undefined for standard input. A pipe gets no progress line, because its writer may use the terminal too.
 */
export function showInputProgress(path: string | undefined, doneLines: () => number): () => void {
  if (!showsProgress() || !(path === undefined ? fstatSync(0) : statSync(path)).isFile()) return () => {}
  let total: number | undefined
  const ending = new AbortController()
  const line = new ProgressLine((seconds) => progressText({ done: doneLines(), total, unit: 'lines' }, seconds))
  // Ignore errors here, because the record reader reports any problem with the file.
  lineCountOf(path, ending.signal).then(
    (count) => (total = count),
    () => {},
  )
  return () => {
    ending.abort()
    line.end()
  }
}

/** Returns undefined if the file has no line feeds to count. */
async function lineCountOf(path: string | undefined, signal: AbortSignal): Promise<number | undefined> {
  const text = new TextReader({ what: 'the input' })
  let count = 0
  let lastByte = lineFeed
  const add = (bytes: Uint8Array) => {
    for (let at = bytes.indexOf(lineFeed); at >= 0; at = bytes.indexOf(lineFeed, at + 1)) count++
    lastByte = bytes.at(-1) ?? lastByte
  }
  // With `start`, reading leaves the position of standard input alone.
  const file = path === undefined ? createReadStream('', { fd: 0, start: 0, autoClose: false }) : createReadStream(path)
  for await (const chunk of file.iterator({ destroyOnReturn: path !== undefined })) {
    if (signal.aborted) return undefined
    add(text.push(chunk as Buffer))
  }
  add(text.finish())
  return count === 0 ? undefined : count + (lastByte === lineFeed ? 0 : 1)
}
