/**
 * Injects the faults that an administrator asks for, and ends each on time. Loaded only with `chaos: true`.
 * Runs on: main. Touches: the fault board, the links to other brokers, Date.now, the process.
 */
import { createFaultMemory, FaultBoard } from '#core/base/chaos/fault-board.js'
import {
  type Fault,
  type FaultKind,
  faultKinds,
  faultProblem,
  faultTable,
  isFaultKind,
} from '#core/base/chaos/fault-table.js'
import { keepTrueTime } from '#core/base/chaos/true-time.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { NetworkFault } from '#core/threads/mailbox/peer-messages.js'
import type { InjectFaultRequest } from '#core/wire/protocol/codecs.generated.js'
import type { Log } from './process/log-sink.js'
import type { StartWorker } from './test-hooks.js'

export interface FaultHost {
  readonly brokerId: number
  readonly log: Log
  /** Returns the ids of all brokers in the cluster. */
  brokerIds(): readonly number[]
  /** Replaces all earlier network faults. */
  disturb(disturbances: readonly NetworkFault[]): void
  fatal(error: StreamBusError): void
}

/** The time allowed for sending the response and the audit entry before the process stops. */
const answerMs = 20
const killedExitCode = 137
const trueNow = Date.now.bind(Date)

export class FaultInjector {
  readonly memory = createFaultMemory()
  private readonly board = new FaultBoard(this.memory, () => process.hrtime.bigint())
  private readonly host: FaultHost
  /** One fault of each kind: a newer one replaces the older. */
  private readonly timers = new Map<FaultKind, NodeJS.Timeout>()
  private readonly disturbances = new Map<FaultKind, NetworkFault>()
  private isStopped = false

  constructor(host: FaultHost) {
    this.host = host
  }

  /** Wraps `startWorker` so that every worker gets the fault board. */
  around(startWorker: StartWorker): StartWorker {
    return (name, options) =>
      startWorker(name, { ...options, workerData: { ...options.workerData, faults: this.memory } })
  }

  /** Throws INVALID_REQUEST. */
  inject({ brokerId, kind, durationMs, amountMs, peers }: InjectFaultRequest): void {
    if (brokerId !== this.host.brokerId) {
      throw invalid(`the fault is for broker ${brokerId}, but this is broker ${this.host.brokerId}`)
    }
    if (this.isStopped) throw new StreamBusError('SHUTTING_DOWN', `broker ${brokerId} is stopping`)
    if (kind === 'heal') return this.heal()
    if (!isFaultKind(kind)) throw invalid(`there is no fault "${kind.slice(0, 40)}"; use ${faultKinds.join(', ')}`)
    const fault = { kind, durationMs, amountMs }
    const problem = faultProblem(fault)
    if (problem !== undefined) throw invalid(problem)
    this.disturb(fault, peers)
    this.host.log.warn(`chaos: this broker ${faultTable[kind].text}${durationMs > 0 ? ` for ${durationMs} ms` : ''}`)
    if (kind === 'kill') return this.afterAnswer(kind, die)
    if (kind === 'freeze') return this.afterAnswer(kind, () => this.freeze(fault))
    this.board.begin(fault)
    if (kind === 'clock-jump') {
      keepTrueTime(trueNow)
      Date.now = () => trueNow() + this.board.amountMs(kind)
    }
    this.after(kind, durationMs, () => this.end(kind))
  }

  /** Ends all faults, so that none can delay the shutdown. */
  stop(): void {
    this.isStopped = true
    this.heal()
  }

  private heal(): void {
    for (const kind of this.timers.keys()) this.end(kind)
  }

  private after(kind: FaultKind, delayMs: number, act: () => void): void {
    clearTimeout(this.timers.get(kind))
    this.timers.set(kind, setTimeout(act, delayMs).unref())
  }

  /** The response is sent in the next turn. On a busy machine, a timer alone can fire before that. */
  private afterAnswer(kind: FaultKind, act: () => void): void {
    const wait = (): void => {
      if (this.timers.has(kind)) this.after(kind, answerMs, act)
    }
    this.after(kind, 0, () => setImmediate(wait))
  }

  private disturb({ kind, durationMs, amountMs }: Fault, peers: readonly number[]): void {
    const { direction } = faultTable[kind]
    if (direction === undefined) return
    const others = this.host.brokerIds().filter((id) => id !== this.host.brokerId)
    const unknown = peers.find((id) => !others.includes(id))
    if (unknown !== undefined) throw invalid(`broker ${unknown} is not a peer of this broker`)
    if (others.length === 0) throw invalid(`${kind} needs other brokers, but this one runs on its own`)
    const brokers = others.filter((id) => peers.length === 0 || peers.includes(id))
    const delay = kind === 'delay' ? { delayMs: amountMs } : {}
    this.disturbances.set(kind, { brokers, direction, untilMs: trueNow() + durationMs, ...delay })
    this.host.disturb([...this.disturbances.values()])
  }

  /**
   * Doesn't use SIGSTOP, because another process would have to resume this one, and process 1 of a container ignores
   * it.
   */
  private freeze(fault: Fault): void {
    this.board.begin(fault)
    this.board.waitOut('freeze')
    this.end('freeze')
  }

  private end(kind: FaultKind): void {
    clearTimeout(this.timers.get(kind))
    this.timers.delete(kind)
    this.board.end(kind)
    if (kind === 'clock-jump') {
      Date.now = trueNow
      keepTrueTime(undefined)
    }
    if (this.disturbances.delete(kind)) this.host.disturb([...this.disturbances.values()])
    this.host.log.warn(`chaos: ${kind} is over`)
    if (this.isStopped || faultTable[kind].mayEnd !== true || !this.board.hasFailedWrite) return
    // A shard never trusts its disk again after a failed write. Only recovery brings it back.
    const remedy = 'Start the broker again, unless its supervisor does.'
    this.host.fatal(new StreamBusError('KAFKA_STORAGE_ERROR', `an injected ${kind} made writes fail.`, { remedy }))
  }
}

function die(): void {
  process.kill(process.pid, 'SIGKILL')
  // Process 1 of a container ignores its own signal.
  process.exit(killedExitCode)
}

function invalid(message: string): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', message, {
    remedy: 'docs/operating/chaos.md lists the faults and their limits.',
  })
}
