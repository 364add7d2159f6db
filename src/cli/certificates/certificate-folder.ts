/**
 * A folder of NAME.crt and NAME.key pairs, including the authority's. A key is never replaced.
 * Runs on: main. Touches: that folder.
 */
import { createPrivateKey, generateKeyPairSync, type KeyObject, X509Certificate } from 'node:crypto'
import { chmodSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export interface Pair {
  readonly certificateFile: string
  readonly keyFile: string
  /** Undefined if the file does not exist. */
  readonly certificate: X509Certificate | undefined
  readonly key: KeyObject | undefined
}

export function refusal(message: string, remedy: string, cause?: unknown): StreamBusError {
  return new StreamBusError('INVALID_CERTIFICATE', message, { remedy, cause })
}

/** Throws INVALID_CERTIFICATE if the files can't be read, or don't belong together. */
export function readPair(folder: string, name: string): Pair {
  const stem = join(folder, name.replace(/[*:]/g, '_'))
  const [certificateFile, keyFile] = [`${stem}.crt`, `${stem}.key`]
  const certificate = readIfThere(certificateFile, (pem) => new X509Certificate(pem))
  const key = readIfThere(keyFile, createPrivateKey)
  if (certificate !== undefined && (key === undefined || !certificate.checkPrivateKey(key))) {
    const what = key === undefined ? 'is missing' : 'is another key'
    const remedy = `Put its key back, or move ${certificateFile} away to get a new one.`
    throw refusal(`${certificateFile} exists, but ${keyFile} ${what}`, remedy)
  }
  return { certificateFile, keyFile, certificate, key }
}

function readIfThere<Parsed>(file: string, parse: (pem: Buffer) => Parsed): Parsed | undefined {
  if (!existsSync(file)) return undefined
  try {
    return parse(readFileSync(file))
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause)
    throw refusal(`${file} can't be read: ${why}`, 'It must be PEM without a password, and readable for you.', cause)
  }
}

/** Signs with the pair's key or a new one, and writes whatever is new. Returns the certificate and the key. */
export async function writePair(
  pair: Pair,
  sign: (key: KeyObject) => Promise<string>,
): Promise<{ certificate: string; key: KeyObject }> {
  const key = pair.key ?? generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey
  const certificate = await sign(key)
  const { certificateFile, keyFile } = pair
  try {
    makeFolder(dirname(keyFile))
    if (pair.key === undefined) {
      writeFileSync(keyFile, key.export({ type: 'pkcs8', format: 'pem' }), { flag: 'wx', mode: 0o600, flush: true })
    }
    // A broker may be watching the file, and must never see half of it.
    writeFileSync(`${certificateFile}.new`, certificate, { flush: true })
    chmodSync(`${certificateFile}.new`, 0o644)
    renameSync(`${certificateFile}.new`, certificateFile)
  } catch (cause) {
    // Errors from node:fs have a code.
    const { code } = cause as NodeJS.ErrnoException
    throw refusal(`${certificateFile} can't be written (${code})`, 'Choose another folder with --folder.', cause)
  }
  return { certificate, key }
}

/** Node's own `recursive` option loops forever if a file system returns ENOENT, as /proc does. */
function makeFolder(folder: string): void {
  if (existsSync(folder)) return
  if (dirname(folder) !== folder) makeFolder(dirname(folder))
  mkdirSync(folder)
}
