/**
 * One fetch for the broker's own use, as a promise.
 * Runs on: front-end threads. Touches: the router.
 */
import type { Lease } from '#core/base/bytes/lease.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FetchOptions } from './fetch.js'
import type { Router } from '../router.js'

/**
 * Returns a copy of whole batches, starting with the one that holds `offset`. It doesn't wait, so the result is empty
 * at the end of the log. With a `lease`, they are valid only until it ends.
 */
export function fetchOnce(
  router: Router,
  partitionId: number,
  offset: number,
  maxBytes: number,
  isolation: Pick<FetchOptions, 'readsUncommitted' | 'isLocal'> = {},
  lease?: Lease,
): Promise<Uint8Array> {
  const options = { partitionId, offset, maxBytes, minBytes: 0, maxWaitMs: 0, client: undefined, ...isolation }
  return new Promise((resolve, reject) => {
    router.fetches.start(options, {
      canTake: () => true,
      keepBack: () => undefined,
      onBatches: (block) => {
        if (block === undefined) return resolve(new Uint8Array(0))
        if (lease !== undefined) return resolve(lease.keep(block))
        resolve(new Uint8Array(block.bytes.subarray(block.start, block.end)))
        router.blocks.release(block)
      },
      onFetchError: (code) => reject(StreamBusError.fromCode(code, '')),
    })
    router.flushShards()
  })
}
