/**
 * The folder for what tests download or compile. It lies outside the clone, so every clone and CI can reuse it.
 * Runs on: the test process.
 */
import { createHash } from 'node:crypto'
import { homedir } from 'node:os'
import { join } from 'node:path'

/** `version` is all that decides the folder's contents, such as a manifest. */
export function cacheFolder(name: string, ...version: (string | Uint8Array)[]): string {
  const hash = createHash('sha256')
  for (const part of version) hash.update(part)
  const cache = process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache')
  return join(cache, 'streambus', `${name}-${hash.digest('hex').slice(0, 16)}`)
}
