/**
 * Reads a whole file or standard input, up to a limit.
 * Runs on: main. Touches: the file, stdin.
 */
import { createReadStream } from 'node:fs'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Returns undefined if there are more than `maxBytes`. Throws USAGE. */
export async function readInput(file: string | undefined, maxBytes: number): Promise<Buffer | undefined> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  try {
    for await (const chunk of file === undefined ? process.stdin : createReadStream(file)) {
      sizeBytes += chunk.length
      if (sizeBytes > maxBytes) return undefined
      chunks.push(chunk)
    }
  } catch (cause) {
    const what = `${file ?? 'the input'} can't be read (${(cause as { code?: string }).code})`
    throw new StreamBusError('USAGE', what, { remedy: 'Check the path.' })
  }
  return Buffer.concat(chunks)
}
