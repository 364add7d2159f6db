/**
 * Times and sizes in sentences for people: 4 m 10 s, 340 KiB, 12,418.
 * Runs on: every thread. Touches: nothing.
 */
const spans: readonly (readonly [unitMs: number, letter: string])[] = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'm'],
  [1000, 's'],
]
const sizes = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const

/** Two units at most. */
export function spanInWords(ms: number): string {
  const first = spans.findIndex(([unit]) => ms >= unit)
  if (first < 0) return `${Math.round(ms)} ms`
  const [unit, letter] = spans[first]!
  const [nextUnit, nextLetter] = spans[first + 1] ?? [0, '']
  const rest = nextUnit === 0 ? 0 : Math.floor((ms % unit) / nextUnit)
  return `${Math.floor(ms / unit)} ${letter}${rest === 0 ? '' : ` ${rest} ${nextLetter}`}`
}

/** Three digits. */
export function sizeInWords(bytes: number): string {
  let [value, unit] = [bytes, 0]
  while (value >= 1000 && unit < sizes.length - 1) {
    value /= 1024
    unit++
  }
  const decimals = unit === 0 || value >= 100 ? 0 : value >= 10 ? 1 : 2
  return `${value.toFixed(decimals)} ${sizes[unit]}`
}

export function countInWords(count: number): string {
  return count.toLocaleString('en')
}
