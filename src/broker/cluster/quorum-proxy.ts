/**
 * The main thread's proxy for the metadata worker in a cluster: the data folder's identity, and the state of the
 * quorum.
 * Runs on: main. Touches: the worker's port. Never: the disk.
 */
import type { MessagePort } from 'node:worker_threads'
import type { FolderFacts, FromQuorum, QuorumStatus, ToQuorum } from '#core/cluster/quorum/quorum-control.js'
import type { MetadataHandle } from '../threads/metadata-handle.js'

export class QuorumProxy {
  /** Undefined until the worker has opened the folder. */
  folder: FolderFacts | undefined
  status: QuorumStatus = { leader: -1, voters: [], isCaughtUp: false }
  private readonly thread: MetadataHandle
  private readonly waiting: (() => void)[] = []

  constructor(thread: MetadataHandle) {
    this.thread = thread
  }

  take(message: FromQuorum): void {
    if (message.kind === 'status') this.status = message.status
    if (message.kind !== 'folder') return
    this.folder = message.facts
    this.waiting.shift()?.()
  }

  connect(port: MessagePort): void {
    this.thread.send({ kind: 'quorum', message: { kind: 'connect', port } }, [port])
  }

  /** Resolves when the change is on disk. Never resolves if the worker fails. */
  changeFolder(message: Extract<ToQuorum, { kind: 'found' | 'join' | 'nextGeneration' }>): Promise<void> {
    this.thread.send({ kind: 'quorum', message })
    return new Promise((resolve) => this.waiting.push(resolve))
  }

  handOver(): void {
    this.thread.send({ kind: 'quorum', message: { kind: 'handOver' } })
  }

  async stop(): Promise<void> {
    this.thread.send({ kind: 'stop' })
    await this.thread.exited
  }
}
