/**
 * A socket thread's end of its link. While the ring to main is full, the thread sleeps: it reads no socket, and TCP
 * holds the clients back. That can't deadlock, because main never waits for the thread.
 * Runs on: socket threads. Touches: the link's rings.
 */
import type { ReplySource } from '#core/frontend/shards/reply-pump.js'
import { Link } from './link.js'
import { quietBytes } from './socket-messages.js'

const nothing = new Uint8Array(0)

export class ThreadLink extends Link implements ReplySource {
  readonly hasWaiting = false
  private unannouncedBytes = 0

  protected write(type: number, id: number, value: number, bytes: Uint8Array): void {
    while (!this.tryWrite(type, id, value, bytes)) {
      this.spaceDoorbell.park()
      // The turn that this causes on main ends with a ring of that doorbell.
      this.otherDoorbell.ring()
      if (this.tryWrite(type, id, value, bytes)) return this.spaceDoorbell.unpark()
      this.spaceDoorbell.sleep(Number.POSITIVE_INFINITY)
    }
  }

  /** Reports progress. Waking main for each small acknowledgement would double its wake-ups. */
  report(type: number, id: number, sizeBytes: number): void {
    this.write(type, id, sizeBytes, nothing)
    this.unannouncedBytes += sizeBytes
    if (this.unannouncedBytes < quietBytes) return
    this.unannouncedBytes = 0
    this.otherDoorbell.ring()
  }

  pumpWaiting(): void {}
  flush(): void {}
}
