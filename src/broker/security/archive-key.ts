/**
 * Reads the keys of the archive from archiveKeyFile. No message shows the file's content.
 * Runs on: main, the command line. Touches: that file.
 */
import { closeSync, openSync, readSync } from 'node:fs'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { settingsText } from '#core/base/text/text-reader.js'

const keyDigits = 64
const maxFileBytes = 4096
const remedy =
  'Use the file with the key of this archive. For a new archive, create one with `openssl rand -hex 32 > FILE`, ' +
  'and keep a copy elsewhere.'
const causes: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: "the broker's user may not read it",
  EISDIR: 'it is a folder',
}

/** Returns the 32 bytes of each key, one after another. Throws INVALID_CONFIG. */
export function readArchiveKey(path: string): Uint8Array {
  const refuse = (cause: string): never => {
    if (/^[\da-f]{64}$/i.test(path)) {
      throw new StreamBusError('INVALID_CONFIG', 'archiveKeyFile looks like a key, but must name a file', {
        remedy: "Save the key in a file, and set archiveKeyFile to that file's path.",
      })
    }
    throw new StreamBusError('INVALID_CONFIG', `archiveKeyFile is ${JSON.stringify(path)}, but ${cause}`, { remedy })
  }
  let bytes: Uint8Array
  try {
    bytes = readStart(path)
  } catch (error) {
    const code = String((error as NodeJS.ErrnoException).code)
    return refuse(causes[code] ?? `it can't be read (${code})`)
  }
  const expected = `a key is ${keyDigits} hexadecimal digits`
  if (bytes.length > maxFileBytes) refuse(`the file is too large; ${expected}`)
  let lines: string[]
  try {
    lines = settingsText(bytes, path)
      .split(/[\r\n]/)
      .map((line) => line.replace(/\s/g, ''))
  } catch {
    return refuse(`the file is not text; ${expected}`)
  }
  const digits = lines.join('')
  if (digits === '') refuse(`the file is empty; ${expected}`)
  if (/[^\da-f]/i.test(digits)) refuse(`the file has characters other than 0-9 and a-f; ${expected}`)
  // A key may span lines, because `xxd -p` breaks its line after 60 digits. But it ends with one.
  const rest = lines.reduce((count, { length }) => (count + length === keyDigits ? 0 : count + length), 0)
  if (rest > 0) refuse(`the file has ${digits.length} digits; ${expected}, and each key begins a line`)
  return Uint8Array.from(digits.match(/../g)!, (pair) => Number.parseInt(pair, 16))
}

/** Stops after the limit, because the path may name something endless, such as /dev/urandom. */
function readStart(path: string): Uint8Array {
  const bytes = new Uint8Array(maxFileBytes + 1)
  const file = openSync(path, 'r')
  try {
    for (let filled = 0; ;) {
      const readBytes = readSync(file, bytes, filled, bytes.length - filled, null)
      if (readBytes === 0) return bytes.subarray(0, filled)
      filled += readBytes
    }
  } finally {
    closeSync(file)
  }
}

export function archiveKeyOf({ archiveKeyFile }: BrokerConfig): Uint8Array | undefined {
  return archiveKeyFile === '' ? undefined : readArchiveKey(archiveKeyFile)
}
