/**
 * Answers a PUT or DELETE of one key.
 * Runs on: main. Touches: the call's body and answer.
 */
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { maxMessageBytesOf } from '../../requests/batch-size.js'
import { putKey } from '../../operations/keys.js'
import { Expected } from '../../keys/key-query.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { Call } from '../call.js'
import { invalid, shown } from '../../validation/problem.js'
import { run } from '../run-operation.js'
import { type KeyFields, offsetOfTag, OneKey } from './one-key.js'

export async function writeKey(call: Call, fields: KeyFields): Promise<void> {
  const { bytes, partition, partitionId } = new OneKey(call, fields)
  const expectedOffset = expectationOf(call.header('if-match'), call.header('if-none-match'))
  const topic = call.services.topicNamed(call, call.params['topic']!)
  const maxBytes = Math.max(fixedLimits.keyRequestBytes, maxMessageBytesOf(topic))
  const value = call.method === 'DELETE' ? null : await call.body(maxBytes)
  const builder = new RecordBatchBuilder(256)
  builder.append(bytes, value, recordTimeMs(call.services.context.loop))
  const { offset } = await call.storing(run(call, putKey, { partitionId, expectedOffset, batch: builder.finish() }))
  call.json(200, { partition, offset }, value === null ? {} : { etag: `"${offset}"` })
}

/** A condition that isn't understood is refused, never ignored. */
function expectationOf(match: string | undefined, noneMatch: string | undefined): number {
  if (noneMatch !== undefined) {
    if (noneMatch === '*' && match === undefined) return Expected.noValue
    throw invalid(`If-None-Match is ${shown(noneMatch)}; a write takes only *, and not together with If-Match`)
  }
  if (match === undefined) return Expected.anything
  const expected = match === '*' ? Expected.anyValue : offsetOfTag(match)
  if (expected === undefined) throw invalid(`If-Match is ${shown(match)}; expected * or one ETag, such as "42"`)
  return expected
}
