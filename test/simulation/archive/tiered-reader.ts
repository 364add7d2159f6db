/**
 * Reads the part of a tiered partition that only the archive has, by offset and by time.
 * Runs on: the process that simulates.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { batchesIn } from '#workers/archive/batches.js'
import type { ArchiveCluster } from './archive-cluster.js'
import { committedIn, entriesOf } from './model-log.js'

/** Repeats `ask` until it returns true, while the partition is open and has all that it ever had. */
async function untilAnswered(cluster: ArchiveCluster, ask: (log, shard, partition) => boolean): Promise<void> {
  const [log] = cluster.logsOf('tiered')
  for (let attempt = 0; attempt < 4; attempt++, await cluster.time.sleep(10, 480)) {
    const shard = cluster.shardOf(log)
    const partition = shard.partitionOf(log!)
    if (partition.config.access !== 'open' || log!.lostHistories.length > 0 || ask(log, shard, partition)) return
  }
}

export function lookUp(cluster: ArchiveCluster): Promise<void> {
  const { time } = cluster
  const timeMs = cluster.timeMs - time.random.below(1500)
  return untilAnswered(cluster, (log, shard, partition) => {
    const from = partition.replica.archiveStart
    if (from < log.keptFrom || from >= log.start) return true
    const finding = shard.archive.search(partition, timeMs, from)
    if (typeof finding === 'string') return false
    const found = finding.offset < 0 ? log.start : finding.offset
    const skipped = committedIn(log.history, from).find((one) => one.offset < found && one.timeMs >= timeMs)
    time.require(skipped === undefined, () => `a look-up by time in ${log.label} skips offset ${skipped!.offset}`)
    time.count('look-ups')
    return true
  })
}

export function readOld(cluster: ArchiveCluster): Promise<void> {
  const { time } = cluster
  let offset: number | undefined
  return untilAnswered(cluster, (log, shard) => {
    if (log.keptFrom >= log.start) return true
    offset ??= time.random.between(log.keptFrom, log.start - 1)
    if (offset < log.keptFrom) return true
    const { code, start, chunk } = shard.fetch(log, offset)
    const what = `a reader of ${log.label} at offset ${offset}`
    time.require(code !== errorTable.OFFSET_OUT_OF_RANGE.code, () => `${what} is told to skip to ${start}`)
    if (chunk === undefined) return false
    const found = Array.from(batchesIn(chunk.bytes), entriesOf).flat()
    const valuesOf = (entries) => entries.flatMap((one) => (one.offset >= offset! ? one.value : [])).join()
    const committed = committedIn(log.history).filter((one) => one.offset < chunk.endOffset)
    const [has, needs] = [found, committed].map(valuesOf)
    time.require(has === needs, () => `${what} gets ${has} instead of ${needs}`)
    time.count('tiered reads')
    return true
  })
}
