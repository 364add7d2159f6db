/**
 * Detects a client that mistakes this broker for another, because it connected while that broker's name resolved here,
 * as when pods swap addresses. Kafka's protocol can't report this, and librdkafka resolves a name only when it
 * connects.
 * Runs on: Kafka worker. Touches: nothing.
 */

/** A client that has merely missed an election looks up the leader and leaves much sooner than this. */
const insistsMs = 3000
const minRefusals = 3
/** After so long without a refusal, the client has found the leader. */
const expiryMs = 10_000

export class WrongBrokerDetector {
  isSuspected = false
  private watched = { partitionId: -1, leaderId: -1, firstMs: 0, lastMs: Number.NEGATIVE_INFINITY, count: 0 }

  /** Call it when the client has requested a partition that `leaderId` leads. */
  refused(partitionId: number, leaderId: number, nowMs: number): void {
    const { watched } = this
    const isSame = partitionId === watched.partitionId
    if (nowMs - watched.lastMs > expiryMs || (isSame && leaderId !== watched.leaderId)) {
      this.watched = { partitionId, leaderId, firstMs: nowMs, lastMs: nowMs, count: 1 }
    } else if (isSame) {
      watched.lastMs = nowMs
      this.isSuspected ||= ++watched.count >= minRefusals && nowMs - watched.firstMs >= insistsMs
    }
  }
}
