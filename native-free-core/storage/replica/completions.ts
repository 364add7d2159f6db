/**
 * Who waits for one write. Whoever asks for a change brings a completion and a ticket, which comes back with each call.
 * They wait for that write and never for an offset: another leader can put another record at the same offset.
 * Runs on: shard worker. Touches: nothing. Parallel arrays: a push allocates nothing.
 */
import type { Replica } from './replica.js'

/** One object serves all changes of its kind: the ticket tells them apart. `offset` is that of the change. */
export interface Completion {
  /** The journal write on this broker has returned. Few need to know: another leader may still take it back. */
  written?(requestId: number, replica: Replica, offset: number): void
  /** Nothing takes it back any more. With one copy of the partition that is the moment when it is written. */
  agreed(requestId: number, replica: Replica, offset: number): void
  /** The write failed, or this broker no longer leads. The change may still survive. `code` is of the error table. */
  takenBack(requestId: number, replica: Replica, code: number): void
  /** A leader's refusal that had to wait for a majority. `detail` goes with the code. Default: `takenBack`. */
  refused?(requestId: number, replica: Replica, code: number, detail: number): void
  /** The same, for a batch that has the broker's time. */
  withAppendTime?(appendMs: number): Completion
}

/** Refuses once a write is agreed: that proves that this broker still led when it decided. */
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

  /** The write has returned here; other copies have yet to agree. */
  written(): void {
    while (this.writtenCount < this.count) this.reportWritten(this.writtenCount++)
  }

  /** The write is written and agreed. */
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
