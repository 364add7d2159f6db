/**
 * Writes statuses, events and log lines, but only when they say something new.
 * Runs on: the operator. Touches: the API server, the log.
 */
import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { LateLog } from '#src/broker/process/log.js'
import type { Kubernetes } from './kubernetes.js'
import { apiVersion, type Condition, type Resource } from './resources.js'

export type OperatorLog = Pick<LateLog, 'info' | 'warn'>

export interface Notice {
  readonly reason: string
  readonly message: string
  /** Someone has to act. */
  readonly isWarning?: boolean | undefined
}

const maxMessageLength = 1000

/** Leaves out the generic remedies, which are about the command line and the client. */
export function messageOf(error: unknown): string {
  if (!StreamBusError.is(error)) return error instanceof Error ? error.message : String(error)
  const hasOwnRemedy = error.remedy !== '' && error.remedy !== errorTable[error.name].remedy
  return hasOwnRemedy ? `${error.message}. ${error.remedy}` : error.message
}

export function conditionOf(type: Condition['type'], holds: boolean, { reason, message }: Notice): Condition {
  return { type, status: holds ? 'True' : 'False', reason, message: message.slice(0, maxMessageLength) }
}

export function conditionIn({ status }: Resource, type: Condition['type']): Condition | undefined {
  return status?.conditions?.find((condition) => condition.type === type)
}

/** Whether two messages differ in more than a duration or a count. */
export function isDifferentNotice(one: Notice | undefined, other: Notice): boolean {
  const gistOf = ({ reason, message }: Notice): string => reason + message.replace(/ \d[\d.,]* ?[\w%]+/g, '')
  return one === undefined || gistOf(one) !== gistOf(other)
}

export class Reporter {
  private readonly kubernetes: Kubernetes
  private readonly log: OperatorLog

  constructor(kubernetes: Kubernetes, log: OperatorLog) {
    this.kubernetes = kubernetes
    this.log = log
  }

  /** Never fails: a namespace that is being deleted takes no events, and its resources still need their steps. */
  async announce({ kind, metadata: { name, namespace, uid } }: Resource, notice: Notice): Promise<void> {
    this.log[notice.isWarning ? 'warn' : 'info'](`${kind} ${namespace}/${name}: ${notice.reason}: ${notice.message}`)
    const time = new Date().toISOString()
    const event = {
      kind: 'Event',
      metadata: { namespace, name: `${name.slice(0, 200)}-${randomBytes(8).toString('hex')}` },
      involvedObject: { apiVersion, kind, name, namespace, uid },
      source: { component: 'streambus-operator' },
      type: notice.isWarning ? 'Warning' : 'Normal',
      reason: notice.reason,
      message: notice.message.slice(0, maxMessageLength),
      firstTimestamp: time,
      lastTimestamp: time,
      count: 1,
    } as const
    await this.kubernetes.create(event).catch((error) => this.log.warn(`an event was not stored: ${messageOf(error)}`))
  }

  /** Fields that are undefined keep their value. */
  async setStatus(resource: Resource, fields: object, wanted: readonly Condition[]): Promise<void> {
    const observedGeneration = resource.metadata.generation
    const conditions = wanted.map((condition) => {
      const before = conditionIn(resource, condition.type)
      const now = new Date().toISOString().replace(/\.\d+/, '')
      const lastTransitionTime = before?.status === condition.status ? before.lastTransitionTime : now
      return { ...condition, observedGeneration, lastTransitionTime }
    })
    const known = Object.entries(fields).filter(([, value]) => value !== undefined)
    const status = { ...Object.fromEntries(known), observedGeneration, conditions }
    if (isDeepStrictEqual({ ...resource.status, ...status }, resource.status)) return
    await this.kubernetes.patchStatus(resource, status)
  }

  /** For topics and users, whose only condition is Ready. */
  async setReadiness(resource: Resource, notice: Notice, fields: object = {}): Promise<void> {
    const ready = conditionOf('Ready', notice.reason === 'Ready', notice)
    await this.setStatus(resource, fields, [ready])
    if (notice.isWarning && isDifferentNotice(conditionIn(resource, 'Ready'), ready))
      await this.announce(resource, notice)
  }
}

export interface Context {
  readonly kubernetes: Kubernetes
  readonly reporter: Reporter
}
