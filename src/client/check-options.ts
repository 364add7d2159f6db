/**
 * Reports unknown options, because ignoring one silently can connect to the wrong broker or read the wrong records.
 * Each gets one warning, or an error with `strict`.
 * Runs on: main thread of clients, browsers. Touches: the hints, set once; the names warned of; the console.
 */
import { nearestOf } from '#core/base/errors/nearest.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Lists every option of `Options`, so that the compiler catches a missing one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, 1>>

/** What to write instead, by call and option. */
type Hints = Readonly<Record<string, Readonly<Record<string, string>> | undefined>>

/** Warnings are capped because a program may take field names from its data. */
const maxWarningsPerCall = 50
const maxNameLength = 100

let hints: Hints = {}
const warnedByCall = new Map<string, Set<string>>()

/** Lets the platform supply hints for the options of other client libraries. */
export function setOptionHints(known: Hints): void {
  hints = known
}

/**
 * Reports each option that is not in `names`. `call` names the function, such as `connect()`. Throws USAGE if `options`
 * isn't an object. Allocates nothing for an option that it has already warned about.
 */
export function checkOptions(
  call: string,
  options: object | undefined,
  names: object,
  isStrict: boolean | undefined,
): void {
  if (options === undefined) return
  if (typeof options !== 'object' || options === null) {
    throw new StreamBusError('USAGE', `${call} got ${String(options)}; expected an object with options`, {
      remedy: listOf(names),
    })
  }
  for (const key in options) {
    if (Object.hasOwn(names, key) || !Object.hasOwn(options, key) || options[key as never] === undefined) continue
    const name = key.slice(0, maxNameLength)
    if (isStrict || isFirstWarning(call, name))
      report(`${call} has no option "${name}"`, remedyFor(call, name, names), isStrict)
  }
}

/** For calls that take a signal and nothing else. */
export function checkCallOptions(options: object | undefined, isStrict: boolean | undefined): void {
  checkOptions('this call', options, callOptionNames, isStrict)
}

const callOptionNames = { signal: 1 }

/** Returns true the first time it sees a name, up to a limited number of names. */
export function isFirstWarning(call: string, name: string): boolean {
  const warned = warnedByCall.get(call) ?? new Set()
  if (warned.has(name) || warned.size >= maxWarningsPerCall) return false
  warnedByCall.set(call, warned.add(name))
  return true
}

/** Warns about a mistake that the client can ignore, or throws USAGE in strict mode. */
export function report(message: string, remedy: string, isStrict: boolean | undefined): void {
  if (isStrict) throw new StreamBusError('USAGE', message, { remedy })
  console.warn(`streambus: ${message}. ${remedy}`)
}

function remedyFor(call: string, name: string, names: object): string {
  const hint: unknown = hints[call]?.[name]
  if (typeof hint === 'string') return hint
  const nearest = nearestOf(name, Object.keys(names))
  return nearest === undefined ? listOf(names) : `Did you mean ${nearest}?`
}

function listOf(names: object): string {
  return `Its options are ${Object.keys(names).join(', ')}.`
}
