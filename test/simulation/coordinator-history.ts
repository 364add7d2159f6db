/**
 * One seed: a coordinator that keeps texts, on a disk that loses power, with checkpoints that come often. What an
 * answer said must still be true after each crash; so must what a reader saw.
 * Runs on: the test process. Touches: memory only.
 */
import { Checkpoint } from '#workers/shard/checkpoint.js'
import { CoordinatorHost } from '#workers/shard/coordinator-host.js'
import type { Partition } from '#workers/shard/partition.js'
import { CoordinatorFixture } from '../support/coordinator-fixture.js'
import { Random } from '../../bench/support/random.js'
import { patch, patchGetter } from './canaries.js'

/** A real one waits for a megabyte. */
const checkpointBytes = 4000
const keys = Array.from({ length: 12 }, (_, index) => `k${index}`)

class KnownText {
  /** What the key may hold: the last text that anybody knows of, and those that were sent since. Oldest first. */
  possible = ['nothing']

  /** Answered or read: what was sent before is overwritten. */
  isKnown(text: string): void {
    const at = this.possible.indexOf(text)
    if (at > 0) this.possible = this.possible.slice(at)
  }
}

/** Returns what is wrong; undefined: nothing. */
export function playCoordinator(seed: number): string | undefined {
  const putBack = patchGetter(
    Checkpoint.prototype,
    'isDue',
    function (this: { grownBytes: number; liveBytes: number }) {
      return this.grownBytes > Math.max(checkpointBytes, 2 * this.liveBytes)
    },
  )
  try {
    return play(new Random(seed), new CoordinatorFixture(seed, 256 * 1024))
  } finally {
    putBack()
  }
}

function play(random: Random, one: CoordinatorFixture): string | undefined {
  const known = new Map(keys.map((key) => [key, new KnownText()]))
  let number = 0
  for (let life = 0; life < 6; life++) {
    let [callsLeft, isOff] = [random.between(3, 200), false]
    one.fault = (operation) => (operation === 'durable write' && --callsLeft === 0 ? 'power cut' : undefined)
    try {
      for (let step = random.between(20, 120); step > 0; step--) {
        const key = random.pick(keys)
        const ofKey = known.get(key)!
        if (random.chance(0.4)) {
          one.send({ get: key }, ({ code, answer }) => {
            if (code === 0) ofKey.isKnown(Buffer.from(answer).toString())
          })
        } else {
          const text = `${++number} `.repeat(random.pick([1, 10, 200, 3000]))
          ofKey.possible.push(text)
          one.send({ put: { [key]: text } }, ({ code }) => {
            if (code === 0) ofKey.isKnown(text)
          })
        }
        // The ring has room for some.
        if (random.chance(0.5) || one.broker.waitingBytes > 60_000) one.broker.turn()
      }
    } catch (error) {
      if (!one.disk.powerIsOff) throw error
      isOff = true
    }
    one.fault = () => undefined
    if (isOff || random.chance(0.5)) one.cutPower()
    else one.restart()
    for (const [key, ofKey] of known) {
      const { text } = one.ask({ get: key })
      if (!ofKey.possible.includes(text)) {
        const [expected] = ofKey.possible
        return `life ${life}: ${key} is "${text.slice(0, 20)}", and "${expected!.slice(0, 20)}" was known`
      }
      ofKey.possible = [text]
    }
  }
  return undefined
}

export interface CoordinatorMistake {
  readonly about: string
  /** Seeds from 1 on that find it at the latest. */
  readonly within: number
  /** Puts it in; returns what takes it out. */
  apply(): () => void
}

export interface Flushing {
  held: { replies: unknown[]; events: unknown[]; notes: unknown[] }
  readonly builder: { readonly isEmpty: boolean }
  answer(held: unknown): void
}

/** `isEarly`: whether the host sends its answers before the log is agreed. */
export function answerEarly(isEarly: (host: Flushing) => boolean): () => void {
  return patch(CoordinatorHost.prototype, 'flush', (real) => {
    return function (this: Flushing): void {
      if (isEarly(this)) {
        this.answer(this.held)
        this.held = { replies: [], events: [], notes: [] }
      }
      Reflect.apply(real, this, [])
    }
  })
}

export const coordinatorMistakes: readonly CoordinatorMistake[] = [
  { about: 'changes are answered before they are stored', within: 40, apply: () => answerEarly(() => true) },
  {
    about: 'requests are served before the log is read',
    within: 5,
    apply: () =>
      patch(CoordinatorHost.prototype, 'lead', (real) => {
        return function (this: { replay: unknown }): void {
          Reflect.apply(real, this, [])
          this.replay = undefined
        }
      }),
  },
  {
    about: 'the log start moves before the last slice of a checkpoint is stored',
    within: 25,
    apply: () =>
      patch(Checkpoint.prototype, 'nextSlice', (real) => {
        return function (this: { startOffset: number; partition: Partition }, ...args: never[]): unknown {
          const wasUnderWay = this.startOffset >= 0
          const slice = Reflect.apply(real, this, args) as unknown
          if (!wasUnderWay && this.startOffset > this.partition.nextLogStartOffset) {
            this.partition.moveLogStart(this.startOffset)
          }
          return slice
        }
      }),
  },
]
