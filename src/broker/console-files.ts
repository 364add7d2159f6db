/**
 * Reads the built console once, at startup. The single executable replaces this file with its own version.
 * Runs on: main. Touches: a few files of the package.
 */
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

/** Returns the text of a file in dist/console, or undefined if it wasn't built. */
export function readConsoleFile(name: string): string | undefined {
  for (const candidate of ['./console', '../console', '../../../dist/console']) {
    const path = fileURLToPath(new URL(`${candidate}/${name}`, import.meta.url))
    if (existsSync(path)) return readFileSync(path, 'utf8')
  }
  return undefined
}
