/**
 * Routes a key index query in a cluster. Only the leader has everything that was acknowledged. While there is no
 * leader, any copy can serve a query that names the offset it needs.
 * Runs on: main. Touches: channels, the keys worker.
 */
import { assert } from '#core/base/errors/assert.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { OnKeyAnswer } from '../keys/key-index.js'
import { decodeQuery, noBytes } from '../keys/key-query.js'
import type { Dispatcher } from './dispatcher.js'
import { answerOf, type Message, type OnAnswer } from './message.js'
import { nobody } from './routes.js'
import { brokerSender, type Sender } from '../shards/sender.js'

/** Returns a function that cancels the query. */
export function routeKeyQuery(
  services: FrontEndServices,
  dispatcher: Dispatcher,
  query: Message,
  finish: OnKeyAnswer,
  sender = brokerSender,
): () => void {
  const { subject: partitionId, bytes } = query
  const { kind, coverOffset, waitMs } = decodeQuery(bytes)
  const need = coverOffset < 0 ? 'leader' : 'newest'
  if (!dispatcher.mayHold(sender) && dispatcher.brokerFor(partitionId, need, sender) === nobody) {
    void Promise.resolve().then(() => finish(errorTable.THROTTLING_QUOTA_EXCEEDED.code, noBytes))
    return () => undefined
  }
  return dispatcher.submit({
    partitionId,
    need,
    sender,
    isRead: kind !== 'write',
    sizeBytes: bytes.length,
    waitMs,
    run: (channel, onAnswer) =>
      channel ? channel.call(query, onAnswer, sender) : queryLocalKeys(services, sender, query, onAnswer),
    finish: (answer) => finish(answer.subject, answer.bytes),
  })
}

export function queryLocalKeys(
  { context }: FrontEndServices,
  sender: Sender,
  { subject, bytes }: Message,
  onAnswer: OnAnswer,
): () => void {
  assert(context.localKeys !== undefined, 'a front end without a key index serves other brokers')
  return context.localKeys.askKeys(subject, bytes, (code, answer) => onAnswer(answerOf(code, -1, -1, answer)), sender)
}
