/**
 * The worker that runs filters, as the gateway sees it.
 * Runs on: main. Touches: the worker's port.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { FetchesForFilters } from '#core/frontend/reads/fetches-for-filters.js'
import type { FilterListener, FilterPort } from '#core/frontend/reads/filters.js'
import type { Router } from '#core/frontend/router.js'
import {
  type FetchForFilter,
  FilterProgress,
  type FilterSettings,
  type FromFilter,
} from '#core/frontend/workers/filter-messages.js'
import type { FrontEndWorkers } from './front-end-workers.js'

/** The filter worker only fetches: its requests are small, and the replies only say where the records are. */
const rings = { requestBytes: 64 * 1024, replyBytes: 1024 * 1024 }

/** `dataFolder` is absolute. */
export function startFilterWorker(
  frontEnds: FrontEndWorkers,
  { maxInFlightBytes, clusterPeers }: BrokerConfig,
  dataFolder: string,
  listener: FilterListener,
  router: Router,
): FilterPort {
  const progress = new SharedArrayBuffer(FilterProgress.sizeBytes)
  const dataFolderBytes = Buffer.byteLength(dataFolder)
  const fetches = new FetchesForFilters(router, (message) => worker.post(message))
  const received = (message: FromFilter | FetchForFilter): void =>
    message.kind === 'fetch' || message.kind === 'cancelFetch' ? fetches.receive(message) : listener.received(message)
  const ended = (): void => {
    fetches.close()
    listener.ended()
  }
  const worker = frontEnds.start(
    'filter',
    rings,
    ({ doorbell, shards, reader, metrics }): FilterSettings => ({
      doorbell,
      shards,
      reader,
      metrics,
      dataFolderBytes,
      maxInFlightBytes,
      isInCluster: clusterPeers.length > 0,
      progress,
    }),
    { received, ended },
  )
  const close = (): void => {
    fetches.close()
    worker.close()
  }
  return { ...worker, close, progress }
}
