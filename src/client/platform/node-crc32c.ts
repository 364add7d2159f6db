/**
 * Installs the native CRC-32C in this thread if it can be loaded. Otherwise the core's table-based version is used.
 * Runs on: main thread of clients and of the broker, once. Touches: the core's CRC choice.
 */
import { setNativeCrc32c } from '#core/storage/log/crc32c.js'
import { loadPackage } from './node-packages.js'

/** The standard check value of CRC-32C: a build for another processor may load and still be wrong. */
const checkInput = Buffer.from('123456789')
const checkValue = 0xe3069283

let isTried = false

export function installNativeCrc32c(): void {
  if (isTried) return
  isTried = true
  try {
    const { crc32c } = loadPackage('@node-rs/crc32') as { crc32c: (input: Uint8Array, seed?: number) => number }
    if (crc32c(checkInput) === checkValue) setNativeCrc32c(crc32c)
  } catch {
    // The optional package is missing, which only costs speed.
  }
}
