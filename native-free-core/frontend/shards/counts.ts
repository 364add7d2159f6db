/**
 * Counts the records in ranges of offsets, as exactly as a few requests to their shards allow.
 * Runs on: front-end threads. Touches: the rings through proxies.
 */
import type { BaseServices } from '../front-end-services.js'
import type { Sender } from './sender.js'
import { type OffsetRange, type Standing, standingsOf } from './standings.js'

/** A shard counts a little at a time, so it is asked again: this often for one range, and for all together. */
const maxRepeats = { ofRange: 16, ofAll: 256 } as const

/** A partition that can't be reached has -1 records. */
export async function countsOf(
  services: BaseServices,
  sender: Sender,
  ranges: readonly OffsetRange[],
): Promise<Standing[]> {
  const ask = (some: readonly OffsetRange[]) => standingsOf(services, some, { isPartial: true, sender })
  const standings = await ask(ranges)
  let leftOfAll = maxRepeats.ofAll
  for (const [index, range] of ranges.entries()) {
    for (let left = maxRepeats.ofRange; standings[index]!.isUnfinished && left > 0 && leftOfAll-- > 0; left--) {
      standings[index] = (await ask([range]))[0]!
    }
  }
  return standings
}
