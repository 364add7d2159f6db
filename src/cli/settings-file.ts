/**
 * Reads a file of settings that an argument names.
 * Runs on: main. Touches: that file.
 */
import { readFileSync } from 'node:fs'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { settingsText } from '#core/base/text/text-reader.js'

/** Throws USAGE. See `settingsText`. */
export function readSettingsFile(path: string, fallback?: 'latin1'): string {
  try {
    return settingsText(readFileSync(path), path, fallback)
  } catch (error) {
    if (StreamBusError.is(error)) throw new StreamBusError('USAGE', error.message, { remedy: error.remedy })
    const { code } = error as NodeJS.ErrnoException
    const why = code === 'ENOENT' ? 'there is no such file' : `it can't be read (${code})`
    throw new StreamBusError('USAGE', `${path}: ${why}`, { remedy: 'Check the path.' })
  }
}
