/**
 * The fetch message between brokers. `first` is the offset, `second` is 1 for a subscription feed, and `bytes` holds
 * three u32 limits.
 * Runs on: main. Touches: nothing.
 */
import type { FetchOptions } from '../reads/fetch.js'
import { batchHeaderBytes, batchSizeBytes } from '#core/storage/log/record-batch.js'
import { malformed, type Message, messageOf, MessageType, viewOf } from './message.js'
import type { Sender } from '../shards/sender.js'

const limitsBytes = 12
/** Answers share their connection with acknowledgements. */
const maxAnswerBytes = 1 << 20

/** `second` in the message. Before release 0.27, a broker takes `ownUncommitted` for `ofClient`. */
const FetchKind = { ofClient: 0, own: 1, ownUncommitted: 2 } as const

export function fetchMessage(options: FetchOptions): Message {
  const { partitionId, offset, maxBytes, minBytes, maxWaitMs, client, readsUncommitted } = options
  const ownKind = readsUncommitted === true ? FetchKind.ownUncommitted : FetchKind.own
  const bytes = new Uint8Array(limitsBytes)
  const view = viewOf(bytes)
  view.setUint32(0, maxBytes, true)
  view.setUint32(4, minBytes, true)
  view.setUint32(8, maxWaitMs, true)
  return messageOf(MessageType.fetch, partitionId, offset, client === undefined ? ownKind : FetchKind.ofClient, bytes)
}

export function fetchIn({ subject, first, second, bytes }: Message, sender: Sender): FetchOptions {
  if (bytes.length !== limitsBytes || !Number.isInteger(first)) throw malformed(`a fetch at offset ${first}`)
  const view = viewOf(bytes)
  return {
    partitionId: subject,
    offset: first,
    maxBytes: Math.min(view.getUint32(0, true), maxAnswerBytes),
    minBytes: view.getUint32(4, true),
    maxWaitMs: view.getUint32(8, true),
    client: second === FetchKind.ofClient ? sender : undefined,
    readsUncommitted: second === FetchKind.ownUncommitted,
    sender,
  }
}

/** Subscriptions walk from batch to batch without checks of their own. */
export function holdsWholeBatches(bytes: Uint8Array): boolean {
  const view = viewOf(bytes)
  let at = 0
  while (at + batchHeaderBytes <= bytes.length && batchSizeBytes(view, at) >= batchHeaderBytes) {
    at += batchSizeBytes(view, at)
  }
  return at === bytes.length
}
