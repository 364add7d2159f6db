/**
 * The stage of `chaos -- archive` in which kcat reads a tiered topic whose first segments have left the brokers.
 * Runs on: the process of a chaos run. Touches: east's brokers and disks, kcat.
 */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import { until } from '../../support/until.js'
import { partitionCount } from './known-topic.js'
import { patienceMs } from './region.js'
import type { World } from './world.js'

const valueBytes = 4000
const configs = ['remote.storage.enable=true', 'segment.bytes=131072']

export async function tiered(world: World): Promise<string> {
  const { east } = world
  const { isShort, random } = world.options
  const count = isShort ? 1500 : 9000
  const clicks = await world.addTopic('clicks', [...configs, 'local.retention.bytes=131072'])
  await clicks.write(east, count, valueBytes)
  const isSmall = (broker: LocalBroker) => {
    const segments = segmentsOf(broker)
    const sizeBytes = segments.reduce((sum, path) => sum + sizeOf(path), 0)
    return sizeBytes < (count * valueBytes) / 4 && !segments.some(hasFirstRecords)
  }
  await until('the first segments are gone', () => east.cluster.brokers.every(isSmall), patienceMs)
  await clicks.compareWithKcat(east)
  if (isShort) return `kcat read ${count} records`
  const victim = random.pick(east.cluster.brokers)
  await east.loseDisks([victim])
  // Retention would soon hide a copy of the whole history, so watch the disk while it fills.
  let hasCopiedAll = false
  const watch = setInterval(() => (hasCopiedAll ||= !isSmall(victim)), 10)
  await east.start().finally(() => clearInterval(watch))
  await clicks.write(east, 30, valueBytes)
  await until('the new disk has segments', () => segmentsOf(victim).length >= partitionCount, patienceMs)
  if (hasCopiedAll || !isSmall(victim)) throw new Error(`broker ${victim.id} has copied more than the local part`)
  // Without another broker, the new copy is part of every majority.
  await east.kill([east.cluster.brokers.find((broker) => broker !== victim)!])
  await clicks.write(east, 30, valueBytes)
  await east.start()
  await clicks.compareWithKcat(east)
  await world.shift.untilProgress()
  return `kcat read ${count} records, also after broker ${victim.id} had copied only the local part to an empty disk`
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0
/** A new copy has a first segment too, but only with a few bytes that stand for the gap. */
const hasFirstRecords = (path: string): boolean => /\/0+\.log$/.test(path) && sizeOf(path) >= valueBytes

function segmentsOf({ dataFolder }: LocalBroker): string[] {
  const folders = Array.from({ length: partitionCount }, (_, one) => join(dataFolder, 'topics', `clicks-${one}`))
  const paths = folders.filter(existsSync).flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
  return paths.filter((path) => path.endsWith('.log'))
}
