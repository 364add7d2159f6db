/**
 * Opens the store that a URL names, and reports its requests for the metrics.
 * Runs on: the archive worker. Touches: the environment. It does no I/O.
 */
import { parseArchiveUrl } from '#core/archive/archive-url.js'
import type { ObjectStore } from '#core/archive/object-store.js'
import { FolderStore } from './folder-store.js'
import type { Warn } from './pod-role.js'
import { S3Store } from './s3-store.js'
import { sizeOf } from './store-rules.js'

type Method = 'put' | 'get' | 'delete' | 'list'
/** Called once for each call of the store, including its retries. A missing object counts as a success. */
export type OnRequest = (method: Method, isOk: boolean, sizeBytes: number, durationMs: number) => void

/** Throws INVALID_CONFIG. A `setting` other than archiveUrl marks a foreign archive; see FolderOptions. */
export function openStore(
  url: string,
  setting: string,
  onRequest?: OnRequest,
  dataDevice?: number,
  warn?: Warn,
): ObjectStore {
  const location = parseArchiveUrl(url, setting)
  const store =
    location.kind === 's3'
      ? new S3Store(location, { setting, environment: process.env, warn })
      : new FolderStore(location.path, { setting, dataDevice, warn, isForeign: setting !== 'archiveUrl' })
  return onRequest === undefined ? store : observed(store, onRequest)
}

function observed(store: ObjectStore, onRequest: OnRequest): ObjectStore {
  async function timed<T>(method: Method, call: () => Promise<T>, bytesOf: (result: T) => number): Promise<T> {
    const startMs = performance.now()
    const result = await call().catch((error: unknown) => {
      onRequest(method, false, 0, performance.now() - startMs)
      throw error
    })
    onRequest(method, true, bytesOf(result), performance.now() - startMs)
    return result
  }
  return {
    url: store.url,
    versions: store.versions,
    put: (key, parts, urgency) =>
      timed(
        'put',
        () => store.put(key, parts, urgency),
        () => sizeOf(parts),
      ),
    get: (...args) =>
      timed(
        'get',
        () => store.get(...args),
        (bytes) => bytes?.length ?? 0,
      ),
    delete: (key) =>
      timed(
        'delete',
        () => store.delete(key),
        () => 0,
      ),
    async *list(prefix) {
      let isOk = true
      let startMs = performance.now()
      try {
        for await (const key of store.list(prefix)) {
          // The time that the caller spends on a key isn't the store's.
          const pausedAtMs = performance.now()
          yield key
          startMs += performance.now() - pausedAtMs
        }
      } catch (error) {
        isOk = false
        throw error
      } finally {
        onRequest('list', isOk, 0, performance.now() - startMs)
      }
    },
  }
}
