/**
 * Writes a source's records into a transaction, in order, and creates their topics.
 * Runs on: main. Touches: those topics.
 */
import type { ProducerRecord, Transaction } from '#src/client/index.js'
import { failure, type Task } from '../connector.js'

const maxTopics = 1000

export class Output {
  recordCount = 0
  private readonly task: Task
  private readonly topics = new Set<string>()

  constructor(task: Task) {
    this.task = task
  }

  /** Returns undefined if more may be written at once, or else a promise to wait for. */
  write(tx: Transaction, records: readonly ProducerRecord[]): Promise<void> | undefined {
    for (const { topic } of records) {
      if (!this.topics.has(topic)) return this.createTopic(topic).then(() => this.write(tx, records))
    }
    let hasRoom = true
    for (const record of records) hasRoom = tx.write(record)
    this.recordCount += records.length
    return hasRoom ? undefined : tx.ready()
  }

  async createTopic(name: string): Promise<void> {
    const { store, settings, signal } = this.task
    if (this.topics.size >= maxTopics) {
      throw failure(
        `${name} would exceed the ${maxTopics} topics of a connector`,
        'Use fewer tables, or fewer values of aggregatetype.',
      )
    }
    await store.client
      .admin()
      .createTopic({ name, partitions: Number(settings['topic.partitions']), ifNotExists: true }, { signal })
    this.topics.add(name)
  }
}
