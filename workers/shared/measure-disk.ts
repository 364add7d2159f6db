/**
 * Measures the file system that holds a path.
 * Runs on: workers. Touches: statfs(2), and the program `stat` once on file systems with large blocks.
 */
import { spawnSync } from 'node:child_process'
import { statfsSync, statSync } from 'node:fs'
import { type DiskSpace, diskSpaceOf, frsizeArguments } from '#core/base/bytes/disk-space.js'

const frsizeByDevice = new Map<number, number>()

export function measureDisk(path: string): DiskSpace {
  return diskSpaceOf(statfsSync(path), () => frsizeOf(path))
}

function frsizeOf(path: string): number {
  if (process.platform !== 'linux') return Number.NaN
  const { dev } = statSync(path)
  if (!frsizeByDevice.has(dev)) {
    const { stdout } = spawnSync('stat', [...frsizeArguments, path], { encoding: 'utf8', timeout: 5000 })
    frsizeByDevice.set(dev, Number.parseInt(stdout, 10))
  }
  return frsizeByDevice.get(dev)!
}
