/**
 * Folders that are deleted when the process ends. A test that fills many with large files deletes its own sooner.
 * Runs on: the test process. Touches: the system's temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const folders: string[] = []

process.on('exit', () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
})

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'streambus-test-'))
  folders.push(folder)
  return folder
}
