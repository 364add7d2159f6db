/**
 * The features that `breadth` times with our client and with Java's. A seed draws their sizes and their clients.
 * Runs on: main, and tests. Touches: nothing.
 */
import type { TrafficShape } from '../client/typical.js'
import type { Random } from '../support/random.js'
import { typicalShape } from '../typical/stage.js'

/** Each needs a broker of its own. */
export type Setup = 'plain' | 'tls' | 'tracing' | 'tls-tracing'

export interface Mix extends TrafficShape {
  readonly setup: Setup
  readonly hasQuota: boolean
}

export const sizeRanges = { small: [300, 1000], large: [10_000, 100_000] } as const
export type Size = keyof typeof sizeRanges

const traceParents = ['00', '01'].map((flags) => `00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-${flags}`).join()

type Feature = readonly [title: string, mix: Partial<Mix>, recordBytes?: number]

export const features: Readonly<Record<string, Feature>> = {
  none: ['no compression', { codec: 'none' }],
  gzip: ['gzip', { codec: 'gzip' }],
  snappy: ['snappy', { codec: 'snappy' }],
  lz4: ['lz4', {}],
  zstd: ['zstd', { codec: 'zstd' }],
  tls: ['TLS, lz4', { setup: 'tls' }],
  'tls-none': ['TLS, no compression', { setup: 'tls', codec: 'none' }],
  tiny: ['tiny records', {}, 100],
  narrow: ['1 partition', { partitions: 1 }],
  wide: ['1,000 partitions', { partitions: 1000 }],
  waiting: ['producers that wait', { isWaiting: true, producers: 8, lingerMs: 0, codec: 'none' }],
  groups: ['six groups', { groups: 6 }],
  behind: ['a group far behind', { isBehind: true, codec: 'none' }],
  transactions: ['transactions', { recordsPerTransaction: 1 }],
  quotas: ['quotas', { hasQuota: true }],
  schemas: ['schema ids checked', { validation: 'id' }],
  tracing: ['tracing', { setup: 'tracing', traceParents }],
  everything: [
    'TLS, transactions, quotas, schemas and tracing',
    { setup: 'tls-tracing', recordsPerTransaction: 1, hasQuota: true, validation: 'id', traceParents },
  ],
}

/** A feature has lz4, 24 partitions and one group that reads along, unless it says otherwise. */
export function drawMix(feature: Partial<Mix>, recordBytes: number, random: Random): Mix {
  const usual = { ...typicalShape, setup: 'plain', hasQuota: false, members: 1 } as const
  const mix = { ...usual, producers: random.between(2, 6), ...feature }
  const perTransaction = Math.ceil(random.between(200_000, 1_000_000) / recordBytes)
  return { ...mix, recordsPerTransaction: mix.recordsPerTransaction * perTransaction }
}
