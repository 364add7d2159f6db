/**
 * The rows that describe a connector's settings, and the usual checks of a value.
 * Runs on: main. Touches: nothing.
 */
import { parseQuantity } from '#core/base/config/quantity.js'
import { isTopicName } from '#core/cluster/metadata/topic-name.js'

/** As a user wrote it, and as it is stored. */
export type Config = Readonly<Record<string, string>>
/** A checked configuration, with its variables replaced and a value for every row. */
export type Settings = Config

/** Returns what was expected, or undefined if the value is right. */
export type Check = (value: string) => string | undefined

export interface SettingRow {
  readonly description: string
  /** Without one, the setting is required. */
  readonly defaultValue?: string
  readonly check?: Check
  /** Messages quote neither kind. The worker must allow the host of a URL. */
  readonly kind?: 'secret' | 'url'
}

export type SettingRows = Readonly<Record<string, SettingRow>>

export function oneOf(...choices: string[]): Check {
  return (value) => (choices.includes(value) ? undefined : choices.join(' or '))
}

export function matching(pattern: RegExp, expected: string): Check {
  return (value) => (pattern.test(value) ? undefined : expected)
}

export function countUpTo(max: number): Check {
  return (value) => (/^[1-9]\d*$/.test(value) && Number(value) <= max ? undefined : `1 to ${max}`)
}

export function millisecondsOf(value: string): number {
  return parseQuantity(value, 'ms') ?? 0
}

export function durationUpTo(max: string): Check {
  return (value) =>
    millisecondsOf(value) >= 1000 && millisecondsOf(value) <= millisecondsOf(max) ? undefined : `1s to ${max}`
}

/** Keeps connectors away from the workers' own topics. */
export function checkTopic(value: string): string | undefined {
  return isTopicName(value) && !value.startsWith('_')
    ? undefined
    : 'letters, digits, ".", "-" and "_", but no "_" first'
}

/** Splits at commas outside of double quotes. */
export function itemsOf(value: string): string[] {
  return (value.match(/(?:"[^"]*"|[^,])+/g) ?? []).map((item) => item.trim()).filter((item) => item !== '')
}
