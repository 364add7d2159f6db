/**
 * Streams that are forked, deleted and left to expire, so that crashes also hit sweeps and compaction.
 * Runs on: the test process. Touches: connections to brokers.
 */
import { ok } from 'node:assert/strict'
import { connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import type { Workload } from './workload.js'

/** For the brokers. */
export const eagerCleaning = { retentionCheckIntervalMs: 200, compactionCheckIntervalMs: 200 }

const topic = 'churn'
const text = { 'content-type': 'text/plain' }
const pathOf = (key: string): string => `/v1/topics/${topic}/stream/${key}`
const bodyOf = (number: number): string => `${number} `.repeat(5000)
const fateOf = (number: number) => (['deleted', 'expired', 'deleted', 'expired', 'kept'] as const)[number % 5]!

export async function createChurnTopic(server: string): Promise<void> {
  const client = await connect(server)
  const configs = { kind: 'streams', 'segment.bytes': 65_536, 'max.compaction.lag.ms': 1, 'delete.retention.ms': 0 }
  await client.admin().createTopic({ name: topic, partitions: 2, configs })
  await client.close()
}

/** Runs for as long as the workload writes. Then each source must exist exactly if its fork was kept. */
export async function churn(workload: Workload): Promise<void> {
  const { figures } = workload
  while (workload.isWriting) await forkAndDelete(workload, figures.forks++)
  for (let number = 0; number < figures.forks; number++) {
    const read = (name: string) => workload.request(pathOf(`${name}/${number}`), {}, [404, 410])
    const isKept = fateOf(number) === 'kept'
    await until(`the end of source/${number}`, async () => (await read('source')).status === (isKept ? 410 : 404))
    const { status, text: body } = await read('fork')
    ok(isKept ? body === bodyOf(number) : status === 404, `fork/${number} was ${fateOf(number)}, and answers ${status}`)
  }
}

async function forkAndDelete(workload: Workload, number: number): Promise<void> {
  const [source, fork] = [pathOf(`source/${number}`), pathOf(`fork/${number}`)]
  const lifetime = fateOf(number) === 'expired' ? { 'stream-ttl': '1' } : {}
  await workload.request(source, { method: 'PUT', headers: text, body: bodyOf(number) })
  await workload.request(fork, { method: 'PUT', headers: { ...text, ...lifetime, 'stream-forked-from': source } })
  await workload.request(source, { method: 'DELETE' }, [404, 410])
  if (fateOf(number) === 'deleted') await workload.request(fork, { method: 'DELETE' }, [404])
}
