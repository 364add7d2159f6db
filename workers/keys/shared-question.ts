/**
 * Asks a partition's shard once for all the queries that want the same answer in one turn of the event loop.
 * Runs on: keys worker. Touches: the event loop.
 *
 * A query never joins a question that has been sent. That answer may miss a write that was acknowledged since.
 */
import type { EventLoop } from '#core/frontend/event-loop.js'

export class SharedQuestion<Answer> {
  private readonly loop: Pick<EventLoop, 'nextTurn'>
  private readonly send: (partitionId: number) => Promise<Answer>
  private readonly unsent = new Map<number, Promise<Answer>>()
  private nextTurn: Promise<void> | undefined

  constructor(loop: Pick<EventLoop, 'nextTurn'>, send: (partitionId: number) => Promise<Answer>) {
    this.loop = loop
    this.send = send
  }

  ask(partitionId: number): Promise<Answer> {
    const unsent = this.unsent.get(partitionId)
    if (unsent !== undefined) return unsent
    this.nextTurn ??= new Promise((resolve) => this.loop.nextTurn(resolve))
    const answer = this.nextTurn.then(() => {
      this.nextTurn = undefined
      this.unsent.delete(partitionId)
      return this.send(partitionId)
    })
    this.unsent.set(partitionId, answer)
    return answer
  }
}
