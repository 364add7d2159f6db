/**
 * The figures of a RunResult, and their titles.
 * Runs on: main. Touches: nothing.
 */
import type { LatencyResult, RunResult } from '#src/tools/bench/run-result.js'
import type { Figure, Figures } from '../runner/benchmark.js'

const detail = (title: string): Figure => ({ title, isDetail: true })

const titles: Readonly<Record<string, Figure>> = {
  recordsPerSecond: { title: 'records/s', isHigherBetter: true },
  mebibytesPerSecond: { ...detail('MiB/s'), isHigherBetter: true },
  brokerSecondsPerMillion: { title: 'server CPU, µs a record' },
  cores: { title: 'CPU of the servers, cores' },
  clientSecondsPerMillion: detail('client CPU, µs a record'),
  mainSecondsPerMillion: { title: 'main, µs a record' },
  shardSecondsPerMillion: { title: 'the shard, µs a record' },
  otherSecondsPerMillion: detail('other threads, µs a record'),
  shardsPerMain: { title: 'shards that main can feed', isHigherBetter: true },
  busiestThreadPercent: detail('the busiest thread, % of the CPU'),
  compilingPercent: { ...detail('JVMs compiling, % of a core'), isNeutral: true },
  gcPausesPerMinute: detail('all threads, GC pauses over 1 ms a minute'),
  p50Ms: { title: 'P50, ms' },
  p99Ms: { title: 'P99, ms' },
  p999Ms: detail('P99.9, ms'),
  maxMs: detail('longest, ms'),
  readyMs: { title: 'ready after, ms' },
  idleMiB: { title: 'idle memory, MiB' },
  dataGiB: { title: 'data, GiB' },
  largestResidentMiB: { title: 'MiB' },
  boundMiB: { title: 'allowed by the formula, MiB' },
  waitP50Ms: { title: 'Atomics.wait, P50, ms' },
  waitP99Ms: { title: 'Atomics.wait, P99, ms' },
  doorbellP50Ms: { title: 'doorbell, P50, ms' },
  doorbellP99Ms: { title: 'doorbell, P99, ms' },
  ...Object.fromEntries(
    ['shard', 'main'].flatMap((thread) => [
      [`${thread}GcPausesOver1Ms`, { title: `${thread}, GC pauses over 1 ms` }],
      [`${thread}GcLongestMs`, { title: `${thread}, longest GC pause, ms` }],
      [`${thread}GcPausedPercent`, detail(`${thread}, paused for GC, %`)],
      [`${thread}HeapBytesPerRecord`, detail(`${thread}, heap bytes per record`)],
    ]),
  ),
}

export function titled(names: readonly string[]): Record<string, Figure> {
  return Object.fromEntries(names.map((name) => [name, titles[name]!]))
}

/** All figures of a run under one name each; the latency is the one that the run is about. */
export function figuresOf(result: RunResult): Figures {
  const { latency, cpu, broker, figures } = result
  const main = latency.endToEnd ?? latency.fanOut ?? latency.produce
  const found: Record<string, number | undefined> = {
    recordsPerSecond: result.recordsPerSecond > 0 ? result.recordsPerSecond : undefined,
    mebibytesPerSecond: result.mebibytesPerSecond > 0 ? result.mebibytesPerSecond : undefined,
    wantedRate: result.load.rate,
    ...latencyFigures(main),
    brokerSecondsPerMillion: cpu.brokerSecondsPerMillion,
    clientSecondsPerMillion: cpu.clientSecondsPerMillion > 0 ? cpu.clientSecondsPerMillion : undefined,
    residentMiB: broker.residentMiB,
    largestResidentMiB: broker.largestResidentMiB,
    seconds: result.seconds,
    lost: result.records.lost,
    duplicated: result.records.duplicated,
    outOfOrder: result.records.outOfOrder,
    ...gcFigures(result),
    ...stageFigures(result),
    ...figures,
  }
  const defined = Object.entries(found).filter((entry): entry is [string, number] => Number.isFinite(entry[1]))
  return Object.fromEntries(defined)
}

/** Main has the id of the process. With one partition, the busiest other thread is its shard. */
export function threadFigures(
  pid: number,
  before: ReadonlyMap<number, number>,
  after: ReadonlyMap<number, number>,
  records: number,
): Record<string, number> {
  const costOf = (id: number): number => ((after.get(id)! - (before.get(id) ?? 0)) * 1000) / records
  const others = [...after.keys()].filter((id) => id !== pid).map(costOf)
  const shard = Math.max(...others)
  return {
    mainSecondsPerMillion: costOf(pid),
    shardSecondsPerMillion: shard,
    otherSecondsPerMillion: others.reduce((sum, cost) => sum + cost, -shard),
    shardsPerMain: shard / costOf(pid),
  }
}

function latencyFigures(latency: LatencyResult | undefined): Record<string, number> {
  if (latency === undefined) return {}
  const { p50Ms, p99Ms, p999Ms, maxMs } = latency
  return { p50Ms, p99Ms, p999Ms, maxMs }
}

/** Such as `commitStageP99Ms`, of runs that only produce. */
function stageFigures({ broker, load }: RunResult): Record<string, number> {
  const stages = load.kind === 'e2e' ? [] : (broker.stages ?? [])
  const named = stages.flatMap(({ stage, p50Ms, p99Ms }) => [
    [`${stage}StageP50Ms`, p50Ms] as const,
    [`${stage}StageP99Ms`, p99Ms] as const,
  ])
  return Object.fromEntries(named)
}

/** Of the worst shard, of main, and of all threads together. */
function gcFigures({ broker, seconds }: RunResult): Record<string, number> {
  const threads = broker.gc ?? []
  const shards = threads.filter(({ thread }) => thread.startsWith('shard'))
  const main = threads.find(({ thread }) => thread === 'main')
  const found: Record<string, number> = {}
  const pauses = threads.reduce((sum, { pausesOver1Ms }) => sum + pausesOver1Ms, 0)
  if (threads.length > 0) found['gcPausesPerMinute'] = (pauses / seconds) * 60
  for (const [name, group] of [
    ['shard', shards],
    ['main', main === undefined ? [] : [main]],
  ] as const) {
    if (group.length === 0) continue
    const most = (of: (thread: (typeof threads)[number]) => number) => Math.max(...group.map(of))
    found[`${name}GcPausesOver1Ms`] = most(({ pausesOver1Ms }) => pausesOver1Ms)
    found[`${name}GcLongestMs`] = most(({ longestPauseMs }) => longestPauseMs)
    found[`${name}GcPausedPercent`] = most(({ pausedPercent }) => pausedPercent)
    const allocated = group.map(({ heapBytesPerRecord }) => heapBytesPerRecord).filter((bytes) => bytes !== undefined)
    if (allocated.length > 0) found[`${name}HeapBytesPerRecord`] = Math.max(...allocated)
  }
  return found
}
