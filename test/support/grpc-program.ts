/**
 * One life of a program that consumes over gRPC, and crashes at the value `crash`. It never acknowledges inside a
 * delivery, which is the least that an SDK may do.
 * Runs on: the test process.
 */
import type { GrpcClient } from './grpc-client.js'
import { until } from './until.js'

export interface Life {
  readonly memberId: string
  /** The attempt in which it crashed, or undefined. */
  readonly crashedIn: number | undefined
  readonly finished: readonly string[]
  readonly warnings: readonly string[]
}

/** The record `slow` ends only if nothing else arrives for a while, so it is unfinished at most crashes. */
export async function live(grpc: GrpcClient, join: object, isDone: () => Promise<boolean>): Promise<Life> {
  const call = grpc.open('Consume', { join: { instanceId: 'one', sessionTimeoutMs: 100_000, ...join } })
  const { memberId } = await call.take('joined')
  const life = { memberId, crashedIn: undefined, finished: [] as string[], warnings: [] as string[] }
  const attempts = new Map<number, number>()
  const slow: any[] = []
  let quietCount = 0
  const finish = ({ lease, nextOffset, records }) => {
    life.finished.push(...records.map(({ value }) => value))
    call.send({ ack: { lease, nextOffset } })
  }
  call.send({ heartbeat: {} })
  await until('the program crashes or is done', async () => {
    quietCount = call.messages.length > 0 ? 0 : quietCount + 1
    for (const { lease, delivery, revoke, warning } of call.messages.splice(0)) {
      const has = (wanted: string) => delivery?.records.some(({ value }) => value === wanted)
      if (lease) attempts.set(lease.id, lease.attempt)
      if (warning) life.warnings.push(warning.message)
      if (revoke) call.send({ release: { lease: revoke.lease } })
      if (has('crash')) return Object.assign(life, { crashedIn: attempts.get(delivery.lease) })
      if (has('slow') || slow.some((one) => one.lease === delivery?.lease)) slow.push(delivery)
      else if (delivery) finish(delivery)
    }
    if (quietCount > 5) for (const delivery of slow.splice(0)) finish(delivery)
    return isDone()
  })
  if (life.crashedIn === undefined) await call.finish()
  else call.cancel()
  return life
}
