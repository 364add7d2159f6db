/**
 * This broker's copies of the logs, as the archive reads and fills them.
 * Runs on: the archive worker. Touches: its rings, journals' memory (reads), the port to main.
 */
import type { Lease } from '#core/base/bytes/lease.js'
import type { FromArchiveWorker } from '#core/archive/worker-messages.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { fetchOnce } from '#core/frontend/reads/fetch-once.js'
import { Router } from '#core/frontend/router.js'
import { ShardQueries } from '#core/frontend/shards/shard-queries.js'
import type { FrontEndSettings } from '#core/frontend/workers/front-end-messages.js'
import { errorCodeIn, problemIn } from '#core/storage/log/batch-refusal.js'
import {
  type ArchivedEnd,
  ArchiveStep,
  type Cut,
  cutFields,
  type FromArchive,
  type PrimaryHold,
} from '#core/threads/mailbox/archive-messages.js'
import { ArchiveRequest, RequestType, UnreadReply } from '#core/threads/mailbox/shard-frames.js'
import { eventLoop } from '../shared/event-loop.js'
import type { Logs } from './host.js'

export type Rings = Pick<FrontEndSettings, 'doorbell' | 'shards' | 'reader' | 'metrics' | 'dataFolder'>

/** One append keeps this much in the rings, so that it doesn't hold up producers. */
const maxOpenBytes = 2 << 20
const maxOpenBatches = 2048

export class ShardLogs implements Logs {
  private readonly router: Router
  private readonly questions: ShardQueries
  private readonly post: (message: FromArchiveWorker) => void

  /** `isKnown` must see a deletion that main has posted, because a new topic may have the files' names by now. */
  constructor(rings: Rings, post: (message: FromArchiveWorker) => void, isKnown: (partitionId: number) => boolean) {
    // The archive limits its own requests.
    const config = { maxInFlightBytes: 2 ** 40, maxFetchWaitMs: 0 }
    const metrics = new FrontEndMetrics(rings.metrics, 'frontEnd')
    const dataFolderBytes = Buffer.byteLength(rings.dataFolder)
    this.post = post
    this.router = new Router({
      ...rings,
      loop: eventLoop,
      config,
      metrics,
      dataFolderBytes,
      isKnown,
      startReader: () => rings.reader,
    })
    this.questions = new ShardQueries(
      { router: this.router, config },
      {
        errorOf: (code) => StreamBusError.fromCode(code, ''),
        throttled: () => new StreamBusError('THROTTLING_QUOTA_EXCEEDED', 'the shard is busy'),
      },
    )
    this.router.start()
  }

  cut(partitionId: number, syncs = false): Promise<Cut> {
    const numberAt = (view: DataView, at: number, index: number): number =>
      view.getFloat64(at + UnreadReply.statesAt + 8 * index, true)
    return this.step(
      partitionId,
      syncs ? ArchiveStep.cutAndSync : ArchiveStep.cut,
      0,
      (view, at) => Object.fromEntries(cutFields.map((field, index) => [field, numberAt(view, at, index)])) as Cut,
    )
  }

  holdForks(partitionId: number): Promise<void> {
    return this.step(partitionId, ArchiveStep.holdForks, 0, () => undefined)
  }

  trim(partitionId: number, offset: number): Promise<void> {
    return this.step(partitionId, ArchiveStep.trim, offset, () => undefined)
  }

  read(
    partitionId: number,
    offset: number,
    view: 'committed' | 'raw',
    maxBytes: number,
    lease?: Lease,
  ): Promise<Uint8Array> {
    return fetchOnce(
      this.router,
      partitionId,
      offset,
      maxBytes,
      { readsUncommitted: view === 'raw', isLocal: true },
      lease,
    )
  }

  append(partitionId: number, batches: readonly Uint8Array[]): Promise<void> {
    const { proxy } = this.router.shardFor(partitionId)
    let [next, openCount, openBytes, firstCode] = [0, 0, 0, 0]
    return new Promise((resolve, reject) => {
      const send = (): void => {
        for (
          ;
          next < batches.length && firstCode === 0 && openBytes < maxOpenBytes && openCount < maxOpenBatches;
          next++
        ) {
          const bytes = batches[next]!
          firstCode = proxy.produce(owner, {
            token: 0,
            partitionId,
            acks: -1,
            bytes,
            start: 0,
            length: bytes.length,
            startedMs: 0,
          })
          if (firstCode !== 0) break
          openCount++
          openBytes += bytes.length
        }
        this.router.flushShardsSoon()
        if (openCount === 0) return firstCode === 0 ? resolve() : reject(appendError(firstCode))
      }
      const owner = {
        produced({ code, batchBytes }: { readonly code: number; readonly batchBytes: number }): void {
          firstCode ||= code
          openCount--
          openBytes -= batchBytes
          send()
        },
      }
      send()
    })
  }

  tell(partitionId: number, message: FromArchive | PrimaryHold): void {
    this.post({ kind: 'toShard', shard: this.router.shardNumberOf(partitionId), message })
  }

  tellEnds(all: readonly ArchivedEnd[]): void {
    for (const shard of this.router.proxies.keys()) {
      const ends = all.filter(([partitionId]) => this.router.shardNumberOf(partitionId) === shard)
      if (ends.length > 0) this.post({ kind: 'toShard', shard, message: { kind: 'archivedEnds', ends } })
    }
  }

  private step<Result>(
    partitionId: number,
    step: number,
    offset: number,
    read: (view: DataView, at: number) => Result,
  ): Promise<Result> {
    const fill = (view: DataView, at: number): void => {
      view.setUint32(at + ArchiveRequest.stepAt, step, true)
      view.setFloat64(at + ArchiveRequest.offsetAt, offset, true)
    }
    const replyBytes = UnreadReply.statesAt + 8 * cutFields.length
    const answer = this.questions.ask(
      RequestType.archive,
      partitionId,
      ArchiveRequest.sizeBytes,
      replyBytes,
      fill,
      read,
    )
    this.router.flushShardsSoon()
    return answer
  }
}

function appendError(code: number): StreamBusError {
  const problem = problemIn(code)
  // An earlier attempt has landed after all, or the shard doesn't know the topic's state yet.
  if (problem === 'misplaced' || problem === 'copied')
    return new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'the log has changed')
  return StreamBusError.fromCode(errorCodeIn(code), '')
}
