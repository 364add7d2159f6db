/**
 * Asks before something is destroyed. Without a terminal, the command needs --yes.
 * Runs on: main. Touches: stdin, stderr.
 */
import { createInterface } from 'node:readline/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { needsYes } from './needs-yes.js'

export function canAsk(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY
}

/** Throws USAGE unless the answer is yes. `action` reads like "delete topic orders", and `note` is a sentence. */
export async function confirm(action: string, note = ''): Promise<void> {
  if (!canAsk()) throw needsYes(action, note)
  const question = `${action}? ${note}`.trim()
  const prompt = createInterface({ input: process.stdin, output: process.stderr })
  const abort = new AbortController()
  // Ctrl-C and Ctrl-D count as no.
  prompt.once('close', () => abort.abort())
  const answer = await prompt.question(`${visibleInLine(question)} [y/N] `, { signal: abort.signal }).catch(() => '')
  prompt.close()
  if (/^y(es)?$/i.test(answer.trim())) return
  throw new StreamBusError('USAGE', 'nothing was done', { remedy: 'Answer y, or use --yes.' })
}
