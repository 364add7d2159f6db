/**
 * The user's preferences in this browser: colours, row height and clock.
 * Runs on: browsers. Touches: local storage, the attributes of the document that the styles follow.
 */
import { effect, signal } from '@preact/signals'
import { utc } from './words.js'

export const preferenceValues = {
  theme: ['system', 'light', 'dark'],
  rows: ['normal', 'tight'],
  clock: ['local', 'utc'],
} as const

export type PreferenceName = keyof typeof preferenceValues

export const preferences = {
  theme: signal(read('theme')),
  rows: signal(read('rows')),
  clock: signal(read('clock')),
}

/** The first value is the default. */
function read(name: PreferenceName): string {
  const values: readonly string[] = preferenceValues[name]
  const kept = storage()?.getItem(`streambus.${name}`) ?? ''
  return values.includes(kept) ? kept : values[0]!
}

/** Returns undefined outside a page, and in browsers that forbid local storage. */
function storage(): Storage | undefined {
  try {
    return globalThis.localStorage
  } catch {
    return undefined
  }
}

export function prefer(name: PreferenceName, value: string): void {
  preferences[name].value = value
  if (value === preferenceValues[name][0]) storage()?.removeItem(`streambus.${name}`)
  else storage()?.setItem(`streambus.${name}`, value)
}

/** Keeps styles and texts in sync with the preferences from here on. */
export function applyPreferences(): void {
  const { dataset } = document.documentElement
  effect(() => {
    dataset['theme'] = preferences.theme.value
    dataset['rows'] = preferences.rows.value
    utc.value = preferences.clock.value === 'utc'
  })
}
