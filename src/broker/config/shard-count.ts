/**
 * How many shards a broker runs, and which cores they are pinned to.
 * Runs on: main, at the start. Touches: /proc and cgroup files, reading.
 */
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'

const maxShards = 8

/** Returns the allowed cores minus one for the main thread, but at least 1 and at most 8. */
export function defaultShardCount(allowedCores = availableParallelism()): number {
  return Math.max(1, Math.min(maxShards, allowedCores - 1))
}

export function defaultNetworkThreads(allowedCores = availableParallelism()): number {
  return Math.min(4, Math.ceil(allowedCores / 4))
}

export function networkThreadsOf({ networkThreads }: { readonly networkThreads: number }): number {
  return networkThreads || defaultNetworkThreads()
}

/** Returns the cores that this process may run on, in order, or undefined if the system doesn't report them. */
export function allowedCores(): number[] | undefined {
  const line = /^Cpus_allowed_list:\s*(.+)$/m.exec(readOrEmpty('/proc/self/status'))?.[1]
  if (line === undefined) return undefined
  return line
    .trim()
    .split(',')
    .flatMap((part) => {
      const [first, last] = part.split('-').map(Number)
      return Array.from({ length: (last ?? first!) - first! + 1 }, (_, index) => first! + index)
    })
}

/** Returns the CPU quota of this process's cgroup and its ancestors, in cores, or undefined if there is no limit. */
export function cpuQuota(read: (path: string) => string = readOrEmpty): number | undefined {
  const groups = read('/proc/self/cgroup')
  const unified = foldersOf('/sys/fs/cgroup', /^0::(.*)$/m.exec(groups)?.[1])
  const version1 = foldersOf('/sys/fs/cgroup/cpu', /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m.exec(groups)?.[1])
  const limits = [
    ...unified.map((folder) => read(`${folder}/cpu.max`).split(' ')),
    ...version1.map((folder) => [read(`${folder}/cpu.cfs_quota_us`), read(`${folder}/cpu.cfs_period_us`)]),
  ]
  const quotas = limits.map(([quotaUs, periodUs]) => Number(quotaUs) / Number(periodUs)).filter((cores) => cores > 0)
  return quotas.length > 0 ? Math.min(...quotas) : undefined
}

/** The folders from the mount's root down to the group. In a container, the root is the container's own group. */
function foldersOf(mount: string, group = ''): string[] {
  const names = group.split('/').filter((name) => name !== '')
  return [mount, ...names.map((_, index) => [mount, ...names.slice(0, index + 1)].join('/'))]
}

/** True when a cgroup limits CPU time: a pinned thread would be stopped while another core is idle. */
function hasQuota(): boolean {
  return cpuQuota() !== undefined
}

/**
 * Returns a core for each shard, leaving the first to the main thread. Returns undefined if pinning would hurt or not
 * help.
 */
export function coresForShards(shardCount: number): number[] | undefined {
  const cores = allowedCores()
  if (cores === undefined || cores.length < 2 || shardCount > cores.length - 1 || hasQuota()) return undefined
  return cores.slice(1, 1 + shardCount)
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
