/**
 * Asks before something is destroyed, if there is a terminal.
 * Runs on: main. Touches: stdin, stderr.
 */
import { createInterface } from 'node:readline/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'

/** Scripts are not asked. */
export function canAsk(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY
}

/** Throws USAGE unless the answer is yes. */
export async function confirm(question: string): Promise<void> {
  const prompt = createInterface({ input: process.stdin, output: process.stderr })
  const abort = new AbortController()
  // Ctrl-C and Ctrl-D count as no.
  prompt.once('close', () => abort.abort())
  const answer = await prompt.question(`${visibleInLine(question)} [y/N] `, { signal: abort.signal }).catch(() => '')
  prompt.close()
  if (/^y(es)?$/i.test(answer.trim())) return
  throw new StreamBusError('USAGE', 'nothing was done', { remedy: 'Answer y, or use --yes.' })
}
