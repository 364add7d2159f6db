/**
 * Assigns partitions to members: pure functions from members, topics and the current assignment to a new one.
 * Runs on: shard workers. Touches: nothing.
 * They are generators, so that a large group doesn't hold up its thread: each `yield` is a pause. Members are numbers
 * from 0 on.
 */
import { Pace } from './pace.js'

export interface TopicToAssign {
  readonly partitionCount: number
  /** Members that read the topic, ascending. Topics with the same readers share one array. */
  readonly readers: Int32Array
  /** The current owner of each partition, or -1 if it has none. */
  readonly owners: Int32Array
}

/** The new owner of each partition, by topic, or -1 if it has none. */
export type Owners = readonly Int32Array[]

export type Assignor = (memberCount: number, topics: readonly TopicToAssign[]) => Generator<undefined, Owners>

const nobody = -1
/** Each pass makes the group more even; two or three are usual. */
const maxPasses = 20

/**
 * Gives members equal numbers of partitions without moving any unnecessarily. If members read different topics, the
 * numbers are as equal as moves between members with a common topic can make them.
 */
export function* uniform(memberCount: number, topics: readonly TopicToAssign[]): Generator<undefined, Owners> {
  const owners = topics.map((topic) => topic.owners.slice())
  const loads = new Int32Array(memberCount)
  const classes = classesOf(topics, owners)
  const pace = new Pace()
  for (const { readers, parts } of classes) yield* dropStrangers(readers, parts, loads, pace)
  for (let pass = 0; pass < maxPasses; pass++) {
    let isMoved = false
    for (const { readers, parts } of classes) isMoved = (yield* level(readers, parts, loads, pace)) || isMoved
    if (!isMoved || classes.length === 1) break
  }
  return owners
}

/** Topics with the same readers: a partition of one weighs as much as one of another. */
interface TopicClass {
  readonly readers: Int32Array
  /** The owners of the topics' partitions. */
  readonly parts: Int32Array[]
}

function classesOf(topics: readonly TopicToAssign[], owners: Int32Array[]): TopicClass[] {
  const classes = new Map<Int32Array, TopicClass>()
  for (const [index, { readers }] of topics.entries()) {
    if (readers.length === 0) {
      owners[index]!.fill(nobody)
      continue
    }
    const known = classes.get(readers)
    if (known === undefined) classes.set(readers, { readers, parts: [owners[index]!] })
    else known.parts.push(owners[index]!)
  }
  return [...classes.values()]
}

/** Counts what each reader owns, and takes partitions from members that don't read the topic. */
function* dropStrangers(readers: Int32Array, parts: Int32Array[], loads: Int32Array, pace: Pace): Generator<undefined> {
  const isReader = new Uint8Array(loads.length)
  for (const reader of readers) isReader[reader] = 1
  for (const part of parts) {
    for (let partition = 0; partition < part.length; partition++) {
      const owner = part[partition]!
      if (owner === nobody) continue
      if (isReader[owner] === 1) loads[owner]!++
      else part[partition] = nobody
    }
    if (pace.isDue(part.length / 10)) yield
  }
}

/** Shares a class's partitions so that its readers' loads are as equal as they can be. Returns whether any moved. */
function* level(
  readers: Int32Array,
  parts: Int32Array[],
  loads: Int32Array,
  pace: Pace,
): Generator<undefined, boolean> {
  const counts = new Int32Array(loads.length)
  let partitionCount = 0
  for (const part of parts) {
    for (const owner of part) if (owner !== nobody) counts[owner]!++
    partitionCount += part.length
  }
  const quotas = quotasOf(readers, partitionCount, counts, loads)
  if (pace.isDue(partitionCount / 10 + readers.length)) yield
  for (const reader of readers) loads[reader]! += quotas[reader]! - counts[reader]!
  const free = takeSurplus(parts, counts, quotas)
  if (pace.isDue(partitionCount / 10 + free.length)) yield
  if (free.length === 0) return false
  const takers = readers.filter((reader) => counts[reader]! < quotas[reader]!)
  // Deal round-robin, so that every taker gets partitions of both busy and quiet topics.
  let turn = 0
  let left = takers.length
  for (const [part, partition] of free) {
    const taker = takers[turn]!
    part[partition] = taker
    if (++counts[taker]! === quotas[taker]!) {
      takers.copyWithin(turn, turn + 1, left)
      left--
    } else turn++
    if (turn >= left) turn = 0
  }
  return true
}

/**
 * Computes how many partitions of the class each reader should have, by water-filling: a reader's floor is its load
 * from other classes. Readers that already have one extra partition keep it.
 */
function quotasOf(readers: Int32Array, total: number, counts: Int32Array, loads: Int32Array): Int32Array {
  const floorOf = (reader: number): number => loads[reader]! - counts[reader]!
  const floors = Int32Array.from(readers, floorOf).sort()
  let water = total
  let below = 0
  let surface = floors[0]!
  for (let index = 1; index <= floors.length; index++) {
    // This many readers are under water. The level rises to the next floor, or until the water runs out.
    below = index
    const rise = index === floors.length ? Number.POSITIVE_INFINITY : floors[index]! - surface
    if (rise * index > water) break
    water -= rise * index
    surface += rise
  }
  surface += Math.floor(water / below)
  let extra = water % below
  const quotas = new Int32Array(loads.length)
  for (const reader of readers) quotas[reader] = Math.max(0, surface - floorOf(reader))
  for (const keepsExtra of [true, false]) {
    for (const reader of readers) {
      if (extra === 0) return quotas
      const hasMore = counts[reader]! > surface - floorOf(reader)
      if (floorOf(reader) > surface || quotas[reader]! > surface - floorOf(reader) || hasMore !== keepsExtra) continue
      quotas[reader]!++
      extra--
    }
  }
  return quotas
}

/** Returns the unowned partitions, and those that exceed their owners' quotas. */
function takeSurplus(parts: Int32Array[], counts: Int32Array, quotas: Int32Array): [Int32Array, number][] {
  const free: [Int32Array, number][] = []
  const givers = new Map<number, [Int32Array, number][]>()
  for (const part of parts) {
    for (let partition = 0; partition < part.length; partition++) {
      const owner = part[partition]!
      if (owner === nobody) free.push([part, partition])
      else if (counts[owner]! > quotas[owner]!) {
        const held = givers.get(owner)
        if (held === undefined) givers.set(owner, [[part, partition]])
        else held.push([part, partition])
      }
    }
  }
  let shift = 0
  for (const [giver, held] of givers) {
    const surplus = counts[giver]! - quotas[giver]!
    // Spread the picks over the topics, and start each giver at a different place, so that a new member gets some of
    // every topic.
    for (let index = 0; index < surplus; index++) {
      free.push(held[(Math.floor((index * held.length) / surplus) + shift) % held.length]!)
    }
    counts[giver] = quotas[giver]!
    shift++
  }
  return free
}

/**
 * Gives each member the same range of adjacent partitions in every topic, so that records with the same key in two
 * topics reach the same member. A member that joins or leaves shifts the ranges of others.
 */
export function* range(_memberCount: number, topics: readonly TopicToAssign[]): Generator<undefined, Owners> {
  const owners: Int32Array[] = []
  const pace = new Pace()
  for (const { partitionCount, readers } of topics) {
    const part = new Int32Array(partitionCount).fill(nobody)
    owners.push(part)
    for (let index = 0; index < readers.length; index++) {
      const start = Math.ceil((index * partitionCount) / readers.length)
      const end = Math.ceil(((index + 1) * partitionCount) / readers.length)
      part.fill(readers[index]!, start, end)
    }
    if (pace.isDue((partitionCount + readers.length) / 10)) yield
  }
  return owners
}

export const assignors: Readonly<Record<string, Assignor>> = { uniform, range }
