/**
 * The producers of the archive's benchmark: flat out, or at a fixed rate.
 * Runs on: main. Touches: a client.
 */
import { randomBytes } from 'node:crypto'
import type { Client } from '#src/client/index.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { pause } from '../support/processes.js'

export const MiB = 1 << 20
const fillRecordBytes = 1024

export interface Target {
  readonly topic: string
  readonly partitions: number
}

/** Produces for as long as `goesOn` says so, and returns how many records were acknowledged. */
export async function flatOut(
  client: Client,
  { topic, partitions }: Target,
  recordBytes: number,
  goesOn: (count: number) => boolean,
): Promise<number> {
  const [producer, value] = [client.producer(), randomBytes(recordBytes)]
  let count = 0
  while (goesOn(count)) {
    for (const end = count + 256; count < end; count++) {
      if (!producer.write({ topic, partition: count % partitions, value })) await producer.ready()
    }
  }
  await producer.close()
  return count
}

/** Creates a topic that the archive leaves out, and fills it. Returns the seconds of the filling. */
export async function fillUnarchived(client: Client, target: Target, sizeMiB: number): Promise<number> {
  const configs = { 'backup.enable': 'false', 'segment.bytes': 8 * MiB }
  await client.admin().createTopic({ name: target.topic, partitions: target.partitions, configs })
  const startMs = performance.now()
  await flatOut(client, target, fillRecordBytes, (count) => count * fillRecordBytes < sizeMiB * MiB)
  return (performance.now() - startMs) / 1000
}

/** Sends 100 bytes every millisecond until `end` settles. Returns the P99, from when each record was due. */
export async function steadyP99Ms(client: Client, topic: string, end: Promise<unknown>): Promise<number> {
  const [producer, value] = [client.producer({ lingerMs: 0 }), new Uint8Array(100)]
  const times: number[] = []
  let isOver = false
  let failure: Error | undefined
  const ended = end.catch((error: Error) => (failure ??= error)).then(() => (isOver = true))
  const send = (dueMs: number): void => {
    producer.send({ topic, value }).then(
      () => times.push(performance.now() - dueMs),
      (error: Error) => (failure ??= error),
    )
  }
  for (let dueMs = performance.now(); !isOver; await pause(1)) while (dueMs <= performance.now()) send(dueMs++)
  await ended
  await producer.close()
  if (failure !== undefined) throw failure
  return latencyOf(times).p99Ms
}

export function forSeconds(seconds: number): () => boolean {
  const endMs = performance.now() + 1000 * seconds
  return () => performance.now() < endMs
}
