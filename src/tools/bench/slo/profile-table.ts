/**
 * The keys of a profile, its loads and their objectives, as rows. Validation, the reference page and the JSON schema
 * for editors are derived from them.
 * Runs on: main. Touches: nothing.
 */
import type { Load } from '../run-result.js'
import { figures, type LatencyKind, latencyKinds, percentiles } from './figures.js'

export interface ProfileRow {
  readonly type: 'text' | 'count' | 'size' | 'time' | 'choice' | 'number' | 'switch'
  /** Inclusive limits for numbers. Sizes are in bytes, and times in `unit`. */
  readonly min?: number
  readonly max?: number
  /** The unit of a plain number. */
  readonly unit?: 'bytes' | 'ms' | 's'
  readonly choices?: readonly string[]
  readonly defaultValue?: string | number | boolean
  readonly isRequired?: boolean
  /** Strings that match `form` are also accepted, and `words` describes them. */
  readonly orText?: { readonly form: RegExp; readonly words: string }
  readonly about: string
}

export type Rows = Readonly<Record<string, ProfileRow>>

const day = 86_400

/** The timing of a load's runs. At the top level, these keys are the defaults for all loads. */
export const timingRows = {
  seconds: { type: 'time', unit: 's', min: 0.1, max: day, defaultValue: 10, about: 'How long each run is measured.' },
  warmUp: {
    type: 'time',
    unit: 's',
    min: 0,
    max: day,
    defaultValue: 2,
    about: 'How long the same load runs first, without being counted.',
  },
  repeat: {
    type: 'count',
    min: 1,
    max: 1000,
    defaultValue: 3,
    about: 'Runs of each load. The median counts, and the loads take turns. Use at least 4 to compare releases.',
  },
} as const satisfies Rows

export const profileRows = {
  name: { type: 'text', defaultValue: '', about: 'The name in reports. Default: the name of the file.' },
  description: { type: 'text', defaultValue: '', about: 'A sentence or two for the reader of a report.' },
  ...timingRows,
  calibrationMs: {
    type: 'number',
    min: 0.01,
    max: 1e6,
    about:
      'The calibration time where you chose the targets. On a slower machine, the targets become wider in ' +
      'proportion. A faster machine keeps them.',
  },
} as const satisfies Rows

const loadKinds = ['produce', 'consume', 'e2e', 'fanout', 'replay'] as const

export const loadRows = {
  name: { type: 'text', isRequired: true, about: 'The name in reports. Every load needs its own.' },
  kind: {
    type: 'choice',
    choices: loadKinds,
    isRequired: true,
    about: 'Works like the command `bench` with this name. `replay` sends batches that were encoded beforehand.',
  },
  rate: {
    type: 'number',
    min: 0.001,
    max: 1e9,
    about:
      'Records per second over all connections, however slow the broker is. Default: as fast as possible; 1000 for ' +
      '`e2e` and `fanout`.',
  },
  oneAtATime: {
    type: 'switch',
    about: 'For `e2e`, instead of a rate: sends the next record when the previous one was delivered.',
  },
  step: {
    type: 'time',
    unit: 'ms',
    min: 0.05,
    max: 1000,
    about: 'Records are due together in steps of this length. Default: 1 ms.',
  },
  recordBytes: {
    type: 'size',
    unit: 'bytes',
    min: 24,
    max: 16 * 1024 ** 2,
    orText: {
      form: /^\d+(\.\.\d+)?(:\d+(\.\d+)?)?(,\d+(\.\.\d+)?(:\d+(\.\d+)?)?)*$/,
      words: 'a range such as 50..200, or sizes with weights such as 100:0.9,1000:0.1',
    },
    defaultValue: 100,
    about: 'The size of a value.',
  },
  keys: { type: 'count', min: 1, max: 10_000_000, about: 'Uses this many keys in turn. Default: records have no key.' },
  topics: {
    type: 'count',
    min: 1,
    max: 10_000,
    defaultValue: 1,
    about: 'Topics to create for the run. They are deleted afterwards.',
  },
  partitions: { type: 'count', min: 1, max: 10_000, defaultValue: 1, about: 'Partitions of each topic.' },
  flush: {
    type: 'choice',
    choices: ['commit', 'interval', 'os'],
    defaultValue: 'commit',
    about: '`commit`: the broker acknowledges records when they are on disk. The others sync them later.',
  },
  threads: { type: 'count', min: 1, max: 64, defaultValue: 1, about: 'Threads of the benchmark.' },
  connections: {
    type: 'count',
    min: 1,
    max: 10_000,
    about: 'Connections that produce; for `consume` and `fanout`, connections that read. Default: one per thread.',
  },
  subscribers: {
    type: 'count',
    min: 1,
    max: 100_000,
    about: 'For `fanout`: subscribers that receive each record. Default: 10.',
  },
  batchBytes: {
    type: 'size',
    unit: 'bytes',
    min: 1,
    max: 64 * 1024 ** 2,
    defaultValue: 262_144,
    about: 'Sends a batch when it has this size.',
  },
  linger: {
    type: 'time',
    unit: 'ms',
    min: 0,
    max: 60_000,
    about: 'Sends a batch when it is this old. Default: 1 ms, or 0 with `oneAtATime`.',
  },
  compression: {
    type: 'choice',
    choices: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
    defaultValue: 'none',
    about: 'Compresses the batches. Values are then words instead of random bytes.',
  },
  decode: { type: 'switch', about: 'For `consume`: reads every record, not only the headers of batches.' },
  fill: { type: 'count', min: 0, max: 1e10, about: 'For `consume`: records to produce first, without measuring.' },
  verify: {
    type: 'switch',
    defaultValue: true,
    about: 'Reads back every acknowledged record afterwards. Without it, lost records are not measured.',
  },
  maxLateness: {
    type: 'time',
    unit: 'ms',
    min: 0.01,
    max: 60_000,
    about: 'A run is void if the P99 of its own lateness is higher. Default: half of the P99 latency, at least 1 ms.',
  },
} as const satisfies Rows

/** Top-level keys that hold a map or a list rather than a single value. */
export const profileParts = {
  defaults: "Keys for all loads that don't set them.",
  broker:
    'Settings ' +
    '(docs/reference/configuration.md) for the broker that `--own-broker` starts. Its folder and port are automatic.',
  loads: 'The loads; at least one.',
} as const

/** Figures whose bounds are top-level keys of the objectives. Latency bounds are nested under their kind. */
export const plainFigures = figures.filter(({ id }) => !id.includes('.'))
export const latencyKeys: readonly string[] = latencyKinds.map(({ id }) => id)
export const percentileKeys: readonly string[] = percentiles.map(({ id }) => id)

/** The latencies that each kind of load measures. */
export const latenciesOf: Readonly<Record<Load['kind'], readonly LatencyKind[]>> = {
  produce: ['produce'],
  replay: [],
  consume: [],
  e2e: ['produce', 'endToEnd'],
  fanout: ['produce', 'endToEnd', 'fanOut'],
}

/** The inverse of `latenciesOf`, for the reference page. */
export const latencyAbouts = latencyKinds.map(({ id, about }) => ({
  id,
  about,
  kinds: loadKinds.filter((kind) => latenciesOf[kind].includes(id)),
}))
