/**
 * Notices a client that takes this broker for another one. It connected while that broker's name led here, as when pods
 * swap addresses. Kafka's protocol can't tell it so, and librdkafka looks a name up only when it connects.
 * Runs on: Kafka worker. Touches: nothing.
 */

/** A client that has merely missed an election asks for the leader, and is gone long before. */
const insistsMs = 3000
const minRefusals = 3
/** After so long without a refusal, the client has found the leader. */
const expiryMs = 10_000

export class WrongBrokerDetector {
  isSuspected = false
  private watched = { partitionId: -1, leaderId: -1, firstMs: 0, lastMs: Number.NEGATIVE_INFINITY, count: 0 }

  /** The client has asked for a partition that `leaderId` leads. */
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
