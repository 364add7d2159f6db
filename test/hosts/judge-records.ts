/**
 * Compares what the clients wrote and read with what each broker holds in the end.
 * Runs on: the clients' host. Touches: connections to the brokers.
 */
import { damageOf } from '#src/tools/chaos/history.js'
import { type Clients, idOf, partitionCount } from './clients.js'
import type { HostedCluster } from './hosted-cluster.js'
import { brokerIds } from './network.js'
import { waitFor } from './wait-for.js'

/** The ids in each partition. */
type Logs = readonly (readonly number[])[]

const upTo = (count: number): number[] => [...Array(count).keys()]

function differenceOf(what: string, actual: Logs, expected: Logs): string | undefined {
  for (const [partition, ids] of expected.entries()) {
    const found = actual[partition]!
    const index = upTo(Math.max(ids.length, found.length)).find((at) => found[at] !== ids[at])
    if (index === undefined) continue
    return `${what}: record ${index} of partition ${partition} is ${found[index]}; expected ${ids[index]}`
  }
  return undefined
}

function copyAt(cluster: HostedCluster, brokerId: number, topic: string): Promise<Logs> {
  return cluster.at(brokerId, async ({ client }) => {
    const logs = upTo(partitionCount).map((): number[] => [])
    const consumer = client.consumer({ topic, from: 'earliest', untilEnd: true, signal: AbortSignal.timeout(10_000) })
    for await (const record of consumer.records()) logs[record.partition]!.push(idOf(record))
    return logs
  })
}

async function problemAt(cluster: HostedCluster, brokerId: number, clients: Clients): Promise<string | undefined> {
  const { topics, appends, commits, sentAtMs } = clients
  const ours = await copyAt(cluster, brokerId, topics.ours)
  const damage = damageOf(appends, ours)
  if (Object.values(damage).some((count) => count > 0)) return `our producer's records: ${JSON.stringify(damage)}`
  const kafka = await copyAt(cluster, brokerId, topics.kafka)
  const sorted = (ids: readonly number[]): number[] => [...ids].sort((a, b) => a - b)
  const committed = upTo(commits.length).filter((id) => commits[id])
  const ledger = await copyAt(cluster, brokerId, topics.ledger)
  return (
    differenceOf("our producer's records", ours, sentBy(clients)) ??
    differenceOf("the order of kcat's records", kafka, kafka.map(sorted)) ??
    differenceOf("kcat's records, all partitions together", [sorted(kafka.flat())], [upTo(sentAtMs.length)]) ??
    differenceOf('the ledger', ledger, Array<number[]>(partitionCount).fill(committed))
  )
}

function sentBy({ appends }: Clients): Logs {
  return appends.map((partition) => partition.map(({ id }) => id))
}

/** Call it after `stopWriting`. Readers and copies get time to catch up, which mends no record that is wrong. */
export async function judgeRecords(cluster: HostedCluster, clients: Clients): Promise<void> {
  const { appends, reads, stream } = clients
  await waitFor('every record is acknowledged', () => {
    const waiting = appends.flat().find(({ offset }) => offset === undefined)
    return waiting && `record ${waiting.id} is not`
  })
  for (const [who, read] of Object.entries(reads)) {
    await waitFor('each record is read once, in order', () => differenceOf(who, read, sentBy(clients)))
  }
  await waitFor('the stream is read', () => differenceOf('stream', [stream.read], [upTo(stream.appendedAtMs.length)]))
  const judgeCopy = (brokerId: number): Promise<void> =>
    waitFor(`broker ${brokerId} holds each record once, in order`, () => problemAt(cluster, brokerId, clients))
  await Promise.all(brokerIds.map(judgeCopy))
}
