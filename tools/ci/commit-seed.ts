/**
 * A number that the commit decides, so that each commit tries new seeds and a second run of it tries the same.
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

/** It comes from the commit's files, which a rebase or a new message leaves as they are. Without git it is 1. */
function seedOfCommit(): number {
  const cwd = fileURLToPath(new URL('.', import.meta.url))
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD^{tree}'], { cwd, encoding: 'utf8' })
  return status === 0 ? 1 + Number.parseInt(stdout.slice(0, 7), 16) : 1
}

export const commitSeed = seedOfCommit()
