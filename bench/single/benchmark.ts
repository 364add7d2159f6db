/**
 * `npm run bench -- single`: one StreamBus broker on each front end, beside Kafka, NATS and this machine's limits.
 * Runs on: main. Touches: the subjects.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { calibrationMs } from '#src/tools/bench/environment.js'
import { readShares, writeShares } from '../limits/shares.js'
import {
  type Aim,
  defineBenchmark,
  definePart,
  type Figures,
  type Places,
  type Row,
  type Share,
  type Turn,
  VoidRun,
} from '../runner/benchmark.js'
import { againstOption, checkoutOf, isOurs, originalOf } from '../runner/checkouts.js'
import type { OptionValues } from '../runner/options.js'
import { untilDiskIsQuiet } from '../support/quiet-disk.js'
import { rowWarmUpSeconds, warmLimitOption } from '../support/warm-jvms.js'
import { figuresOf, titled } from './figures.js'
import { Kafka, kafkaNames, KafkaSubject } from './kafka.js'
import { machineName, MachineSubject } from './machine.js'
import { NatsSubject, version as natsVersion } from './nats.js'
import { rateOf } from './rate-of.js'
import { type Row as LoadRow, maximumRowOf, rows, type SubjectId } from './rows.js'
import { StreamBus } from './streambus.js'
import type { Subject } from './subject.js'

const options = {
  seconds: { default: 2, about: 'of each run; runs that measure latency take three times as long' },
  'warm-up': { default: 0.8, about: 'seconds before each run; twice as many if it measures latency' },
  'warm-limit': warmLimitOption,
  against: againstOption,
  'crash-gigabytes': { default: 0.2, about: 'of data under the start after kill -9; the aim is meant for 5' },
  streambus: { default: '', about: 'HOST:PORT of a running broker, which is measured instead of a new one' },
  kafka: { default: '', about: 'the same for Kafka' },
  nats: { default: '', about: 'the same for NATS' },
} as const
type Options = OptionValues<typeof options>

/** The first run of a load ends by deleting its topic, which makes a server compile some code again. */
const warmUpRounds = 2
const warmedKinds = ['produce', 'replay', 'consume', 'one-at-a-time']
/** These compile nothing while they run, or share a JVM that other subjects warm. */
const unwarmed = ['nats', 'nats-synced', 'kafka-synced']
/** A subject that has failed this often is not started again. */
const maxStarts = 4
const startLimitMs = 240_000
const runLimitMs = 300_000
/** The start after a crash first has to write its data. */
const limitMsPerGigabyte = 120_000

export const benchmark = defineBenchmark({
  rounds: 7,
  options,
  plan(given) {
    const names: Partial<Record<SubjectId, string>> = {
      streambus: given.streambus ? `StreamBus at ${given.streambus}` : 'StreamBus',
      ...(!given.streambus && { 'streambus-ws': 'StreamBus on ws' }),
      ...kafkaNames,
      ...(given.kafka && { kafka: `Kafka at ${given.kafka}` }),
      'kafka-large': 'Kafka, 1 MB batches',
      nats: given.nats ? `NATS at ${given.nats}` : `NATS ${natsVersion}`,
      // A NATS server that is already running decides itself whether it syncs.
      ...(!given.nats && { 'nats-synced': 'NATS, synced' }),
      machine: machineName,
    }
    const part = definePart({
      start: (places, ids) => Stage.start(places, ids, given),
      stop: (stage) => stage.stop(),
      rows: rows.map(rowFor),
    })
    return { subjects: names, parts: [part] }
  },
})

function rowFor(row: LoadRow): Row<Stage> {
  const figures = titled(row.figures)
  // The page shows a throughput once, and not again beside each latency.
  for (const name of row.secondsFactor === undefined ? [] : ['recordsPerSecond', 'brokerSecondsPerMillion']) {
    if (name in figures) figures[name] = { ...figures[name]!, isDetail: true }
  }
  const maximum = maximumRowOf(row)
  return {
    id: row.id,
    title: row.name,
    subjects: row.subjects,
    figures,
    aims: [...row.aims, ...aimsOnWs(row)],
    shares: row.shares ?? sharesOf(row),
    sideSubjects: ['kafka-synced', 'nats-synced', ...(row.sideSubjects ?? [])],
    needs: maximum === undefined ? [] : [maximum],
    warmUpRounds: warmedKinds.includes(row.load.kind) ? warmUpRounds : 0,
    measure: (stage, turn) => stage.measure(row, turn),
  }
}

function sharesOf({ load, figures }: LoadRow): Share[] {
  if (figures[0] !== 'recordsPerSecond') return []
  if (load.kind === 'consume') return readShares(100)
  return 'flush' in load ? (load.flush === 'commit' ? writeShares : readShares)(load.recordBytes) : []
}

/** The front end `ws` is compared with the default in the same round. That is `uws` if it is installed. */
function aimsOnWs({ subjects, figures }: LoadRow): Aim[] {
  const onWs = { subject: 'streambus-ws', over: { subject: 'streambus' } }
  if (!subjects.includes('streambus-ws')) return []
  if (figures[0] === 'recordsPerSecond') {
    return [
      { ...onWs, figure: 'recordsPerSecond', atLeast: 0.9 },
      { ...onWs, figure: 'brokerSecondsPerMillion', atMost: 1 / 0.9 },
    ]
  }
  return ['p50Ms', 'p99Ms'].filter((name) => figures.includes(name)).map((figure) => ({ ...onWs, figure, atMost: 1.5 }))
}

class Stage {
  private readonly subjects: ReadonlyMap<string, Subject>
  private readonly given: Options
  private readonly folder: string
  private readonly starts = new Map<string, number>()
  private topicCount = 0
  private round = 0

  /** All subjects are up before the first run, so each costs the others what it costs when idle. */
  static async start(places: Places, ids: readonly string[], given: Options): Promise<Stage> {
    const others = othersIn(places, given)
    const stage = new Stage(
      new Map(ids.map((id) => [id, isOurs(id) ? ownSubject(id, places, given) : others[id]!])),
      given,
      places.folder,
    )
    // The subject's first run tries again, and fails with the reason.
    for (const id of ids) await stage.bringUp(id).catch(() => undefined)
    return stage
  }

  private constructor(subjects: ReadonlyMap<string, Subject>, given: Options, folder: string) {
    this.subjects = subjects
    this.given = given
    this.folder = folder
  }

  async measure(row: LoadRow, { subject: id, round, samples }: Turn): Promise<Figures> {
    if (round <= 0 && unwarmed.includes(id)) return {}
    const subject = await this.bringUp(id)
    if (round > this.round) for (const one of this.subjects.values()) if (one.isUp) one.beginRound()
    this.round = round
    const warmSeconds = rowWarmUpSeconds(this.given['warm-limit']) / warmUpRounds
    const isLatency = row.figures[0] === 'p50Ms'
    const request = {
      row,
      round,
      topic: `bench-${process.pid}-${++this.topicCount}`,
      seconds: round > 0 ? this.given.seconds * (row.secondsFactor ?? 1) : warmSeconds,
      warmUpSeconds: this.given['warm-up'] * (isLatency ? 2 : 1),
      rate: rateOf(row, round, id, samples),
    }
    // With less than a second for each run, the benchmark is only being checked.
    if (isLatency && round > 0 && this.given.seconds >= 1) await untilDiskIsQuiet(this.folder)
    const calibration = calibrationMs()
    const gigabytes = row.load.kind === 'crash-start' ? this.given['crash-gigabytes'] : 0
    const result = await within(runLimitMs + gigabytes * limitMsPerGigabyte, subject.measure(request))
    const { failed, lost, duplicated, outOfOrder } = result.records
    if (failed || lost || duplicated || outOfOrder) throw new Error(`wrong records: ${JSON.stringify(result.records)}`)
    // A late load spoils latencies only.
    if (round > 0 && result.void !== undefined && !row.figures[0]!.includes('Gc')) throw new VoidRun(result.void)
    return { ...figuresOf(result), calibrationMs: calibration }
  }

  private async bringUp(id: string): Promise<Subject> {
    const subject = this.subjects.get(id)!
    if (subject.isUp) return subject
    const count = (this.starts.get(id) ?? 0) + 1
    if (count > maxStarts) throw new Error(`${id} went down or did not start ${maxStarts} times`)
    this.starts.set(id, count)
    await within(startLimitMs, subject.start())
    return subject
  }

  stop(): Promise<unknown> {
    return Promise.allSettled([...this.subjects.values()].map((subject) => subject.stop()))
  }
}

function ownSubject(id: string, { folder }: Places, given: Options): Subject {
  return new StreamBus({
    root: checkoutOf(id),
    folder: mkdtempSync(join(folder, 'own-')),
    frontEnd: originalOf(id) === 'streambus-ws' ? 'ws' : 'auto',
    address: (id === 'streambus' && given.streambus) || undefined,
    crashGigabytes: given['crash-gigabytes'],
    fillSeconds: given.seconds < 1 ? 1 : 3,
  })
}

function othersIn(places: Places, given: Options): Record<string, Subject> {
  const kafka = new Kafka({ ...places, address: given.kafka || undefined, warmLimitSeconds: given['warm-limit'] })
  return {
    kafka: new KafkaSubject(kafka, false),
    'kafka-large': new KafkaSubject(kafka, false, 1_000_000),
    'kafka-synced': new KafkaSubject(kafka, true),
    nats: new NatsSubject({ ...places, sync: 'default', address: given.nats || undefined }),
    'nats-synced': new NatsSubject({ ...places, sync: 'always', address: undefined }),
    machine: new MachineSubject(places),
  }
}

async function within<Value>(limitMs: number, work: Promise<Value>): Promise<Value> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`took longer than ${limitMs / 1000} s`)), limitMs)
  })
  try {
    return await Promise.race([work, late])
  } finally {
    clearTimeout(timer)
  }
}
