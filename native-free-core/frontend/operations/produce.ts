/**
 * Produce: hands a record batch to the shard that owns its partition.
 * Runs on: front-end threads. Touches: the shard's ring.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isTransactional } from '../transactions/transactional-writes.js'
import type { Caller } from '../requests/caller.js'
import type { BaseServices, FrontEndServices } from '../front-end-services.js'
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import { oneOf, optional, partition, topic } from '../requests/json-rules.js'
import { nameOf } from '../requests/operation-texts.js'
import { type ProducedBatch, type ProduceOwner, recordsIn } from '../shards/produce-target.js'

/** In a body: partition id u32, acks i16, length u32, then the batch. */
const headBytes = 10

/** Reused, so that a request makes no object. Keeps the last frame in memory until the next request. */
const batch: ProducedBatch = {
  token: 0,
  partitionId: 0,
  acks: 0,
  bytes: new Uint8Array(0),
  start: 0,
  length: 0,
  startedMs: 0,
}

export const produce = {
  name: 'Produce',
  json: { rules: { topic, partition: optional(partition), acks: optional(oneOf('all', 1, 0, -1)) } },

  /** Reads a body of streambus.v1, frame[body, end). The batch stays there; the result is valid until the next call. */
  read(
    frame: Uint8Array,
    view: DataView,
    body: number,
    end: number,
    correlationId: number,
    startedMs: number,
  ): ProducedBatch {
    if (end - body < headBytes) throw malformed(`a Produce body of ${end - body} bytes at byte ${body}`)
    const length = view.getUint32(body + 6)
    const start = body + headBytes
    if (length !== end - start) {
      throw malformed(`the batch at byte ${start} says ${length} bytes; the message has ${end - start}`)
    }
    batch.token = correlationId
    batch.partitionId = view.getUint32(body)
    batch.acks = view.getInt16(body + 4)
    batch.bytes = frame
    batch.start = start
    batch.length = length
    batch.startedMs = startedMs
    return batch
  },

  /**
   * Hands the batch over, and counts it as in flight until `caller.produced` gets the outcome. With acks 0 there is no
   * outcome. Returns why the batch is refused, or undefined.
   */
  append(services: FrontEndServices, caller: Caller, produced: ProducedBatch): StreamBusError | undefined {
    const error = this.handOver(services, caller, produced)
    if (error !== undefined) services.countRefusal(caller, produced.partitionId, error)
    return error
  },

  handOver(services: FrontEndServices, caller: Caller, produced: ProducedBatch): StreamBusError | undefined {
    const refusal = services.admission.produceRefusal(caller, produced)
    if (refusal !== undefined) return refusal
    const { cluster, config, router } = services.context
    const { partitionId, acks, length } = produced
    const proxy = router.forwarder ?? router.shardFor(partitionId).proxy
    const code = passOn(services, caller, produced)
    if (code === 0) {
      const recordCount = recordsIn(produced)
      caller.traffic.writtenRecords += recordCount
      services.countWrite(caller, partitionId, recordCount)
      if (acks === 0) return undefined
      caller.inFlightBytes += length
      caller.inFlightRequests++
      return undefined
    }
    if (code === errorTable.MESSAGE_TOO_LARGE.code) {
      const place = cluster.image().partitionById(partitionId)!
      const what = `a record batch of ${length} bytes for ${nameOf(place)}; at most ${proxy.largestBatchBytes}`
      return new StreamBusError('MESSAGE_TOO_LARGE', what)
    }
    if (code !== errorTable.THROTTLING_QUOTA_EXCEEDED.code) return services.refusalOf(code, partitionId, -1)
    return services.throttled('maxInFlightBytes', config.maxInFlightBytes)
  },
}

type Producer = CoordinatorCaller & ProduceOwner

/** Takes an admitted batch through the remaining checks to its shard. Returns the same as `ShardProxy.produce`. */
export function passOn(services: BaseServices, caller: Producer, produced: ProducedBatch): number {
  return isTransactional(produced) ? confirmAndSend(services, caller, produced) : send(services, caller, produced)
}

function send({ context: { router }, packed }: BaseServices, caller: Producer, produced: ProducedBatch): number {
  const proxy = router.forwarder ?? router.shardFor(produced.partitionId).proxy
  return packed.concerns(caller, produced) ? packed.produce(proxy, caller, produced) : proxy.produce(caller, produced)
}

function confirmAndSend(services: BaseServices, caller: Producer, produced: ProducedBatch): number {
  const writer = {
    caller,
    owner: caller,
    addsPartitions: true,
    send: (one: ProducedBatch) => send(services, caller, one),
  }
  return services.transactionalWrites.produce(writer, produced)
}

function malformed(what: string): StreamBusError {
  return new StreamBusError('MALFORMED_FRAME', what)
}
