/**
 * Has histories judged by Porcupine, through tools/porcupine.
 * Runs on: the test process. Touches: Go and its caches.
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

const cwd = fileURLToPath(new URL('../../../tools/porcupine', import.meta.url))

export const withoutGo = 'not judged by Porcupine'

/** Returns a verdict for each file, such as "linearizable, 12 operations". Undefined: there is no Go. */
export function judgeHistories(files: readonly string[]): string[] | undefined {
  const { error, stdout, stderr } = spawnSync('go', ['run', '.', ...files], { cwd, encoding: 'utf8' })
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') {
    console.log('left out: Porcupine, because Go is not installed')
    return undefined
  }
  const lines = stdout.split('\n').slice(0, -1)
  if (lines.length !== files.length) throw new Error(`tools/porcupine failed: ${stdout}${stderr}`)
  return lines.map((line, index) => line.slice(files[index]!.length + 2))
}
