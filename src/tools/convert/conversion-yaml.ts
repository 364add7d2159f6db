/**
 * Writes a conversion as a broker's configuration file, with the account of Kafka's keys in comments.
 * Runs on: main. Touches: nothing.
 */
import { stringify } from 'yaml'
import { type BrokerConfigKey, brokerConfigRows } from '#core/base/config/broker-config.js'
import { valueText } from '#core/base/config/config-row.js'
import type { Conversion, Fate } from './conversion.js'

export const fates: readonly Fate[] = ['converted', 'to do', 'not supported', 'unknown', 'not needed']

export function conversionYaml(conversion: Conversion): string {
  const settings = Object.entries(conversion.config).map(([key, value]) => {
    const text = valueText(value, brokerConfigRows[key as BrokerConfigKey])
    return [key, text === String(value) ? value : text]
  })
  const steps = ['# BEFORE THE FIRST START', ...conversion.steps.map((step) => `# - ${step}`)].join('\n')
  return [
    steps,
    stringify(Object.fromEntries(settings)).trimEnd(),
    ...fates.flatMap((fate) => section(conversion, fate)),
  ].join('\n\n')
}

function section({ keys }: Conversion, fate: Fate): string[] {
  const entries = [...keys].filter(([, entry]) => entry.fate === fate)
  const lines = [...new Set(entries.map(([, { reason }]) => reason))].flatMap((reason) => {
    const names = entries.filter(([, entry]) => entry.reason === reason).map(([key]) => key)
    return fate === 'converted'
      ? names.map((key) => `#   ${key} -> ${reason}`)
      : [`# ${reason}`, ...names.map((key) => `#   ${key}`)]
  })
  return lines.length === 0 ? [] : [[`# ${fate.toUpperCase()}`, ...lines].join('\n')]
}
