/**
 * Samples memory, open files and disks during the soak, and judges what has grown more than the load explains.
 * Runs on: the clients' host. Touches: /proc and the data folders (reads).
 */
import { execFile } from 'node:child_process'
import { cpus } from 'node:os'
import { brokerIds } from '../../hosts/network.js'
import { openFilesOf } from '../../support/open-files.js'
import { processFacts } from '../../support/process-facts.js'
import { isSegmentRead, judgeFlat, median, RemovedFiles, type Sample } from '../soak-judge.js'
import { laneList } from './lanes.js'
import type { Load } from './load.js'
import { type Site, survivor } from './site.js'

export interface Moment {
  readonly atMs: number
  /** Of all the machine's processors, since the moment before. Waits mean little while it is near 100. */
  readonly busyPercent: number
  /** By the name of each process that was running. */
  readonly processes: Readonly<Record<string, Sample>>
  /** For each broker: the MiB of each topic, and of each other folder. */
  readonly disks: readonly Readonly<Record<string, number>>[]
}

const MiB = 2 ** 20
/** A batch of one record, its index entries, and a transaction's marker or a row's JSON. */
const bytesAroundValue = 600

function diskUse(folder: string): Promise<Record<string, number>> {
  return new Promise((resolve) => {
    // Files vanish while du counts, so its exit code means nothing.
    execFile('du', ['-k', '--separate-dirs', '.'], { cwd: folder, maxBuffer: 16 * MiB }, (_, lines) => {
      const use: Record<string, number> = {}
      for (const [, size, path] of lines.matchAll(/^(\d+)\t\.\/?(?:topics\/)?([^/\n]*)/gm)) {
        const name = path!.replace(/-\d+$/, '') || 'journals'
        use[name] = (use[name] ?? 0) + Number(size) / 1024
      }
      resolve(use)
    })
  })
}

function idleTime(): { readonly atMs: number; readonly idleMs: number } {
  const all = cpus()
  return { atMs: performance.now(), idleMs: all.reduce((sum, { times }) => sum + times.idle, 0) / all.length }
}

export class Growth {
  readonly moments: Moment[] = []
  private readonly site: Site
  private readonly load: Load
  private readonly removed = new RemovedFiles()
  private idle = idleTime()

  constructor(site: Site, load: Load) {
    this.site = site
    this.load = load
  }

  async sample(): Promise<void> {
    const { brokers } = this.site.hosts
    const disks = await Promise.all(brokerIds.map((host) => diskUse(this.site.disks[host]!.dataFolder)))
    const pids = [
      ...brokerIds.map((host) => [`broker ${host}`, brokers[host]!.pid] as const),
      ...Array.from(this.load.processes, ([name, { pid }]) => [name, pid] as const),
    ]
    const processes: Record<string, Sample> = {}
    for (const [name, pid] of pids) {
      const sample = pid === undefined ? undefined : this.sampleProcess(name, pid)
      if (sample !== undefined) processes[name] = sample
    }
    this.moments.push({ atMs: performance.now(), busyPercent: this.takeBusyPercent(), processes, disks })
  }

  private sampleProcess(name: string, pid: number): Sample | undefined {
    let facts, files
    try {
      facts = processFacts(pid)
      files = openFilesOf(() => true, pid)
    } catch {
      // A fault has just ended it.
      return undefined
    }
    if (name === `broker ${survivor}`) this.removed.look(files, performance.now())
    const segmentsRead = files.filter(isSegmentRead).length
    const { residentBytes } = facts
    // The runtimes of Go and Java, and librdkafka, add threads as they see fit.
    const threads = name.startsWith('broker') ? facts.threads : 0
    // Here the waits depend on the faults that fall into a quarter, so downtime.ts reports them.
    return { residentMiB: residentBytes / MiB, openFiles: files.length - segmentsRead, segmentsRead, threads, p99Ms: 0 }
  }

  private takeBusyPercent(): number {
    const [earlier, now] = [this.idle, idleTime()]
    this.idle = now
    return Math.max(0, 100 * (1 - (now.idleMs - earlier.idleMs) / (now.atMs - earlier.atMs)))
  }

  /** Returns what grew after `sinceMs`, in the broker that never restarts, in the clients, and on its disk. */
  judge(sinceMs: number, isTight: boolean): string[] {
    const moments = this.moments.filter(({ atMs }) => atMs >= sinceMs)
    const problems: string[] = []
    for (const name of [`broker ${survivor}`, ...this.load.processes.keys()]) {
      const samples = moments.flatMap(({ processes }) => processes[name] ?? [])
      try {
        judgeFlat(withoutDips(samples), isTight)
      } catch (error) {
        problems.push(`${name}: ${(error as Error).message}`)
      }
    }
    return [...problems, ...judgeDisk(moments)]
  }
}

/**
 * Faults and moves take partitions and connections from a process for a while, so the first half counts with the most
 * files and threads that it had.
 */
export function withoutDips(samples: readonly Sample[]): Sample[] {
  const early = samples.slice(0, samples.length / 2)
  const most = (name: keyof Sample): number => Math.max(...early.map((sample) => sample[name]))
  const peak = { openFiles: most('openFiles'), threads: most('threads') }
  return samples.map((sample, index) => (index < early.length ? { ...sample, ...peak } : sample))
}

/** Topics that keep all their records may grow by their load. All else must level off. */
export function judgeDisk(moments: readonly Pick<Moment, 'atMs' | 'disks'>[]): string[] {
  const quarter = moments.length / 4
  const [early, late] = [moments.slice(quarter, 2 * quarter), moments.slice(3 * quarter)]
  const change = (figureOf: (moment: (typeof moments)[number]) => number): number =>
    median(late.map(figureOf)) - median(early.map(figureOf))
  const seconds = change(({ atMs }) => atMs) / 1000
  return Object.keys(moments.at(-1)!.disks[survivor]!).flatMap((name) => {
    const grownMiB = change(({ disks }) => disks[survivor]![name] ?? 0)
    const lane = laneList.find(([, { topic }]) => topic === (name === 'shop.orders' ? 'shop.counts' : name))?.[1]
    const keptPerSecond = lane?.isRead === true ? lane.perSecond * (lane.valueBytes + bytesAroundValue) : 0
    const allowedMiB = 32 + (keptPerSecond * seconds) / MiB
    if (grownMiB <= allowedMiB) return []
    return [`disk: ${name} grew by ${grownMiB.toFixed(0)} MiB; the load explains ${allowedMiB.toFixed(0)}`]
  })
}
