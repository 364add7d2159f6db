/**
 * Finds an earlier version in git's history and builds its cases, with the packages that are installed now.
 * Runs on: the gate's process. Touches: git (reads), the folder that it is given.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'

/** From build/bench/micro. */
const root = fileURLToPath(new URL('../../..', import.meta.url))
const sourceFolders = ['native-free-core', 'workers', 'src', 'bench', 'test']

/** `version` is a release, such as 0.6.0, or any name that git has for a commit. Undefined: this clone lacks it. */
export function findCommit(version: string): string | undefined {
  const args = /^\d+\.\d+\.\d+$/.test(version)
    ? ['log', '--reverse', '--format=%H', `-S"version": "${version}"`, '--', 'package.json']
    : ['rev-parse', '--verify', '--quiet', '--end-of-options', `${version}^{commit}`]
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' })
  return status === 0 ? /^\w+/.exec(stdout)?.[0] : undefined
}

/** Returns the folder of the built cases, which lies below `folder`. */
export async function buildCases(commit: string, folder: string): Promise<string> {
  mkdirSync(folder)
  const archive = join(folder, 'sources.tar')
  execFileSync('git', ['archive', '-o', archive, commit, 'package.json', 'tsconfig.json', ...sourceFolders], {
    cwd: root,
  })
  execFileSync('tar', ['-xf', archive], { cwd: folder })
  const entryPoints = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /(?<!\.d|\.test)\.ts$/.test(name),
  )
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'), 'junction')
  // File by file, like build/: a bundle would be faster for reasons that have nothing to do with the code.
  await build({
    absWorkingDir: folder,
    entryPoints,
    outdir: 'build',
    outbase: '.',
    platform: 'node',
    format: 'esm',
    target: 'node26',
  })
  return join(folder, 'build/bench/micro')
}
