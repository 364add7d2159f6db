/**
 * The record batch codecs for the main thread.
 * Runs on: main. Touches: the module loader, once a package.
 */
import { createRequire } from 'node:module'
import * as zlib from 'node:zlib'
import type { Codecs } from '#core/frontend/compression/packed-batches.js'
import { unpackersWith } from '#core/frontend/compression/unpackers.js'
import { codecPackages } from '#core/storage/log/codec-table.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { installNativeCrc32c } from '#src/client/platform/node-crc32c.js'

const unpackers = unpackersWith({ loadPackage: createRequire(import.meta.url), zlib, buffers: Buffer })

export const codecs: Codecs = { prepare: installNativeCrc32c, ...unpackers }

/** Returns undefined if the broker can apply every compression.type. */
export function missingCodecsWarning({ packerOf }: Pick<Codecs, 'packerOf'>): string | undefined {
  const missing = Object.entries(codecPackages).filter(
    ([name]) => packerOf?.(codecNames.findIndex((one) => one === name)) === undefined,
  )
  if (missing.length === 0) return undefined
  const packages = missing.map(([, { name, testedVersion }]) => `${name}@${testedVersion}`).join(' ')
  return (
    `applyCompressionType is on, but this broker lacks ${missing.map(([name]) => name).join(' and ')}. ` +
    `Topics that ask for that keep their producers' codec. Run \`npm install ${packages}\` where streambus is installed`
  )
}
