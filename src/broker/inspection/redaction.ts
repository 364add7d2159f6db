/**
 * Removes what may be a secret or part of a record from texts that leave the cluster in a support bundle.
 * Runs on: main, the command line. Touches: nothing.
 * The broker logs no secret on purpose. But people paste them in the wrong place, and errors quote their input.
 */
import { hiddenValue } from '#core/base/config/config-row.js'

const secretForms = [
  /-----BEGIN [\s\S]*/g,
  // Tokens, and tickets or other JWTs.
  /sbt_[\w-]+|eyJ[\w.-]{16,}/g,
  // Hashes and keys. The ids of clusters and topics have 32 digits, and stay.
  /[\da-f]{33,}/gi,
  // The login in a URL.
  /(?<=:\/\/)[^\s/"]+(?=@)/g,
]

/** `known` lists secrets of no particular form. */
export function withoutSecrets(text: string, known: readonly string[] = []): string {
  return [...known, ...secretForms]
    .reduce<string>((rest, secret) => rest.replaceAll(secret, hiddenValue), text)
    .replace(/https?:\/\/[^\s"]+/g, (url) => url.replace(/\?.*/, `?${hiddenValue}`))
    .replace(/[\w+-]{40,}/g, (word) => (/[a-z]/.test(word) && /[A-Z]/.test(word) ? hiddenValue : word))
}

export function jsonWithoutSecrets(document: unknown, known: readonly string[] = []): string {
  return JSON.stringify(document, (_key, value) => (typeof value === 'string' ? withoutSecrets(value, known) : value))
}

/** In a log line, the details of a failed reload follow one of these and a colon. */
export const beforeReloadDetails = { ofAny: 'what was in force stays', ofSecurity: 'left as they were' } as const
const reloadDetails = new RegExp(String.raw`(${Object.values(beforeReloadDetails).join('|')}): [\s\S]*`)

/** Removes quoted input, and the details of a failed reload, which may repeat any part of the file. */
export function withoutQuotations(message: string): string {
  const line = message.replace(reloadDetails, `$1: ${hiddenValue}`)
  // The input may contain quotes itself, or be cut off, so its end can't be known.
  return line.replace(/"[\s\S]*/, hiddenValue)
}
