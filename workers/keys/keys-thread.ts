/**
 * Handles the main thread's messages in the keys worker.
 * Runs on: keys worker. Touches: the indexes of all partitions.
 */
import { AsyncGate } from '#core/frontend/shards/async-gate.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { Waiter } from '#core/base/clock/waiter.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import { noIndex } from '#core/frontend/keys/key-index.js'
import { decodeQuery, encodeAnswer, type KeyAnswer, type KeyQuery } from '#core/frontend/keys/key-query.js'
import type { FromKeys, IndexedPartition, ToKeys } from '#core/frontend/workers/key-messages.js'
import type { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import type { Disk } from '../shared/disk.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { RunCache } from '../shared/key-runs/run-cache.js'
import { writeIfExpected } from './conditional-write.js'
import { Indexer, type IndexerContext } from './indexer.js'
import type { Logs } from './logs.js'
import { emptyAnswer, Queries } from './queries.js'
import { deleteRunsExcept } from './stored-runs.js'
import { type Budget, IndexMaintenance } from './index-maintenance.js'
import type { RunningQuery } from './waiters.js'

export interface KeysThreadOptions {
  readonly logs: Logs
  readonly disk: Disk
  readonly loop: EventLoop
  readonly metrics: MetricsWriter
  readonly budget: Budget
  send(message: FromKeys): void
}

const tickMs = 500
const replaced = new StreamBusError('KEY_INDEX_BUILDING', 'the key index has just been reopened')

export class KeysThread {
  private readonly send: KeysThreadOptions['send']
  private readonly context: IndexerContext
  private readonly queries: Queries
  private readonly accounts = new Accounts()
  private readonly indexers = new Map<number, Indexer>()
  private readonly runningQueries = new Map<number, RunningQuery>()

  constructor({ logs, disk, loop, metrics, budget, send }: KeysThreadOptions) {
    const warn = (message: string): void => send({ kind: 'warning', message })
    const maintenance = new IndexMaintenance({ indexers: this.indexers, budget, loop, metrics, warn })
    const [slots, topics] = [new AsyncGate({ name: 'reads', window: 2, nowMs: loop.nowMs }), new Accounts()]
    const catchUp: IndexerContext['catchUp'] = (topic, read) => slots.run(topics.named(topic), read)
    this.send = send
    this.context = { logs, loop, maintenance, cache: new RunCache(disk), catchUp }
    this.queries = new Queries(logs, loop)
    loop.every(tickMs, () => maintenance.publish(loop.nowMs()))
  }

  receive(message: ToKeys): void {
    if (message.kind === 'query') void this.answer(message)
    else if (message.kind === 'cancel') this.cancel(message.id)
    else if (message.kind === 'index') this.open(message.partition)
    else this.close(message.partitionId, StreamBusError.fromCode(message.code, ''))
  }

  private open(partition: IndexedPartition): void {
    const { partitionId } = partition
    this.close(partitionId, replaced)
    this.indexers.set(partitionId, new Indexer(this.context, partition))
  }

  private close(partitionId: number, reason: StreamBusError): void {
    const { cache, maintenance } = this.context
    const indexer = this.indexers.get(partitionId)
    if (indexer === undefined) return
    this.indexers.delete(partitionId)
    indexer.close(reason)
    if (reason.name !== 'KEY_INDEX_OFF') return
    maintenance.attempt(indexer.partition, () => deleteRunsExcept(cache.disk, indexer.partition.folder, []))
  }

  private cancel(id: number): void {
    this.runningQueries.get(id)?.waiter.cancel()
  }

  private async answer({ id, partitionId, bytes, payer }: Extract<ToKeys, { kind: 'query' }>): Promise<void> {
    const indexer = this.indexers.get(partitionId)!
    const account = payer === undefined ? brokerAccount : this.accounts.tagged(payer)
    const { loop } = this.context
    const runningQuery = { account, deadlineMs: loop.nowMs() + fixedLimits.keyIndexWaitMs, waiter: new Waiter(loop) }
    this.runningQueries.set(id, runningQuery)
    this.context.maintenance.count('streambus_key_queries_total', 1)
    try {
      const answer = await this.run(indexer, runningQuery, decodeQuery(bytes))
      await this.context.logs.turns.turn(account, 'keys')
      this.send({ kind: 'answer', id, code: 0, bytes: encodeAnswer(answer) })
    } catch (error) {
      const { code, message } = StreamBusError.from(error)
      this.send({ kind: 'answer', id, code, bytes: encodeUtf8(`${indexer.partition.name}: ${message}`) })
    } finally {
      this.runningQueries.delete(id)
    }
  }

  /** A query that was waiting for an index continues with the index that replaces it. */
  private async run(indexer: Indexer, runningQuery: RunningQuery, query: KeyQuery): Promise<KeyAnswer> {
    try {
      return await this.runOnce(indexer, runningQuery, query)
    } catch (error) {
      const successor = this.indexers.get(indexer.partition.partitionId)
      if (error !== replaced || successor === undefined) throw error
      return this.run(successor, runningQuery, query)
    }
  }

  private async runOnce(indexer: Indexer, runningQuery: RunningQuery, query: KeyQuery): Promise<KeyAnswer> {
    const { mode, topic } = indexer.partition
    if (query.kind === 'due') return this.queries.due(indexer, runningQuery, query)
    if (mode === 'due') throw noIndex(topic)
    if (query.kind === 'change') return this.queries.change(indexer, runningQuery, query)
    if (query.kind !== 'write') return this.queries.read(indexer, runningQuery, query)
    return { ...emptyAnswer, offset: await writeIfExpected(this.context, this.queries, indexer, runningQuery, query) }
  }
}
