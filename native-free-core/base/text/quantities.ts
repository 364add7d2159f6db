/**
 * Sizes, counts and durations as people read them, for the broker, the command line and the console.
 * Runs on: every thread, and browsers. Touches: nothing.
 */

const byteUnits = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** `1.5 MiB`, `64 MiB`, `312 B`. */
export function bytesText(sizeBytes: number): string {
  let value = Math.max(0, sizeBytes)
  let unit = 0
  while (value >= (unit === 0 ? 1023.5 : 999.5) && unit < byteUnits.length - 1) {
    value /= 1024
    unit++
  }
  const isWhole = unit === 0 || value >= 99.95 || Number.isInteger(value)
  return `${isWhole ? Math.round(value) : value.toFixed(1)} ${byteUnits[unit]}`
}

/** Returns a size in the unit that leaves at most three digits before the point. */
export function scaledSize(sizeBytes: number): [value: number, unit: string] {
  let [value, unit] = [sizeBytes, 0]
  for (; value >= 1000 && unit < byteUnits.length - 1; unit++) value /= 1024
  return [value, byteUnits[unit]!]
}

/** Three digits, for sentences: `1.50 MiB`, `64.0 MiB`, `312 B`. */
export function sizeText(sizeBytes: number): string {
  const [value, unit] = scaledSize(sizeBytes)
  return `${value.toFixed(unit === 'B' || value >= 100 ? 0 : value >= 10 ? 1 : 2)} ${unit}`
}

/** `1,234,567`. */
export function countText(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(\d{3})+$)/g, ',')
}

/** At most seven columns: `12,345`, `123 k`, `1.23 M`. */
export function shortCountText(count: number): string {
  if (count < 99_999.5) return countText(count)
  if (count < 999_500) return `${Math.round(count / 1000)} k`
  if (count < 999_500_000) return `${threeFigures(count / 1e6)} M`
  return `${threeFigures(count / 1e9)} G`
}

/** `1.23`, `12.3`, `123`. */
export function threeFigures(value: number): string {
  if (value >= 99.95) return value.toFixed(0)
  return value >= 9.995 ? value.toFixed(1) : value.toFixed(2)
}

/** A latency: `0.12 ms`, `4.4 ms`, `135 ms`, `2.1 s`. */
export function latencyText(latencyMs: number): string {
  if (!Number.isFinite(latencyMs)) return '-'
  if (latencyMs < 9.995) return `${latencyMs.toFixed(2)} ms`
  if (latencyMs < 99.95) return `${latencyMs.toFixed(1)} ms`
  return latencyMs < 9995 ? `${latencyMs.toFixed(0)} ms` : `${(latencyMs / 1000).toFixed(1)} s`
}

const spanUnits = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'm'],
  [1000, 's'],
] as const

/** At most two units: `340 ms`, `4 m 10 s`, `3 d 4 h`. `space` goes between a number and its unit. */
export function spanText(ms: number, space = ' '): string {
  const first = spanUnits.findIndex(([unitMs]) => ms >= unitMs)
  if (first < 0) return `${Math.round(ms)}${space}ms`
  const [unitMs, letter] = spanUnits[first]!
  const [nextMs, nextLetter] = spanUnits[first + 1] ?? [unitMs, '']
  const rest = Math.floor((ms % unitMs) / nextMs)
  return `${Math.floor(ms / unitMs)}${space}${letter}${rest === 0 ? '' : ` ${rest}${space}${nextLetter}`}`
}

/** One unit, rounded: `90 s`, `45 min`, `30 h`, `3 days`. */
export function roundedSpanText(ms: number, daysFromMs = 2 * 86_400_000): string {
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`
  return ms < daysFromMs ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`
}

/** One unit, three digits at most: `80 ms`, `4.25 s`, `2.5 min`. */
export function preciseSpanText(ms: number): string {
  if (!Number.isFinite(ms)) return '-'
  const size = Math.abs(ms)
  const [unitMs, unit] = size < 999.5 ? [1, 'ms'] : size < 120_000 ? [1000, 's'] : [60_000, 'min']
  return `${Number((ms / unitMs).toPrecision(3))} ${unit}`
}

/** How long a start took: `1250 ms`, `12.5 s`. */
export function durationText(durationMs: number): string {
  return durationMs < 10_000 ? `${Math.round(durationMs)} ms` : `${(durationMs / 1000).toFixed(1)} s`
}

/** How long something has run: `4.2 s`, `3:07`, `2:15:09`, `3 d 4:12:07`. */
export function uptimeText(durationMs: number): string {
  const seconds = Math.max(0, durationMs) / 1000
  if (seconds < 60) return `${(Math.floor(seconds * 10) / 10).toFixed(1)} s`
  const whole = Math.floor(seconds)
  const two = (value: number) => String(value).padStart(2, '0')
  const [days, hours, minutes] = [
    Math.floor(whole / 86_400),
    Math.floor(whole / 3600) % 24,
    Math.floor(whole / 60) % 60,
  ]
  if (days > 0) return `${days} d ${hours}:${two(minutes)}:${two(whole % 60)}`
  return hours > 0 ? `${hours}:${two(minutes)}:${two(whole % 60)}` : `${minutes}:${two(whole % 60)}`
}

/** `7 %`, `0.4 %`, `100 %`. */
export function percentText(share: number): string {
  if (!Number.isFinite(share)) return '-'
  const percent = share * 100
  return percent >= 0.05 && percent < 0.95 ? `${percent.toFixed(1)} %` : `${Math.round(percent)} %`
}
