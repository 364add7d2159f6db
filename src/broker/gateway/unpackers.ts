/**
 * The record batch codecs for the main thread.
 * Runs on: main. Touches: the module loader, once a package.
 */
import { createRequire } from 'node:module'
import * as zlib from 'node:zlib'
import type { Codecs } from '#core/frontend/compression/packed-batches.js'
import { unpackersWith } from '#core/frontend/compression/unpackers.js'
import { installNativeCrc32c } from '#src/client/platform/node-crc32c.js'

const unpackers = unpackersWith({ loadPackage: createRequire(import.meta.url), zlib, buffers: Buffer })

/** Returns undefined if the codec's package is not installed. */
export const { unpackerOf } = unpackers

/** The codecs for batches on their way to a shard. */
export const codecs: Codecs = { prepare: installNativeCrc32c, ...unpackers }
