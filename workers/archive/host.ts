/**
 * What the archive needs of its broker. The worker provides the real thing, and the simulation a model.
 * Runs on: the archive worker. Touches: types only.
 */
import type { Lease } from '#core/base/bytes/lease.js'
import type { ArchiveReport } from '#core/archive/worker-messages.js'
import type { ObjectStore } from '#core/archive/object-store.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { ArchivedEnd, Cut, FromArchive, PrimaryHold } from '#core/threads/mailbox/archive-messages.js'
import type { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'
import type { RegistryCopies } from '#core/wire/schemas/registry-rows.js'

/** This broker's copies of the logs. A call that needs the leader rejects on any other copy. */
export interface Logs {
  /** With `syncs`, the records of a topic that isn't synced at each write are in a later cut soon. */
  cut(partitionId: number, syncs?: boolean): Promise<Cut>
  holdForks(partitionId: number): Promise<void>
  /** Returns whole batches from the one that holds `offset` on, or none at the end. Aborted ones are empty or raw. */
  read(
    partitionId: number,
    offset: number,
    view: 'committed' | 'raw',
    maxBytes: number,
    lease?: Lease,
  ): Promise<Uint8Array>
  /** Appends copied batches in order, and resolves when all are agreed. */
  append(partitionId: number, batches: readonly Uint8Array[]): Promise<void>
  trim(partitionId: number, offset: number): Promise<void>
  /** Sends a message to the partition's shard. */
  tell(partitionId: number, message: FromArchive | PrimaryHold): void
  tellEnds(ends: readonly ArchivedEnd[]): void
}

export interface ArchiveClock {
  timeMs(): number
  /** The wall clock, or minus infinity while nothing may expire by it. */
  trustedMs(): number
  steadyMs(): number
  sleep(durationMs: number): Promise<void>
}

export interface ArchiveHost {
  /** Its values change while the broker runs. */
  readonly config: BrokerConfig
  readonly clock: ArchiveClock
  readonly logs: Logs
  readonly schemas: RegistryCopies
  /** The simulation has none. */
  readonly budget?: BackgroundBudget
  /** Encrypts the archive. */
  readonly key: Uint8Array | undefined
  /** Call it again after each `await`. */
  image(): MetadataImage
  /** The archivist runs on the leader of the metadata. */
  isLeader(): boolean
  /** Whether this broker has a copy of the partition. */
  holds(partitionId: number): boolean
  newId(): Uuid
  /** Resolves when `image` has the change. */
  change(command: MetadataCommand): Promise<void>
  /** Calls `ArchiveNode.serve` on a broker, which may be this one. Arguments and results are JSON. */
  ask(brokerId: number, call: string, args: unknown, timeoutMs: number): Promise<unknown>
  /** Sends a message to the coordinator of a partition, wherever it is. */
  coordinate(partitionId: number, api: number, body: Uint8Array): Promise<Uint8Array>
  /** Resolves when __consumer_offsets exists. */
  createGroupsTopic(): Promise<void>
  openStore(url: string, setting: string): ObjectStore
  publish(report: ArchiveReport): void
  log(level: 'info' | 'warn', message: string): void
  /** Called with each failed assertion, even if a loop then catches it. */
  reportBug(error: Error): void
}
