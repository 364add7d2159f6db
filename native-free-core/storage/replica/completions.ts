/**
 * The requests that wait for one write. A caller that asks for a change passes a completion and a `requestId`, which is
 * handed back with each callback. Requests wait for the write and never for an offset, because another leader can put a
 * different record at the same offset.
 * Runs on: shard worker. Touches: nothing. Parallel arrays: a push allocates nothing.
 */
import type { Replica } from './replica.js'

/** One object serves all changes of its kind, and `requestId` distinguishes them. `offset` is the change's offset. */
export interface Completion {
  /**
   * The journal write on this broker has returned. Few callers need this, since another leader may still undo the
   * change.
   */
  written?(requestId: number, replica: Replica, offset: number): void
  /**
   * The change can't be undone any more. With a single copy of the partition, that happens as soon as it is written.
   */
  agreed(requestId: number, replica: Replica, offset: number): void
  /**
   * The write failed, or this broker is no longer the leader. The change may still survive. `code` is from the error
   * table.
   */
  takenBack(requestId: number, replica: Replica, code: number): void
  /**
   * Reports a leader's refusal that had to wait for a majority. `detail` accompanies the code. Defaults to `takenBack`.
   */
  refused?(requestId: number, replica: Replica, code: number, detail: number): void
  /** Returns the same completion for a batch that is stamped with the broker's time. */
  withAppendTime?(appendMs: number): Completion
  /** Returns the same completion for a batch that the log already has. */
  asDuplicate?(): Completion
}

/** Delays a refusal until a write is agreed, which proves that this broker was still the leader when it decided. */
export function refusalOnceAgreed(completion: Completion, code: number, detail: number): Completion {
  return {
    agreed(requestId, replica) {
      if (completion.refused === undefined) completion.takenBack(requestId, replica, code)
      else completion.refused(requestId, replica, code, detail)
    },
    takenBack: (requestId, replica, reason) => completion.takenBack(requestId, replica, reason),
  }
}

export class Completions {
  private readonly completions: Completion[] = []
  private readonly requestIds: number[] = []
  private readonly replicas: Replica[] = []
  private readonly offsets: number[] = []
  private count = 0
  private writtenCount = 0

  push(completion: Completion, requestId: number, replica: Replica, offset: number): void {
    const index = this.count++
    this.completions[index] = completion
    this.requestIds[index] = requestId
    this.replicas[index] = replica
    this.offsets[index] = offset
  }

  /** Call this when the local write has returned but other copies have yet to agree. */
  written(): void {
    while (this.writtenCount < this.count) this.reportWritten(this.writtenCount++)
  }

  /** Call this when the write is both written and agreed. */
  complete(): void {
    for (let index = 0; index < this.count; index++) {
      if (index >= this.writtenCount) this.reportWritten(index)
      this.completions[index]!.agreed(this.requestIds[index]!, this.replicas[index]!, this.offsets[index]!)
    }
    this.count = this.writtenCount = 0
  }

  takeBack(code: number): void {
    for (let index = 0; index < this.count; index++) {
      this.completions[index]!.takenBack(this.requestIds[index]!, this.replicas[index]!, code)
    }
    this.count = this.writtenCount = 0
  }

  private reportWritten(index: number): void {
    this.completions[index]!.written?.(this.requestIds[index]!, this.replicas[index]!, this.offsets[index]!)
  }
}
