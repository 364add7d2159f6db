/**
 * Refuses unknown options, because ignoring one can overwrite a key, move a group or read the wrong records.
 * Runs on: main thread of clients, browsers. Touches: the hints, set once.
 */
import { nearestOf } from '#core/base/errors/nearest.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Lists every option of `Options`, so that the compiler catches a missing one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, 1>>

/** What to write instead, by call and option. */
type Hints = Readonly<Record<string, Readonly<Record<string, string>> | undefined>>

const maxNameLength = 100

let hints: Hints = {}

/** Lets the platform supply hints for the options of other client libraries. */
export function setOptionHints(known: Hints): void {
  hints = known
}

/**
 * Throws USAGE if `options` isn't an object, or has an option that is not in `names`. `call` names the function, such
 * as `connect()`. An option that is undefined counts as left out.
 */
export function checkOptions(call: string, options: object | undefined, names: object): void {
  if (options === undefined) return
  if (typeof options !== 'object' || options === null) {
    throw new StreamBusError('USAGE', `${call} got ${String(options)}; expected an object with options`, {
      remedy: listOf(names),
    })
  }
  for (const key in options) {
    if (Object.hasOwn(names, key) || !Object.hasOwn(options, key) || options[key as never] === undefined) continue
    const name = key.slice(0, maxNameLength)
    throw new StreamBusError('USAGE', `${call} has no option "${name}"`, { remedy: remedyFor(call, name, names) })
  }
}

/** For calls that take a signal and nothing else. */
export function checkCallOptions(options: object | undefined): void {
  checkOptions('this call', options, callOptionNames)
}

const callOptionNames = { signal: 1 }

function remedyFor(call: string, name: string, names: object): string {
  const hint: unknown = hints[call]?.[name]
  if (typeof hint === 'string') return hint
  const nearest = nearestOf(name, Object.keys(names))
  return nearest === undefined ? listOf(names) : `Did you mean ${nearest}?`
}

function listOf(names: object): string {
  return `Its options are ${Object.keys(names).join(', ')}.`
}
