/**
 * One broker's schema registry: its log, its worker, and the rights to subjects. It is loaded on first use.
 * Runs on: main. Touches: the registry's topic, the schemas worker, the audit log.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { roleText } from '#core/cluster/metadata/archive-commands.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import { type RegistryChange, type RegistryCopies, rowKeyOf } from '#core/wire/schemas/registry-rows.js'
import { audited, auditRefusal, type Requester } from '../auth/audit.js'
import { refusal, type Right } from '../auth/authorize.js'
import type { Account } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'
import { addTo } from '../shards/add-to.js'
import { AsyncGate } from '../shards/async-gate.js'
import type { FromSchemas, ResultOf, TaskName, TaskOf, ToSchemas } from '../workers/schema-messages.js'
import { RecordService } from './record-service.js'
import { registryCopies } from './registry-copies.js'
import { registryError } from './registry-error.js'
import { type Decision, type LogStore, RegistryLog } from './registry-log.js'
import { type RegistryState, rowBytesOf } from './registry-state.js'
import { schemasTopic } from './schemas-topic.js'

export interface RegistryCaller extends Requester {
  readonly account: Account
  readonly isClosed: boolean
}

/** A change, as the audit log names it. An empty subject means the whole registry. */
export interface Action {
  readonly name: string
  readonly subject: string
  readonly right: Right['operation']
  readonly details?: Readonly<Record<string, unknown>>
}

/** How long a known schema waits for news before it is served from memory. */
const briefMs = 250

export class Registry {
  readonly services: BaseServices
  readonly log: RegistryLog
  readonly records: RecordService = new RecordService(this)
  readonly copies: RegistryCopies = registryCopies(this)
  private readonly runTask: (message: ToSchemas) => Promise<FromSchemas>
  private readonly tasks: AsyncGate
  private readonly writes: AsyncGate
  private readonly heldBytes = new Map<Account | 'all', number>()
  private refreshing: Promise<unknown> | undefined

  constructor(services: BaseServices, runTask: (message: ToSchemas) => Promise<FromSchemas>, warn: LogStore['warn']) {
    const { nowMs } = services.context.loop
    this.services = services
    this.runTask = runTask
    this.log = new RegistryLog(schemasTopic(services, warn))
    this.tasks = new AsyncGate({ name: 'unpacking', window: 2, nowMs })
    this.writes = new AsyncGate({ name: 'unpacking', window: 1, nowMs })
  }

  /** Returns a state that is at most a second old while the topic has a leader, and otherwise the last one. */
  async recent(): Promise<RegistryState> {
    const { loop } = this.services.context
    if (loop.nowMs() - this.log.caughtUpMs < schemaLimits.staleMs) return this.log.state
    this.refreshing ??= new Promise<void>((resolve) => {
      const done = (): void => resolve((this.refreshing = undefined))
      this.log.catchUp().then(done, done)
      loop.after(briefMs, resolve)
    })
    await this.refreshing
    // The first reading of a long log has only reached some old state by now.
    return Number.isFinite(this.log.caughtUpMs) ? this.log.state : this.log.catchUp()
  }

  /** Accounts take turns at the worker, and pay for its time. */
  work<Name extends TaskName>(account: Account, name: Name, task: TaskOf<Name>): Promise<FromSchemas<ResultOf<Name>>> {
    return this.tasks.run(account, async () => {
      const answer = await this.runTask({ name, task })
      this.tasks.charge(account, answer.tookMs)
      // The worker answers each task with its own kind of result.
      return answer as FromSchemas<ResultOf<Name>>
    })
  }

  /** Counts a request's memory until its work has ended, which may be after its client has left. */
  async holding<Result>({ payer }: Account, sizeBytes: number, work: () => Promise<Result>): Promise<Result> {
    const { waitingBytes, waitingRequests } = schemaLimits
    const cost = Math.max(sizeBytes, Math.ceil(waitingBytes / waitingRequests))
    if ((this.heldBytes.get(payer) ?? 0) >= waitingBytes || (this.heldBytes.get('all') ?? 0) >= 4 * waitingBytes)
      throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `requests of ${waitingBytes} bytes wait for the registry`)
    const holders = [payer, 'all'] as const
    for (const holder of holders) addTo(this.heldBytes, holder, cost)
    try {
      return await work()
    } finally {
      for (const holder of holders) addTo(this.heldBytes, holder, -cost)
    }
  }

  shows({ principal }: Requester, subject: string): boolean {
    return this.services.context.authorize(principal, 'describe', 'topic', topicOfSubject(subject))
  }

  requireRight(requester: Requester, { name, subject, right: operation }: Action): void {
    const { admission, context } = this.services
    if (subject === '') return admission.rights.requireToAdminister(requester, operation, name)
    const topic = topicOfSubject(subject)
    if (context.authorize(requester.principal, operation, 'topic', topic)) return
    const error = refusal(requester.principal, { operation, resource: 'topic' }, topic)
    auditRefusal(
      context.audit,
      requester,
      { operation: name, resource: 'topic', resourceName: topic, details: {} },
      error,
    )
    throw error
  }

  /** Makes a client's change. */
  change<Result>(
    caller: RegistryCaller,
    action: Action,
    decide: (state: RegistryState) => Decision<Result>,
  ): Promise<Result> {
    const { admission, context } = this.services
    const { name: operation, subject, details } = action
    const resource = subject === '' ? 'cluster' : 'topic'
    const what = {
      operation,
      resource,
      resourceName: topicOfSubject(subject),
      details: { subject, ...details },
    } as const
    const checked = (state: RegistryState): Decision<Result> => {
      this.requireRight(admission.rights.current(caller), action)
      this.requirePrimary()
      const decision = decide(state)
      requireSpace(state, caller, decision)
      return decision
    }
    return audited(context.audit, caller, what, async () => {
      const result = await this.writes.run(caller.account, () => {
        if (caller.isClosed) throw new StreamBusError('REQUEST_TIMED_OUT', 'the client left before its turn')
        return this.log.write(checked)
      })
      // The last point before a switch of regions may lack it.
      this.requirePrimary()
      return result
    })
  }

  private requirePrimary(): void {
    const image = this.services.context.cluster.image()
    const region = regionOf(image)
    if (region.role !== 'primary')
      throw new StreamBusError('NOT_PRIMARY', `this cluster is ${roleText(region)}, and its schemas can't be changed`)
    // A new schema could take the id of one that is about to come back.
    const restore = image.archive?.restore
    if (restore !== undefined && restore.topics === undefined && restore.isCreated !== true)
      throw new StreamBusError('TOPIC_RESTORING', 'the schema registry is being restored')
  }
}

/** Returns the topic whose rights the subject has. */
export function topicOfSubject(subject: string): string {
  return subject.replace(/(?<=.)-(key|value)$/s, '')
}

/** Only new rows count, so that a full registry still allows deletions. */
function requireSpace(state: RegistryState, { principal }: Requester, { put = [] }: RegistryChange): void {
  const newBytes = put.reduce((sum, row) => sum + (state.rows.has(rowKeyOf(row)) ? 0 : rowBytesOf(row)), 0)
  const { registryBytes } = schemaLimits
  const ownBytes = principal.isAdmin ? 0 : (state.bytesByUser.get(principal.name) ?? 0)
  if (newBytes === 0 || (state.sizeBytes + newBytes <= registryBytes && ownBytes + newBytes <= registryBytes / 4))
    return
  const limit = `The registry holds at most ${registryBytes >> 20} MiB, and a quarter of that for one user`
  throw registryError('notPermitted', `${limit}. Delete unused subjects permanently.`)
}
