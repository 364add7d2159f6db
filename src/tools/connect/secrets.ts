/**
 * Keeps secrets out of stored configurations. One that a worker's file has as plain text is stored as a reference.
 * Runs on: main. Touches: nothing.
 */
import type { Config, SettingRows } from './settings.js'

export const variable = /\$\{env:(\w+)\}/g
/** Stands for the same setting of the same connector in the worker's file. */
export const fileReference = '${file}'

/** The keys whose text has a secret itself, instead of a variable. */
export function plainSecretsOf(config: Config, rows: SettingRows): string[] {
  return Object.keys(rows).filter((key) => {
    const text = config[key] ?? ''
    const { kind } = rows[key]!
    const rest = text.replace(variable, '')
    if (kind === undefined || text === '' || text === fileReference) return false
    if (kind === 'url') return /:[^/@][^/]*@/.test(rest)
    // A variable may follow the name of a scheme, such as Bearer.
    return rest === text || !/^([a-z]{1,12} )?( |whsec_)*$/i.test(rest)
  })
}

function replaced(config: Config, keys: readonly string[], textOf: (key: string) => string): Config {
  return { ...config, ...Object.fromEntries(keys.map((key) => [key, textOf(key)])) }
}

/** Returns what is stored for a configuration of the worker's file. An endpoint's path may be its only secret. */
export function withReferences(own: Config, rows: SettingRows): Config {
  const endpoints = Object.keys(rows).filter((key) => rows[key]!.kind === 'url' && /^\s*http/i.test(own[key] ?? ''))
  return replaced(own, [...plainSecretsOf(own, rows), ...endpoints], () => fileReference)
}

/** Resolves the references, unless the configuration would send their secrets to another address than the file does. */
export function withSecrets(config: Config, rows: SettingRows, file: readonly Config[]): Config {
  const own = file.find((one) => one['name'] === config['name'])
  const isMoved = (key: string): boolean =>
    rows[key]!.kind === 'url' && ![fileReference, own![key]].includes(config[key])
  if (own === undefined || Object.keys(rows).some(isMoved)) return config
  const keys = Object.keys(own).filter((key) => config[key] === fileReference)
  return replaced(config, keys, (key) => own[key]!)
}

/** Returns what may be shown. No configuration can have the mark, so a tool can't store it over the secret. */
export function withoutSecrets(config: Config, rows: SettingRows): Config {
  return replaced(config, plainSecretsOf(config, rows), () => '${hidden}')
}
