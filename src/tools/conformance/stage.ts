/**
 * The interface that checks use to give tasks, decide what happens to results, and wait for them.
 * Runs on: main. Touches: the scripted broker.
 */
import { gzipSync } from 'node:zlib'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type ProduceOutcome, resultPartitions, type ScriptedBroker, taskPartitions } from './scripted-broker.js'
import { isDone, newTask, resultProblem, type Task } from './tasks.js'

/** Describes what arrived instead of what was expected. */
export class Unexpected extends Error {}

export interface StageOptions {
  /** How long the client may take for the results of a check. */
  readonly timeoutMs: number
  readonly idleTimeoutMs: number
}

export class Stage {
  readonly broker: ScriptedBroker
  readonly options: StageOptions
  /** The current check's tasks, whose results are verified. */
  private tasks: Task[] = []
  private readonly earlier: Task[] = []
  private deleted: Task[] = []
  private taskCount = 0
  private waiting: (() => void) | undefined

  constructor(broker: ScriptedBroker, options: StageOptions) {
    this.broker = broker
    this.options = options
    broker.onChange = () => this.waiting?.()
  }

  // ---- tasks

  /** Publishes short tasks with `keyCount` keys, in one batch per partition. */
  give(count: number, keyCount = count): void {
    const task = (index: number): Task => this.task(`key ${index % keyCount}`, encodeUtf8(`work ${index}`))
    this.publish(Array.from({ length: count }, (_, index) => task(index)))
  }

  task(key: string, value: Uint8Array | null, headers?: Task['headers']): Task {
    const task = newTask(this.taskCount++, key, value, headers)
    this.tasks.push(task)
    return task
  }

  /** The deliveries for all partitions are sent in one frame. */
  publish(tasks: readonly Task[], isPacked = false): void {
    const batches: [partition: number, batch: Uint8Array][] = []
    for (let partition = 0; partition < taskPartitions; partition++) {
      const own = tasks.filter(({ key }) => partitionForKey(key!, taskPartitions) === partition)
      if (own.length > 0) batches.push([partition, batchOf(own, isPacked)])
    }
    this.broker.addTasks(batches)
  }

  /** A batch whose first record is deleted. Brokers return whole batches, so the client still receives it. */
  publishDeleted(): void {
    const deleted = newTask(this.taskCount++, 'deleted', encodeUtf8('deleted'))
    this.deleted.push(deleted)
    this.publish([deleted, this.task('deleted', encodeUtf8('kept'))])
    this.broker.tasks[partitionForKey(deleted.key!, taskPartitions)]!.logStartOffset = 1
  }

  /** Publishes the last task, which makes the client exit. */
  giveStop(): void {
    this.broker.addTasks([[0, batchOf([newTask(this.taskCount++, 'stop', null)], false)]])
  }

  // ---- what happens to results

  /** Applies `outcome` to the first `count` batches of results. */
  first(count: number, outcome: ProduceOutcome): void {
    let left = count
    this.broker.outcomeOf = () => (left-- > 0 ? outcome : 'answer')
  }

  /** Refuses the first batch `count` times, along with the batches that follow it in its partition. */
  refuse(count: number, error: ErrorName): { readonly firstAtMs: number } {
    const refusals = { firstAtMs: 0 }
    let left = count
    let partitionId = -1
    this.broker.outcomeOf = ({ partition }) => {
      if (partitionId < 0) {
        partitionId = partition.partitionId
        refusals.firstAtMs = performance.now()
      }
      return partition.partitionId === partitionId && left-- > 0 ? { refuse: error } : 'answer'
    }
    return refusals
  }

  // ---- judging

  /** Resolves when all tasks of the check have correct results, and throws if not. */
  async settle(): Promise<void> {
    const { broker } = this
    const hasAll = await this.until(() => isDone(this.tasks, broker.results))
    const problem = resultProblem(this.tasks, broker.results) ?? this.deletedProblem()
    if (problem === undefined) return
    const why = hasAll ? undefined : (broker.starvation ?? (broker.hasClient ? undefined : 'the client is gone'))
    throw new Unexpected(why === undefined ? problem : `${problem}: ${why}`)
  }

  private deletedProblem(): string | undefined {
    const isThere = this.deleted.some((task) => isDone([task], this.broker.results))
    // Report this only once.
    if (isThere) this.deleted = []
    return isThere ? 'a result for a record before the start offset' : undefined
  }

  /**
   * Ends a check. Retries arrive before new results, so once one more result has arrived for each partition, nothing
   * from this check is in flight.
   */
  async end(): Promise<void> {
    await this.settle()
    this.reset()
    this.publish(probeKeys.map((key) => this.task(key, null)))
    await this.settle()
  }

  /** Resets the stage for the next check. The tasks of a failed check are not verified again at the end. */
  clear(isPassed: boolean): void {
    this.reset()
    if (isPassed) this.earlier.push(...this.tasks)
    this.tasks = []
  }

  /** After a failed check, makes the client reconnect and waits until it is working again. */
  async recover(): Promise<void> {
    this.clear(false)
    this.broker.dropAll()
    const task = this.task('recover', null)
    this.publish([task])
    await this.until(() => isDone([task], this.broker.results))
    this.clear(false)
  }

  private reset(): void {
    this.broker.frameStyle = 'merged'
    this.broker.isStarting = false
    this.broker.outcomeOf = () => 'answer'
  }

  /** Marks the tasks of all passed checks to be verified once more. */
  recallAll(): void {
    this.tasks = [...this.earlier]
  }

  // ---- waiting

  /** Resolves with whether the condition became true in time. It is evaluated after each broker event. */
  until(condition: () => boolean, timeoutMs = this.options.timeoutMs): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isMet: boolean): void => {
        clearTimeout(timer)
        this.waiting = undefined
        resolve(isMet)
      }
      const timer = setTimeout(() => end(condition()), timeoutMs)
      this.waiting = () => {
        if (condition()) end(true)
      }
      this.waiting()
    })
  }

  /** Waits while the client is expected to act correctly on its own. */
  async pass(durationMs: number): Promise<void> {
    await this.until(() => false, durationMs)
  }
}

/** One key for each pair of a `tasks` partition and a `results` partition. */
const probeKeys = findProbeKeys()

function findProbeKeys(): string[] {
  const keys = new Map<string, string>()
  for (let number = 0; keys.size < taskPartitions * resultPartitions; number++) {
    const key = `probe ${number}`
    const bytes = encodeUtf8(key)
    const pair = `${partitionForKey(bytes, taskPartitions)} ${partitionForKey(bytes, resultPartitions)}`
    if (!keys.has(pair)) keys.set(pair, key)
  }
  return [...keys.values()]
}

function batchOf(tasks: readonly Task[], isPacked: boolean): Uint8Array {
  const builder = new RecordBatchBuilder()
  for (const { key, value, headers } of tasks) {
    const headerBytes = headers.map((header) => ({ key: encodeUtf8(header[0]), value: header[1] }))
    builder.append(key, value, Date.now(), headerBytes)
  }
  const compress = (_codec: number, bytes: Uint8Array, start: number, end: number) =>
    gzipSync(bytes.subarray(start, end))
  return builder.finish(isPacked ? { codec: 1, compress } : {})
}
