/**
 * The main thread's proxy for the archive worker. It carries the worker's calls to other brokers, coordinators and the
 * metadata, and replaces the worker if it ends. A broker without `archiveUrl` never loads this file.
 * Runs on: main. Touches: the worker's port, the peers, a timer.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import { archiveSamples, archiveStatusOf } from '#core/archive/archive-status.js'
import { isArchived } from '#core/archive/catalog.js'
import { checkArchiveRequest } from '#core/archive/check-request.js'
import { PortCalls } from '#core/archive/port-calls.js'
import type * as messages from '#core/archive/worker-messages.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { DeleteTopic, MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import { brokerCaller } from '#core/frontend/groups/broker-caller.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import type { ClusterMember } from '../cluster/cluster-member.js'
import type { Log } from '../process/log-sink.js'
import { archiveKeyOf } from '../security/archive-key.js'
import type { FrontEndWorker } from './front-end-workers.js'
import type { WorkerFleet } from './worker-fleet.js'

export interface ArchiveProxyOptions {
  readonly fleet: WorkerFleet
  /** Undefined for a standalone broker. */
  readonly member: ClusterMember | undefined
  readonly config: BrokerConfig
  readonly dataFolder: string
  readonly log: Log
  image(): MetadataImage
  change(command: MetadataCommand): Promise<CommandValue>
}

/** The catalog and the sweep need heap for many partitions and objects. */
const rings = { requestBytes: 4 << 20, writesBatches: true, replyBytes: 4 << 20, moreHeapBytes: 768 << 20 }
const subject = 'archive'
const leaderCheckMs = 250
const manageTimeoutMs = 25_000
const peerCheckMs = 10_000
/** The archivist gives up on a deleted topic's last point before this. */
const deletionTimeoutMs = 12_000

export class ArchiveProxy {
  private readonly options: ArchiveProxyOptions
  private readonly startedMs = Date.now()
  private worker: FrontEndWorker | undefined
  private readonly key: Uint8Array | undefined
  private calls: PortCalls<messages.WorkerCall, messages.MainTask> | undefined
  /** Set once the broker serves. */
  private services: FrontEndServices | undefined
  private report: { readonly report: messages.ArchiveReport; readonly receivedMs: number } | undefined
  private counters: messages.ArchiveCounters | undefined
  private timer: NodeJS.Timeout | undefined
  private isLeader = false
  private isStopped = false

  constructor(options: ArchiveProxyOptions) {
    this.options = options
    this.key = archiveKeyOf(options.config)
    options.member?.peers.handle(subject, (call) => this.callWorker(call as messages.WorkerCall))
  }

  /** Call it before the broker serves. It first looks whether the other region is the primary. */
  async start(): Promise<void> {
    const { config, log } = this.options
    await this.spawn()
    if (config.peerArchiveUrl === '') return
    await withTimeout(this.callWorker({ call: 'checkPeer', args: null }), peerCheckMs).catch((error: unknown) => {
      if (regionOf(this.options.image()).role !== 'primary') return
      log.warn(
        `archive: serving as the primary without word from the other region: ${StreamBusError.from(error).message}`,
      )
    })
  }

  serve(services: FrontEndServices): void {
    this.services = services
    this.timer = setInterval(() => this.check(), leaderCheckMs).unref()
    this.check()
  }

  /** The fleet ends the thread. */
  stop(): void {
    this.isStopped = true
    clearInterval(this.timer)
    this.post({ kind: 'leader', isLeader: false })
    this.calls?.failAll(stopping())
  }

  post(message: messages.ToArchiveWorker): void {
    this.worker?.post(message)
  }

  /** Serves ManageArchive. An error's remedy doesn't reach the client, so it is added to the message. */
  async manage(request: object): Promise<object> {
    checkArchiveRequest(request)
    const { member, config } = this.options
    const leader = member?.quorumStatus.leader ?? config.brokerId
    try {
      if (leader < 0) throw new StreamBusError('NOT_CONTROLLER', 'the metadata has no leader')
      return (await this.ask(leader, { call: 'manage', args: request }, manageTimeoutMs)) as object
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      const { name, message, remedy } = error
      if (name === 'NETWORK_EXCEPTION') throw new StreamBusError('ARCHIVE_UNAVAILABLE', message)
      const sentName = name === 'DATA_FORMAT_TOO_NEW' ? 'ARCHIVE_REFUSED' : name
      throw withReason(new StreamBusError(sentName, `${message}. ${remedy}`), error)
    }
  }

  /** Closes the topic, and waits while the archivist takes its last point and deletes it. */
  async deleteTopic(command: DeleteTopic): Promise<CommandValue> {
    const { image, change } = this.options
    const topic =
      command.topicId === undefined ? image().topicByName(command.name ?? '') : image().topicById(command.topicId)
    const isMeant = topic !== undefined && topic.name === (command.name ?? topic.name) && topic.isInternal !== true
    if (!isMeant || !isArchived(topic)) return change(command)
    const { topicId, name } = topic
    await change({ type: 'markTopic', version: 1, topicId, marks: { state: 'deleting' } })
    const untilMs = performance.now() + deletionTimeoutMs
    while (image().topicById(topicId) !== undefined && performance.now() < untilMs && !this.isStopped) await delay(10)
    if (image().topicById(topicId) !== undefined) return change({ ...command, topicId })
    const { version } = image()
    await Promise.all([this.options.fleet.whenApplied(version), this.options.member?.spread(version)])
    return { topicId, name }
  }

  status(): ArchiveStatus {
    return archiveStatusOf(this.options.config, this.options.image(), {
      ...this.report,
      startedMs: this.startedMs,
      nowMs: Date.now(),
    })
  }

  samples(): ScrapedSample[] {
    return archiveSamples(this.status(), this.counters, this.startedMs)
  }

  private check(): void {
    const { member, config, log } = this.options
    const isLeader = (member?.quorumStatus.leader ?? config.brokerId) === config.brokerId
    if (this.worker === undefined) {
      log.error('the archive thread has ended; starting a new one')
      this.spawn().catch((error: unknown) => log.error(StreamBusError.from(error).message))
    } else if (isLeader !== this.isLeader) {
      this.isLeader = isLeader
      this.post({ kind: 'leader', isLeader })
    }
  }

  private spawn(): Promise<void> {
    const { fleet, member, config, dataFolder } = this.options
    const holder = { brokerId: config.brokerId, storageId: member?.forFleet.storageId ?? '' }
    const settings: messages.ArchiveSettings = {
      config,
      dataFolder,
      holder,
      key: this.key,
      backgroundBudget: fleet.backgroundBudget,
      image: this.options.image().share(),
    }
    return new Promise((resolve, reject) => {
      const calls = new PortCalls<messages.WorkerCall, messages.MainTask>(
        (message) => worker.post(message),
        (task) => this.run(task),
      )
      const received = (message: messages.FromArchiveWorker): void => {
        if (message.kind === 'failed') reject(StreamBusError.fromCode(message.code, message.message, message.remedy))
        else if (message.kind === 'call' || message.kind === 'answer' || message.kind === 'refusal')
          calls.receive(message)
        else this.receive(message)
        resolve()
      }
      const ended = (): void => {
        const error = new StreamBusError('ARCHIVE_UNAVAILABLE', 'the archive thread has ended')
        this.worker = undefined
        for (const shard of fleet.channels.keys()) fleet.tellOfArchive(shard, { kind: 'archiveEnded' })
        calls.failAll(error)
        reject(error)
      }
      const worker = fleet.frontEnds.start('archive', rings, (channel) => ({ ...channel, ...settings }), {
        received,
        ended,
      })
      this.worker = worker
      this.calls = calls
      this.isLeader = false
    })
  }

  private receive(message: messages.FromArchiveWorker): void {
    if (message.kind === 'toShard') this.options.fleet.tellOfArchive(message.shard, message.message)
    else if (message.kind === 'report') this.report = { report: message.report, receivedMs: Date.now() }
    else if (message.kind === 'counters') this.counters = message.counters
    else if (message.kind === 'log' && !this.isStopped) this.options.log[message.level](message.message)
  }

  private async run(task: messages.MainTask): Promise<unknown> {
    if (this.isStopped) throw stopping()
    if (task.task === 'change') return this.options.change(task.command)
    if (task.task === 'ask') return this.ask(task.brokerId, { call: task.call, args: task.args }, task.timeoutMs)
    const { groups, context } = this.services!
    if (task.task === 'readSchemas') return (await context.loadRegistry()).copies.read(task.known)
    if (task.task === 'writeSchemas') return (await context.loadRegistry()).copies.write(task.copy)
    if (task.task === 'createGroupsTopic') return void (await groups.stateTopic())
    const answer = groups.send({ ...brokerCaller, isClosed: true }, task.partitionId, task.api, task.body)
    context.router.flushShards()
    return answer
  }

  private ask(brokerId: number, call: messages.WorkerCall, timeoutMs: number): Promise<unknown> {
    const { member, config } = this.options
    if (member !== undefined && brokerId !== config.brokerId)
      return member.peers.ask(brokerId, subject, call, timeoutMs)
    return withTimeout(this.callWorker(call), timeoutMs)
  }

  private async callWorker(call: messages.WorkerCall): Promise<unknown> {
    if (this.isStopped) throw stopping()
    if (this.worker === undefined) throw new StreamBusError('STARTING', 'the archive thread is starting')
    // Otherwise a command right after an election would find no archivist.
    if (call.call === 'manage' && this.services !== undefined) this.check()
    return this.calls!.call(call)
  }
}

function stopping(): StreamBusError {
  return new StreamBusError('SHUTTING_DOWN', 'the broker is stopping')
}

function withTimeout(answer: Promise<unknown>, timeoutMs: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const late = (): void =>
      reject(new StreamBusError('NETWORK_EXCEPTION', `the archive did not answer within ${timeoutMs} ms`))
    const timer = setTimeout(late, timeoutMs).unref()
    void answer.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}
