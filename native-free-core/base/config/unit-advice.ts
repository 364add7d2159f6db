/**
 * Suggests our spelling for a size or duration that has another program's unit.
 * Runs on: every thread. Touches: nothing.
 */
import { isQuantityUnit, parseQuantity, type QuantityUnit } from './quantity.js'

/** Other programs' spellings, each with the units that it may mean. `1M` as a duration may be a month. */
const foreignUnits: Readonly<Record<QuantityUnit, readonly (readonly [RegExp, ...string[]])[]>> = {
  bytes: [
    [/^kib?$/i, 'KiB'],
    [/^mib?$/i, 'MiB'],
    [/^gib?$/i, 'GiB'],
    [/^tib?$/i, 'TiB'],
    [/^kb?$/i, 'KiB', 'kB'],
    [/^mb?$/i, 'MiB', 'MB'],
    [/^gb?$/i, 'GiB', 'GB'],
    [/^tb?$/i, 'TiB', 'TB'],
  ],
  ms: [
    [/^(ms|msecs?|millis|milliseconds?)$/i, 'ms'],
    [/^(s|secs?|seconds?)$/i, 's'],
    [/^(mins?|minutes?)$/i, 'm'],
    [/^(h|hrs?|hours?)$/i, 'h'],
    [/^(d|days?)$/i, 'd'],
  ],
}

/** Returns the end of an error message, such as `; did you mean 7d?`, or else an empty string. */
export function unitAdvice(text: string, unit: string | undefined): string {
  const [, amount, given] = /^([\d.]+) ?([a-z]+)$/i.exec(text) ?? []
  if (given === undefined || !isQuantityUnit(unit) || parseQuantity(`1${given}`, unit) !== undefined) return ''
  const [, ...names] = foreignUnits[unit].find(([pattern]) => pattern.test(given)) ?? []
  const meant = names.map((name) => amount + name).filter((one) => parseQuantity(one, unit) !== undefined)
  return meant.length === 0 ? '' : `; did you mean ${meant.join(' or ')}?`
}
