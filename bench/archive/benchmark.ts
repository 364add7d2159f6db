/**
 * `npm run bench -- archive`: what backups cost, and how fast tiered reads, restores and a standby are, on single
 * brokers that write a point every second. Each aim is a ratio within one round, except those in intervals.
 * Runs on: main, on Linux. Touches: broker processes, SeaweedFS.
 */
import { defineBenchmark, definePart, type Figures, type Places, placesOnly, type Row } from '../runner/benchmark.js'
import { count, UsageError } from '../runner/options.js'
import { followedBy } from '../support/followed-by.js'
import { historyPartitions, measureMemory, writeHistory } from './history.js'
import { measureRestore, measureTiered } from './readers.js'
import { measureSlowBucket, requestMs } from './slow-bucket.js'
import { intervalMs, Stage, type StoreKind } from './stage.js'
import { measureStandby } from './standby.js'
import { measureFirstBackup, measureHold, measureProduce, measureTransactions } from './writers.js'

interface Sizes {
  readonly store: StoreKind
  readonly seconds: number
  readonly mib: number
  readonly partitions: number
  readonly points: number
}

const subjects = {
  streambus: 'With the archive',
  'streambus-off': 'Without',
  'streambus-young': '1/100 of the history',
}
const onAndOff = ['streambus', 'streambus-off']
const overOff = { subject: 'streambus-off' }

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    store: { default: 'folder', about: 'folder, or s3 for SeaweedFS; the tiered rows have their own' },
    seconds: { default: 3, about: 'of a load' },
    mib: count(256, 'the size of a first backup, a tiered read and a restore'),
    partitions: count(5000, 'for the hold and the slow bucket'),
    points: count(300, `in the long history; each adds ${historyPartitions} chunks`),
  },
  plan({ store, ...numbers }) {
    if (store !== 'folder' && store !== 's3') throw new UsageError(`--store is "${store}"; use folder or s3`)
    const sizes = { store, ...numbers } as const
    const rows = [
      ...writerRows(sizes),
      ...readerRows(sizes),
      standbyRow(sizes),
      holdRow(sizes),
      slowBucketRow(sizes),
      memoryRow(sizes),
    ]
    return { subjects, parts: [definePart({ start: placesOnly, rows })] }
  },
})

/** Each run has brokers and a store of its own. */
function onStage(store: StoreKind, run: (stage: Stage, isOn: boolean) => Promise<Figures>): Row<Places>['measure'] {
  return async (places, { subject }) => {
    const stage = await Stage.open(places, store)
    return followedBy(run(stage, subject === 'streambus'), () => stage.close())
  }
}

function writerRows({ store, seconds, mib }: Sizes): Row<Places>[] {
  return [
    {
      id: 'produce',
      title: 'produce 100 B, flat out',
      subjects: onAndOff,
      figures: {
        rate: { title: 'records/s', isHigherBetter: true },
        cpuNs: { title: "the broker's CPU per record, ns" },
        drainMs: { title: 'all is backed up after, ms', isDetail: true },
        peakMiB: { title: 'peak memory, MiB' },
      },
      aims: [
        { figure: 'rate', atLeast: 0.9, over: overOff },
        { figure: 'peakMiB', atMost: 1.3, over: overOff },
      ],
      measure: onStage(store, (stage, isOn) => measureProduce(stage, isOn, seconds)),
    },
    {
      id: 'first-backup',
      title: `1,000 records/s during a first backup of ${mib} MiB`,
      subjects: onAndOff,
      figures: { p99Ms: { title: 'P99, ms' }, seconds: { title: 'measured for, s', isDetail: true } },
      aims: [{ figure: 'p99Ms', atMost: 1.5, over: overOff }],
      measure: onStage(store, (stage, isOn) => measureFirstBackup(stage, isOn, mib)),
    },
    {
      id: 'transactions',
      title: 'transactions of 4 producers',
      subjects: onAndOff,
      figures: { rate: { title: 'transactions/s', isHigherBetter: true }, p99Ms: { title: 'P99, ms' } },
      aims: [{ figure: 'p99Ms', atMost: 1.2, over: overOff }],
      measure: onStage(store, (stage, isOn) => measureTransactions(stage, isOn, seconds)),
    },
  ]
}

function readerRows({ store, mib }: Sizes): Row<Places>[] {
  const tieredRow = (kind: StoreKind, name: string): Row<Places> => ({
    id: `tiered-${kind}`,
    title: `read ${mib} MiB from ${name}`,
    subjects: ['streambus'],
    figures: {
      rate: { title: 'a consumer, MiB/s', isHigherBetter: true },
      storeRate: { title: 'the store itself, MiB/s', isHigherBetter: true },
      firstMs: { title: 'first batch, ms' },
      getMs: { title: 'one GET of 8 MiB, ms' },
    },
    aims: [
      { figure: 'rate', atLeast: 0.7, over: { figure: 'storeRate' } },
      { figure: 'firstMs', atMost: 2, over: { figure: 'getMs' } },
    ],
    measure: onStage(kind, (stage) => measureTiered(stage, mib)),
  })
  const restoreRow: Row<Places> = {
    id: 'restore',
    title: `restore ${mib} MiB`,
    subjects: ['streambus'],
    figures: {
      rate: { title: 'restoring, MiB/s', isHigherBetter: true },
      produceRate: { title: 'producing the same batches, MiB/s', isHigherBetter: true },
    },
    aims: [{ figure: 'rate', atLeast: 0.7, over: { figure: 'produceRate' } }],
    measure: onStage(store, (stage) => measureRestore(stage, mib)),
  }
  return [tieredRow('folder', 'a folder'), tieredRow('s3', 'SeaweedFS'), restoreRow]
}

function standbyRow({ store, seconds }: Sizes): Row<Places> {
  return {
    id: 'standby',
    title: 'a standby at 1,000 records/s',
    subjects: ['streambus'],
    figures: {
      lagP50: { title: 'lag, P50, intervals', isDetail: true },
      lagP99: { title: 'lag, P99, in intervals between points' },
      pauseMs: { title: 'pause of a switch, ms' },
    },
    aims: [
      { figure: 'lagP99', atMost: 3 },
      { figure: 'pauseMs', atMost: intervalMs + 5000 },
    ],
    measure: onStage(store, (stage) => measureStandby(stage, 1.5 * seconds)),
  }
}

function holdRow({ store, seconds, partitions }: Sizes): Row<Places> {
  return {
    id: 'hold',
    title: `the hold with ${partitions.toLocaleString('en-US')} partitions`,
    subjects: ['streambus'],
    figures: {
      holdMs: { title: 'median, ms' },
      longestMs: { title: 'longest, ms' },
      wholeShare: { title: 'share of whole points', isHigherBetter: true },
      p99Ms: { title: 'P99 of transactions, ms', isDetail: true },
    },
    aims: [{ figure: 'wholeShare', atLeast: 1 }],
    measure: onStage(store, (stage) => measureHold(stage, partitions, seconds)),
  }
}

function slowBucketRow({ partitions }: Sizes): Row<Places> {
  return {
    id: 'slow-bucket',
    title: `${partitions.toLocaleString('en-US')} busy partitions, and ${requestMs} ms for each request`,
    subjects: ['streambus'],
    figures: {
      wholeShare: { title: 'share of whole points', isHigherBetter: true },
      longestGapMs: { title: 'longest time between whole points, ms' },
      roundMs: { title: 'a round, median, ms' },
    },
    aims: [
      { figure: 'wholeShare', atLeast: 1 },
      { figure: 'longestGapMs', atMost: 10_000 },
    ],
    measure: onStage('folder', (stage) => measureSlowBucket(stage, partitions)),
  }
}

/** Each history is written once, and each round starts a broker on it. */
function memoryRow({ store, seconds, points }: Sizes): Row<Places> {
  const stages = new Map<string, Stage>()
  return {
    id: 'memory',
    title: `a history of ${(points * historyPartitions).toLocaleString('en-US')} chunks`,
    subjects: ['streambus', 'streambus-young'],
    isAlone: true,
    figures: { residentMiB: { title: 'memory, MiB' }, readyMs: { title: 'start, ms', isDetail: true } },
    aims: [{ figure: 'residentMiB', atMost: 1.1, over: { subject: 'streambus-young' } }],
    async measure(places, { subject }) {
      if (!stages.has(subject)) {
        stages.set(subject, await Stage.open(places, store))
        await writeHistory(stages.get(subject)!, subject === 'streambus' ? points : Math.ceil(points / 100))
      }
      return measureMemory(stages.get(subject)!, (2 * seconds) / 3)
    },
    finish: () => Promise.all([...stages.values()].map((stage) => stage.close())),
  }
}
