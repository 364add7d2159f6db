/**
 * Locates the built worker files. The single executable replaces this file with its own version.
 * Runs on: main. Touches: the file system (looks for one file).
 */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Looks beside the bundle (dist/workers), or, from the unbundled build, in the neighbouring dist folder. */
export function findWorkers(): string {
  for (const candidate of ['./workers', '../workers', '../../../dist/workers']) {
    const folder = fileURLToPath(new URL(candidate, import.meta.url))
    if (existsSync(`${folder}/shard.js`)) return folder
  }
  throw new StreamBusError('UNSUITABLE_RUNTIME', `the built worker files are not beside ${import.meta.url}`, {
    remedy: 'Run `npm run build`.',
  })
}
