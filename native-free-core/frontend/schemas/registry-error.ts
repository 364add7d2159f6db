/**
 * The registry's errors, with the numbers that Confluent's clients know. The first three digits are the HTTP status.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

const errorCodes = {
  noSubject: 40401,
  noVersion: 40402,
  noSchema: 40403,
  subjectIsDeleted: 40404,
  subjectIsNotDeleted: 40405,
  versionIsDeleted: 40406,
  versionIsNotDeleted: 40407,
  noLevel: 40408,
  noMode: 40409,
  incompatible: 409,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidLevel: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  isReferenced: 42206,
  invalidSubject: 42208,
  tooLarge: 42209,
} as const

export const registryType = 'application/vnd.schemaregistry.v1+json'

export type RegistryErrorName = keyof typeof errorCodes

export function registryError(name: RegistryErrorName, message: string): StreamBusError {
  return Object.assign(new StreamBusError('INVALID_REQUEST', message), { registryCode: errorCodes[name] })
}

export function isRegistryPath(path: string): boolean {
  return path.startsWith('/v1/registry')
}

/** Returns the status and the body for any error on the registry's routes. `more` has fields that Confluent's lack. */
export function registryProblemOf(
  error: StreamBusError & { readonly registryCode?: number },
  status: number,
  more: object,
): [number, string] {
  const { registryCode, remedy } = error
  const code = registryCode ?? (status === 403 ? 40301 : status)
  const message = registryCode === undefined ? `${error.message.replace(/\.$/, '')}. ${remedy}` : error.message
  return [Number(String(code).slice(0, 3)), `${JSON.stringify({ error_code: code, message, ...more })}\n`]
}
