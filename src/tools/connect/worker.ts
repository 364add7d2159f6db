/**
 * A member of the workers' group. It runs the connectors whose configurations are in its partitions.
 * Runs on: main. Touches: the store, the group.
 */
import type { TopicPartition } from '#src/client/index.js'
import { Runner, type WorkerContext } from './runner.js'
import { partitionOf, type StoredConnector } from './store.js'

const sessionTimeoutMs = 6000

export class Worker {
  private readonly context: WorkerContext
  private readonly owned = new Set<number>()
  private readonly runners = new Map<string, Runner>()

  constructor(context: WorkerContext) {
    this.context = context
  }

  /** Resolves after the signal, when its connectors have stopped. */
  async run(signal: AbortSignal): Promise<void> {
    const { client, connectors, group } = this.context.store
    const warn = ({ message }: Error): void => this.context.log(`warning: ${message}`)
    const stored = await connectors.liveMap({
      onChange: (name, connector) => this.apply(name, connector),
      onDecodeError: (error) => {
        warn(error)
        return 'skip'
      },
    })
    const member = client.consumer({
      topic: connectors.name,
      group,
      sessionTimeoutMs,
      onAssigned: (partitions) => {
        if (signal.aborted) return
        for (const { partition } of partitions) this.owned.add(partition)
        for (const [name, connector] of stored) this.apply(name, connector)
      },
      onRevoked: (partitions) => Promise.all(this.release(partitions).map((runner) => runner.handOver())),
      onLost: (partitions) => Promise.all(this.release(partitions).map((runner) => runner.stop())),
      onWarning: warn,
    })
    const stopped = new Promise((resolve) => signal.addEventListener('abort', resolve))
    try {
      if (!signal.aborted)
        await Promise.race([member.run({ eachBatch: () => {}, endOnSignal: false }), stored.closed, stopped])
    } finally {
      this.owned.clear()
      await Promise.all(this.release([]).map((runner) => runner.handOver()))
      await Promise.all([stored.close(), member.close()])
    }
  }

  private apply(name: string, stored: StoredConnector | undefined): void {
    const runner = this.runners.get(name)
    if (!this.owned.has(partitionOf(name)) || runner?.stored.revision === stored?.revision) return
    const stopped = runner?.stop()
    if (stored === undefined) this.runners.delete(name)
    else this.runners.set(name, new Runner(this.context, name, stored, stopped))
  }

  /** Returns the runners that the caller must stop. */
  private release(partitions: readonly TopicPartition[]): Runner[] {
    for (const { partition } of partitions) this.owned.delete(partition)
    const released = [...this.runners].filter(([name]) => !this.owned.has(partitionOf(name)))
    for (const [name] of released) this.runners.delete(name)
    return released.map(([, runner]) => runner)
  }
}
