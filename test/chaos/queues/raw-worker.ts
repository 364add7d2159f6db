/**
 * A worker that sends TakeJobs and SettleJobs itself, and so learns which acceptances the broker has confirmed.
 * Runs on: the process of the chaos run. Touches: a connection.
 */
import { setTimeout as pass } from 'node:timers/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { outcomes } from '#core/coordinators/share/messages.js'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import type { JobSettlement, TakenJobs } from '#core/wire/protocol/codecs.generated.js'
import type { Call, Connection } from '#src/client/connection.js'
import { settleJobs, takeJobs } from '#src/client/queues/queue-calls.js'
import { type AttemptEvent, eventOf, failureOf, type JobValue, queueName } from './attempts.js'

const name = { group: queueName, topic: queueName, worker: 'raw' }

export class RawWorker {
  readonly events: AttemptEvent[] = []
  /** The attempt whose acceptance was confirmed, by the job's id. */
  readonly confirmed = new Map<string, number>()
  isStopped = false
  private readonly connection: Connection

  constructor(connection: Connection) {
    this.connection = connection
  }

  async run(): Promise<void> {
    for (let number = 1; !this.isStopped; number++) {
      const take = { ...name, settlements: [], maxJobs: 4, maxBytes: 0, waitMs: 500, lockMs: 10_000, number }
      const jobs = (await this.ask(takeJobs(take)))?.taken.flatMap((part) => this.work(part)) ?? []
      if (jobs.length === 0) continue
      const settlements = jobs.map(({ settlement }) => settlement)
      const answer = await this.ask(settleJobs({ ...name, settlements, endsWait: false, isLeaving: false }))
      for (const [index, { id, attempt, settlement }] of jobs.entries()) {
        const outcome = outcomes[settlement.outcome]
        if (outcome === 'accept' && answer?.stale.includes(index) === false) this.confirmed.set(id, attempt)
        // Poison is for the processes, which get their turn now.
        if (outcome === 'giveBack') await pass(300)
      }
    }
  }

  private async ask<Answer>(call: Call<Answer>): Promise<Answer | undefined> {
    for (; !this.isStopped; await pass(100)) {
      try {
        return await this.connection.request(call)
      } catch (error) {
        if (!this.isStopped && !(StreamBusError.is(error) && error.retriable)) throw error
      }
    }
    return undefined
  }

  private work({ partition, locks, batches }: TakenJobs): { id: string; attempt: number; settlement: JobSettlement }[] {
    const jobs: ReturnType<RawWorker['work']> = []
    forEachBatch(batches, 0, batches.length, (batch) => {
      for (const reader = new RecordReader().over(batch); reader.next();) {
        const { offset } = reader
        const { lock, attempt } = locks.find((one) => one.offset <= offset && offset < one.offset + one.count)!
        const value = JSON.parse(Buffer.from(reader.value!).toString()) as JobValue
        const facts = { worker: name.worker, id: `${partition}:${offset}`, attempt, value }
        const reason = failureOf(value, attempt) ?? ''
        const failed = value.kind === 'poison' ? 'giveBack' : value.kind === 'invalid' ? 'reject' : 'release'
        const outcome = outcomes.indexOf(reason === '' ? 'accept' : failed)
        if (value.kind !== 'poison') this.events.push(eventOf({ event: 'start', ...facts }))
        if (reason === '') this.events.push(eventOf({ event: 'done', ...facts }))
        jobs.push({ ...facts, settlement: { partition, offset, count: 1, lock, outcome, delayMs: -1, reason } })
      }
    })
    return jobs
  }
}
