/**
 * Installs a small npm project of ours outside the repository, once for each version of its files.
 * Runs on: a test or a benchmark. Touches: the temporary folder, the npm registry.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'

/** `source` has a lock file and no subfolders. Returns the folder of the installed copy. */
export function installedProject(source: string): string {
  const hash = createHash('sha256')
  for (const name of readdirSync(source).sort()) hash.update(readFileSync(join(source, name)))
  const folder = join(tmpdir(), `streambus-${basename(source)}-${hash.digest('hex').slice(0, 12)}`)
  if (existsSync(folder)) return folder
  const draft = mkdtempSync(`${folder}-`)
  try {
    cpSync(source, draft, { recursive: true })
    execFileSync('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: draft, stdio: 'pipe' })
    if (!existsSync(folder)) renameSync(draft, folder)
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
  return folder
}
