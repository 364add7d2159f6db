/**
 * Installs and builds what the soak of a cluster runs. Its network leads nowhere, so this comes first.
 * Runs on: the outer process. Touches: git (reads), caches, package registries through their own tools.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { hasPostgres } from '../../../bench/support/postgres.js'
import { findWeed } from '../../../bench/support/seaweed.js'
import { obstacle } from '../../hosts/network.js'
import { soakProbes } from '../../kafka/examples.js'
import { type Command, isInstalled, run } from '../../kafka/program.js'

export interface Programs {
  readonly java: Command
  readonly librdkafka: Command
  readonly goDriver: Command
  /** The command line of the release that the cluster begins with. */
  readonly oldRelease: string
}

/** The oldest release that this one accepts as a peer. */
export const oldVersion = '0.26.0'
const oldCommit = 'e22df667'

const fails = (program: string, ...args: string[]): boolean => spawnSync(program, args).status !== 0

/** Why this machine can't run the soak of a cluster, if it can't. */
export function obstacleToSoak(): string | undefined {
  const missing = ['javac', 'mvn', 'python3', 'pip3', 'go', 'git', 'mkfs.ext4'].find((one) => !isInstalled(one))
  if (missing !== undefined) return `it needs ${missing}`
  if (!hasPostgres()) return 'it needs PostgreSQL; run tools/ci/install-postgres.sh'
  if (fails('git', 'cat-file', '-e', oldCommit)) return `this clone lacks ${oldVersion}; run git fetch --unshallow`
  return obstacle() ?? (fails('losetup', '--find') ? "it needs loop devices for the brokers' disks" : undefined)
}

async function buildOldRelease(): Promise<string> {
  const folder = join(tmpdir(), `streambus-release-${oldCommit}`)
  if (!existsSync(folder)) {
    const cwd = mkdtempSync(`${folder}-`)
    try {
      await run(['git', 'archive', '-o', join(cwd, 'sources.tar'), oldCommit])
      await run(['tar', '-xf', 'sources.tar'], { cwd })
      await run([process.execPath, 'tools/prepare.mjs', 'dist'], { cwd })
      renameSync(cwd, folder)
    } finally {
      rmSync(cwd, { recursive: true, force: true })
    }
  }
  return join(folder, 'bin/streambus.js')
}

export async function installPrograms(): Promise<Programs> {
  const tasks = resolve('sdk/go/tasks.sh')
  const [java, librdkafka, oldRelease] = await Promise.all([
    soakProbes.java.build(),
    soakProbes.librdkafka.build(),
    buildOldRelease(),
    run([tasks, 'build']),
    findWeed(),
  ])
  return { java, librdkafka, goDriver: [tasks, 'driver'], oldRelease }
}
