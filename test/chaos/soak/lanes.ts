/**
 * The soak's load as a table: who writes what, and what is promised about it.
 * Runs on: the clients' host. It is part of the checker, which imports nothing of the product.
 */
import type { Rules } from '../checker.js'

export interface Lane extends Rules {
  /** Where its records end up. */
  readonly topic: string
  readonly perSecond: number
  readonly valueBytes: number
  /** Whose protocol it measures. Only these lanes count for the uptime. The others write in bursts, once a second. */
  readonly probes?: 'ours' | 'kafka'
}

const usual = { perSecond: 10, valueBytes: 100, isRead: true, promise: 'log' } as const

export const lanes = {
  javascript: { ...usual, topic: 'shop.javascript', probes: 'ours' },
  go: { ...usual, topic: 'shop.go', probes: 'ours' },
  streams: { ...usual, topic: 'shop.streams', probes: 'ours', promise: 'derived' },
  java: { ...usual, topic: 'shop.java', probes: 'kafka' },
  librdkafka: { ...usual, topic: 'shop.librdkafka', probes: 'kafka', promise: 'retried' },
  tiered: { ...usual, topic: 'shop.tiered', perSecond: 60, valueBytes: 1000, isRead: false },
  compacted: { ...usual, topic: 'shop.compacted', perSecond: 40, isRead: false, promise: 'latest' },
  flow: { ...usual, topic: 'shop.counts', promise: 'merged' },
  connector: { ...usual, topic: 'shop.public.rows', promise: 'derived' },
  queue: { ...usual, topic: 'shop.jobs' },
} as const satisfies Record<string, Lane>

export type LaneName = keyof typeof lanes
// Object.entries forgets the type of the keys.
export const laneList = Object.entries(lanes) as [LaneName, Lane][]
