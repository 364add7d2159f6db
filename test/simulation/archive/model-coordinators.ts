/**
 * Hosts the real coordinators of transactions and groups on the model logs, and writes their markers.
 * Runs on: the process that simulates.
 */
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Grant } from '#core/coordinators/common/grant.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { transactionMessages } from '#core/coordinators/transaction/messages.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { coordinatorMachines } from '#workers/shard/coordinator-machines.js'
import type { ArchiveCluster } from './archive-cluster.js'
import { batchOf, type ModelLog } from './model-log.js'
import { notLeader } from './model-shard.js'

const caller = { principal: 'bank', address: '', owner: 0, readable: Grant.all }

export class ModelCoordinators {
  private readonly cluster: ArchiveCluster
  private readonly makers = coordinatorMachines(brokerConfigOf(), () => undefined)
  private readonly hosts = new Map()
  private nextCallId = 0

  constructor(cluster: ArchiveCluster) {
    this.cluster = cluster
  }

  async send(partitionId: number, api: number, body: Uint8Array): Promise<Uint8Array> {
    const host = this.hostOf(this.cluster.logs.get(partitionId)!)
    const callId = this.nextCallId++
    return new Promise((resolve, reject) => {
      host.calls.set(callId, { resolve, reject })
      host.machine.step({ ...caller, callId, api, body }, this.cluster.timeMs, this.cluster.time.nowMs)
      this.flush(host)
    })
  }

  async ask({ partitionId }: ModelLog, name: keyof typeof transactionMessages, asked: object) {
    const { api, request, response } = transactionMessages[name]
    const { time } = this.cluster
    await time.sleep(time.latencyMs())
    return decode(response, await this.send(partitionId, api, encode(request, asked)))
  }

  unload(log: ModelLog): void {
    const host = this.hosts.get(log)
    this.hosts.delete(log)
    host?.machine.close()
    for (const { reject } of host?.calls.values() ?? []) reject(notLeader())
  }

  tick(): void {
    const { cluster } = this
    // A coordinator must load even if no client asks, to finish the transactions of its predecessor.
    for (const log of cluster.logsOf('__transaction_state')) void cluster.time.attempt(() => this.hostOf(log))
    for (const host of this.hosts.values()) {
      if (host.machine.nextDeadlineMs <= cluster.time.nowMs)
        host.machine.tick(cluster.timeMs, cluster.time.nowMs, -Infinity)
      this.flush(host)
      if (cluster.time.random.chance(0.03)) this.checkpoint(host)
    }
  }

  private checkpoint({ log, machine }): void {
    const [{ end }, { records }] = [log, machine.walk(undefined, Infinity)]
    if (records.length > 0) log.append(batchOf(records, this.cluster.timeMs))
    log.trim(end)
  }

  private hostOf(log: ModelLog) {
    const { cluster } = this
    cluster.shardOf(log)
    if (this.hosts.has(log)) return this.hosts.get(log)
    const broker = cluster.brokers[log.leader]!
    const machine = this.makers[log.name](
      () => broker.image(),
      () => 1 << 20,
    )
    const host = { log, machine, calls: new Map() }
    for (const { bytes } of log.batches) machine.apply(new RecordBatchView(bytes))
    machine.finishLoading(cluster.timeMs, cluster.time.nowMs)
    this.hosts.set(log, host)
    if (log.name === '__transaction_state') void cluster.time.attempt(() => this.takeMarkers(host))
    return host
  }

  private flush({ log, machine, calls }): void {
    const { records, replies } = machine.takeEffects()
    if (records.length > 0) this.cluster.brokers[log.leader]!.logs.announceImage(log)
    if (records.length > 0) log.append(batchOf(records, this.cluster.timeMs))
    for (const { callId, code, message, body } of replies) {
      if (code === 0) calls.get(callId).resolve(body.slice())
      else calls.get(callId).reject(StreamBusError.fromCode(code, message))
      calls.delete(callId)
    }
  }

  private async takeMarkers(host): Promise<void> {
    const { time } = this.cluster
    const { api, request, response } = transactionMessages.takePendingMarkers
    while (this.hosts.get(host.log) === host) {
      const due = decode(response, await this.send(host.log.partitionId, api, encode(request, {})))
      for (const marker of due) void time.attempt(() => this.writeMarkers(host.log, marker))
    }
  }

  private async writeMarkers(coordinator: ModelLog, marker): Promise<void> {
    const write = (id: number) => this.cluster.time.attempt(() => this.writeMarker(id, marker))
    const written = await Promise.all(marker.partitionIds.map(write))
    await this.ask(coordinator, 'marked', { ...marker, partitionIds: written.filter((id) => id !== undefined) })
  }

  private async writeMarker(partitionId: number, marker): Promise<number> {
    const { cluster } = this
    await cluster.time.sleep(1, cluster.time.random.pick([10, 10, 120]))
    const log = cluster.logs.get(partitionId)
    if (log?.name === '__consumer_offsets') await this.ask(log, 'endOffsets', marker)
    else if (log !== undefined) {
      const { access, takesCopies } = cluster.shardOf(log).partitionOf(log).config
      log.mark(marker, cluster.timeMs, takesCopies || access === 'fenced')
    }
    return partitionId
  }
}
