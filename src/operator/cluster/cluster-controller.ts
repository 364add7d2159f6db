/**
 * One round for one cluster: observe, choose a step, perform it, and report.
 * Runs on: the operator. Touches: the API server, the brokers.
 */
import { conditionIn, type Context, isDifferentNotice, messageOf, type Notice } from '../reporter.js'
import type { Cluster } from '../resources.js'
import { BrokerLink, type Session } from './broker-link.js'
import { trustedView } from './stability.js'
import { nextStep } from './next-step.js'
import type { Observation, Step } from './observation.js'
import { observe } from './observe.js'
import { NotYet, Performer } from './perform.js'
import { awaitsRestore } from './restore-steps.js'
import { inSpecTerms } from './settings.js'
import { conditionsOf, isAtRest, statusOf } from './status.js'

/** A way into a cluster for its topics and users, or why they must wait. */
export type Access = (Session & { readonly cluster: Cluster }) | Notice

const restingMs = 5000
const waitingMs = 300
/** A wait that lasts this long gets an event, and is then polled less often. */
const longWaitMs = 15_000

export class ClusterController {
  /** Undefined until the first round, and while the brokers may only be changing over. */
  access: Access | undefined
  private readonly context: Context
  private readonly defaultImage: string
  private readonly link = new BrokerLink()
  private readonly specs = new Map<string, string>()
  /** This only keeps events from repeating. No decision depends on it. */
  private latest: { readonly step: Step; readonly sinceMs: number; isAnnounced: boolean } | undefined

  constructor(context: Context, defaultImage: string) {
    this.context = context
    this.defaultImage = defaultImage
  }

  /** Returns the time until the next round. */
  async round(namespace: string, name: string): Promise<number> {
    const cluster = await this.context.kubernetes.get('StreamBusCluster', namespace, name)
    if (cluster === undefined || cluster.metadata.deletionTimestamp !== undefined) {
      this.close()
      const message = `There is no StreamBusCluster ${name} in the namespace ${namespace}.`
      this.access = { reason: 'NoCluster', message, isWarning: true }
      return restingMs
    }
    const image = cluster.spec.image ?? cluster.status?.image ?? this.defaultImage
    const { observation, step } = await this.advance(cluster, image)
    this.access = this.accessTo(cluster, observation, step)
    const conditions = conditionsOf(step, observation)
    const pauseMs = await this.announce(cluster, step)
    await this.context.reporter.setStatus(cluster, observation ? statusOf(observation, image) : {}, conditions)
    return pauseMs
  }

  close(): void {
    this.link.close()
  }

  private async advance(cluster: Cluster, image: string): Promise<{ observation?: Observation; step: Step }> {
    if (cluster.spec.paused) {
      return { step: { reason: 'Paused', message: 'The operator leaves this cluster alone while spec.paused is set.' } }
    }
    const observation = await observe(this.context, { link: this.link, specs: this.specs }, cluster, image).catch(
      messageOf,
    )
    if (typeof observation === 'string') return { step: { reason: 'Failing', message: observation, isWarning: true } }
    const step = nextStep(observation)
    try {
      const performer = new Performer(this.context.kubernetes, cluster, this.link.session?.client)
      if (step.action !== undefined) await performer.perform(step.action)
      if (step.action?.type === 'apply') this.specs.clear()
      return { observation, step }
    } catch (error) {
      if (error instanceof NotYet) return { observation, step: { reason: step.reason, message: error.message } }
      const message = `${step.message.replace(/\.$/, '')} failed: ${inSpecTerms(messageOf(error))}`
      return { observation, step: { reason: 'Failing', message, isWarning: true } }
    }
  }

  private accessTo(cluster: Cluster, observation: Observation | undefined, step: Step): Access | undefined {
    const { session } = this.link
    const view = observation && trustedView(observation)
    if (observation && view && session && view.clusterId === cluster.status?.clusterId && !awaitsRestore(observation)) {
      return { ...session, cluster }
    }
    // An election or a lost connection must not make every topic and user unready.
    if (!view && observation?.pods.some(({ state }) => state === 'ready')) return undefined
    const why = isAtRest(step) ? `, which is ${step.reason.toLowerCase()}` : ''
    return { reason: 'WaitingForCluster', message: `Waiting for the cluster ${cluster.metadata.name}${why}.` }
  }

  /** Returns the time until the next round. */
  private async announce(cluster: Cluster, step: Step): Promise<number> {
    const nowMs = performance.now()
    const before = this.latest?.step ?? conditionIn(cluster, 'Ready')
    const isNew = step.action ? before?.message !== step.message : isDifferentNotice(before, step)
    if (isNew || this.latest === undefined) this.latest = { step, sinceMs: nowMs, isAnnounced: !isNew }
    const isLong = nowMs - this.latest.sinceMs > longWaitMs
    if (!this.latest.isAnnounced && (step.action || step.isWarning || isAtRest(step) || isLong)) {
      this.latest.isAnnounced = true
      await this.context.reporter.announce(cluster, step)
    }
    if (isAtRest(step) || isLong) return restingMs
    return step.action && isNew ? 0 : waitingMs
  }
}
