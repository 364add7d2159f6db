/**
 * Plays one compaction again and again, with a fault at each call that changes the disk in turn.
 * Runs on: the test process, inline. Touches: memory only.
 */
import { deepStrictEqual } from 'node:assert'
import { scrub } from '#workers/jobs/scrub.js'
import { CompactingTopic } from '../support/compacting-topic.js'
import { type Fault, PowerCut } from '../../bench/support/memory-disk.js'

export const compactionFaults = ['power cut', 'kill', 'EIO', 'ENOSPC'] as const

/** Returns how many calls it tried: every `stride`th. Throws with what replays a failure. */
export function faultAtEveryCall(seed: number, fault: Fault, stride = 1): number {
  for (let count = 0; ; count++) {
    const call = (seed % stride) + count * stride
    try {
      if (!play(seed, fault, call)) return count
    } catch (cause) {
      const how = `npm run chaos -- compaction --seed ${seed} --histories 1 --rounds 0`
      throw new Error(`${fault} at call ${call}: ${(cause as Error).stack}\nAgain: ${how}`, { cause })
    }
  }
}

/** False: the compaction ended before that call. */
function play(seed: number, fault: Fault, call: number): boolean {
  const topic = new CompactingTopic(seed, { 'delete.retention.ms': '0', 'index.interval.bytes': '512' })
  const first = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  topic.write([['key-0', 'first']], first)
  topic.writeSegments(3)
  if (!withFault(topic, fault, call, () => topic.compact())) return false
  if (!topic.disk.powerIsOff) topic.history.check(topic.read())
  if (fault === 'power cut') topic.cutPower()
  else topic.kill()
  // The power also fails in the recovery, or right after it.
  withFault(topic, 'power cut', topic.random.below(40), () => topic.restart())
  topic.cutPower()
  topic.restart()
  topic.history.check(topic.read())
  deepStrictEqual(scrub(topic.disk, '/data', Number.POSITIVE_INFINITY).damages, [])
  deepStrictEqual(topic.send(topic.batchOf([['key-0', 'first']], first)), { code: 0, offset: 0 })
  topic.compact()
  deepStrictEqual(topic.read(), topic.history.live)
  deepStrictEqual(topic.filesLike(/compaction-\d/), [])
  return true
}

function withFault(topic: CompactingTopic, fault: Fault, call: number, act: () => void): boolean {
  let count = 0
  topic.fault = (operation) => (operation !== 'read' && operation !== 'open' && count++ === call ? fault : undefined)
  try {
    act()
  } catch (error) {
    if (!(error instanceof PowerCut)) throw error
  }
  topic.fault = () => undefined
  return count > call
}
