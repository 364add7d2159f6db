/**
 * The topics to which admission lets one connection produce. They are found by a request's bytes, without a string.
 * Runs on: Kafka worker, shards. Touches: nothing.
 */
import type { AdmittedTopic } from '#core/threads/mailbox/socket-loans.js'

const maxTopics = 64

export class Verdicts {
  /** Quotas depend on the client id, so a request with another one leaves the lane. */
  clientId: Uint8Array = new Uint8Array(0)
  /** The last transactional id that was admitted. */
  protected transactionalId: Uint8Array | undefined
  private readonly byHash = new Map<number, AdmittedTopic>()

  get topics(): AdmittedTopic[] {
    return [...this.byHash.values()]
  }

  hasClientId(bytes: Uint8Array, start: number, end: number): boolean {
    return isSame(this.clientId, bytes, start, end)
  }

  /** Whether the transactional id in bytes[start, end) is admitted. */
  mayUseId(bytes: Uint8Array, start: number, end: number): boolean {
    return this.transactionalId !== undefined && isSame(this.transactionalId, bytes, start, end)
  }

  /** Returns undefined unless the topic with the name or id in bytes[start, end) is admitted. */
  find(bytes: Uint8Array, start: number, end: number, isId: boolean): AdmittedTopic | undefined {
    const topic = this.byHash.get(hashOf(bytes, start, end))
    return topic?.isId === isId && isSame(topic.key, bytes, start, end) ? topic : undefined
  }

  add(topic: AdmittedTopic): void {
    if (this.byHash.size < maxTopics) this.byHash.set(hashOf(topic.key, 0, topic.key.length), topic)
  }

  clear(): void {
    this.byHash.clear()
    this.transactionalId = undefined
  }
}

function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0
  for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) & 0x3fff_ffff
  return hash
}

function isSame(known: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (known.length !== end - start) return false
  for (let index = 0; index < known.length; index++) if (known[index] !== bytes[start + index]) return false
  return true
}
