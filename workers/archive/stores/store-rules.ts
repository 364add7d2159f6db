/**
 * What every store shares: the form of keys, the largest object, and the error.
 * Runs on: the archive worker. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** A store reads no more than this at once, so that a foreign object can't exhaust memory. */
export const maxObjectBytes = 256 * 1024 * 1024

export function unavailable(message: string, remedy: string): StreamBusError {
  return new StreamBusError('ARCHIVE_UNAVAILABLE', message, { remedy })
}

/** The store works, but its rules forbid this request: a retention lock, or a missing right. */
export class Denial extends StreamBusError {
  /** Such as "access is denied (status 403, AccessDenied)". */
  readonly why: string
  /** The store has named a lock. Some stores report a lock as a missing right. */
  readonly isLock: boolean

  constructor(what: string, why: string, remedy: string, { isLock = false } = {}) {
    super('ARCHIVE_UNAVAILABLE', `${what}: ${why}`, { remedy })
    this.why = why
    this.isLock = isLock
  }
}

/** Resolves with the denial, or with undefined if the request has succeeded. Other failures are thrown. */
export async function denialOf(request: Promise<unknown>): Promise<Denial | undefined> {
  try {
    await request
    return undefined
  } catch (error) {
    if (error instanceof Denial) return error
    throw error
  }
}

/** No name in a key is empty or begins with a dot. So no key leaves the archive, or looks like a temporary file. */
export function isKey(key: string): boolean {
  return key.split('/').every((name) => /^[^.\\\p{Cc}][^\\\p{Cc}]*$/u.test(name))
}

/** Keys are read from points, so a bad one means damage and not a mistake of ours. */
export function checkKey(key: string): void {
  if (!isKey(key))
    throw new StreamBusError('ARCHIVE_DAMAGED', `${JSON.stringify(key)} is not a valid name of an object`)
}

export function checkPrefix(prefix: string): void {
  if (prefix !== '') checkKey(prefix.endsWith('/') ? prefix.slice(0, -1) : `${prefix}/`)
}

export function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0)
}
