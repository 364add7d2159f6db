/**
 * The requests about queues. All are safe to repeat.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type {
  JobExplanation,
  OpenedQueue,
  QueueDescription,
  QueueSummary,
} from '#core/wire/protocol/queue-documents.js'
import { call } from '../call.js'
import type { Call, CallOptions, Connection } from '../connection.js'

/** Every response with a document has that one field. */
const documentIn =
  <Document>(): Call<Document>['read'] =>
  (reader) =>
    JSON.parse(new TextDecoder().decode(codecs.readDescribeQueueResponse(reader).json)) as Document

export const openQueue = call(codecs.Api.OpenQueue, codecs.writeOpenQueueRequest, documentIn<OpenedQueue>())
export const takeJobs = call(codecs.Api.TakeJobs, codecs.writeTakeJobsRequest, (reader) => {
  const { stale, taken } = codecs.readTakeJobsResponse(reader)
  // The connection reuses the frame's memory.
  return { stale, taken: taken.map((part) => ({ ...part, batches: new Uint8Array(part.batches) })) }
})
export const settleJobs = call(codecs.Api.SettleJobs, codecs.writeSettleJobsRequest, codecs.readSettleJobsResponse)
export const renewJobs = call(codecs.Api.RenewJobs, codecs.writeRenewJobsRequest, codecs.readRenewJobsResponse)
export const describeQueue = call(
  codecs.Api.DescribeQueue,
  codecs.writeDescribeQueueRequest,
  documentIn<QueueDescription>(),
)
export const explainJob = call(codecs.Api.ExplainJob, codecs.writeExplainJobRequest, documentIn<JobExplanation>())
export const configureQueue = call(
  codecs.Api.ConfigureQueue,
  codecs.writeConfigureQueueRequest,
  codecs.readConfigureQueueResponse,
)
export const resetQueue = call(codecs.Api.ResetQueue, codecs.writeResetQueueRequest, () => undefined)
const queuePage = call(
  codecs.Api.ListQueues,
  codecs.writeListQueuesRequest,
  documentIn<{ queues: QueueSummary[]; next: string }>(),
)

export async function listQueues(
  connection: Connection,
  { prefix = '', ...options }: CallOptions & { readonly prefix?: string | undefined } = {},
): Promise<QueueSummary[]> {
  const all: QueueSummary[] = []
  let after = ''
  do {
    const { queues, next } = await connection.request(queuePage({ prefix, after, limit: 0 }), options)
    all.push(...queues)
    after = next
  } while (after !== '')
  return all
}
