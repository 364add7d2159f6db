/**
 * Asks git which files have changed since a base, including changes that aren't committed.
 */
import { spawnSync } from 'node:child_process'

/**
 * Returns the paths that differ from the merge base with `since`, or else with the upstream branch. Returns `unknown`
 * if there is no upstream branch, or if nothing differs from it: a fresh clone says nothing about what is new.
 */
export function changedPaths(root: string, since: string | undefined): readonly string[] | 'unknown' {
  const base = git(root, 'merge-base', '--end-of-options', since ?? '@{upstream}', 'HEAD')?.trim()
  if (base === undefined && since !== undefined) {
    throw new Error(`--since is ${since}, but git finds no commit that it shares with HEAD; fetch it, or omit --since`)
  }
  if (base === undefined) return 'unknown'
  // A file that has moved counts at both of its paths.
  const tracked = git(root, 'diff', '--name-only', '--no-renames', '-z', base)
  const untracked = git(root, 'ls-files', '--others', '--exclude-standard', '-z')
  if (tracked === undefined || untracked === undefined) return 'unknown'
  const paths = (tracked + untracked).split('\0').filter((path) => path !== '')
  return paths.length === 0 && since === undefined ? 'unknown' : paths
}

function git(root: string, ...args: string[]): string | undefined {
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 })
  return status === 0 ? stdout : undefined
}
