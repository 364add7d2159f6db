/**
 * Send and Produce. For Produce, the broker numbers the batches, and the client remembers the numbers as marks. So a
 * retry at any broker gets the same numbers, and partitions recognise what they have already stored.
 * Runs on: main. Touches: the shards through the call.
 */
import type { ProducerIdentity } from '#core/client/partition-producer.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { withNote } from '#core/frontend/http/records/record-writer.js'
import { run } from '#core/frontend/http/run-operation.js'
import { initProducerId } from '#core/frontend/operations/cluster.js'
import { maxMessageBytesOf } from '#core/frontend/requests/batch-size.js'
import { traceHeadersOf } from '#core/frontend/tracing/request-headers.js'
import { tracedBatch } from '#core/storage/log/traced-batch.js'
import {
  ProduceRequestSchema,
  ProduceResponseSchema,
  RecordService,
  SendResponseSchema,
} from '../generated/streambus.generated.js'
import { method, numberOf } from '../method.js'
import { Appender, limitsOf, maxMark } from '../records/appender.js'
import { decode } from '../records/decode.js'
import { parseSend } from '../records/parse-records.js'
import { BatchSender, SplitRecords } from '../records/split-records.js'
import { identityOf, producerText } from './transactions.js'

let keylessTurn = 0

export const send = method(RecordService.method.send, async (call) => {
  const message = await call.readFirst()
  const { topic: name, records } = parseSend(message)
  call.require('Produce', name)
  const topic = call.services.topicNamed(call, name)
  const split = new SplitRecords(call, topic, message, {
    number: keylessTurn++,
    partitionCount: topic.partitions.length,
    records,
  })
  const traceHeaders = traceHeadersOf(call, call.services.context.config)
  const sender = new BatchSender(call, (batch) => tracedBatch(batch, traceHeaders, maxMessageBytesOf(topic)))
  await (await sender.send(split)).answered
  const { batches } = split
  const error = batches.find((batch) => batch.error !== undefined)?.error
  if (error !== undefined) {
    const done = batches.flatMap((batch) => (batch.error === undefined ? batch.partition : []))
    throw done.length === 0 ? error : withNote(error, `These partitions stored their records: ${done.join(', ')}`)
  }
  call.services.context.router.turns.enter(call.account, 'records')
  const { partitions, offsets } = split.places()
  call.send(SendResponseSchema, { places: { partitions: [...partitions], offsets: offsets.map(BigInt) } })
  call.end()
})

export const produce = method(RecordService.method.produce, async (call) => {
  const { kind } = decode(ProduceRequestSchema, await call.readFirst())
  if (kind.case !== 'open') throw invalid('the first request must be `open`')
  const { topic: name, producer, marks, canResend } = kind.value
  call.require('Produce', name)
  const topic = call.services.topicNamed(call, name)
  const identity: ProducerIdentity = producer === '' ? await run(call, initProducerId, {}) : identityOf(call, producer)
  const known = new Map(Object.entries(marks).map(([id, mark]) => [Number(id), numberOf('a mark', mark, maxMark)]))
  call.send(ProduceResponseSchema, {
    kind: { case: 'opened', value: { producer: producerText(call, identity) } },
    ...limitsOf(topic),
  })
  const opening = { identity, marks: known, isNew: producer === '', canResend: canResend && !identity.isTransactional }
  await new Appender(call, name, opening).run()
})
