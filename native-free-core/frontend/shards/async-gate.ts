/**
 * A gate for tasks that run beside each other, and await their turn.
 * Runs on: front-end threads and workers. Touches: nothing.
 */
import { assert } from '#core/base/errors/assert.js'
import type { Account } from '../fair/account.js'
import { Gate, type GateOptions } from '../fair/gate.js'

export class AsyncGate {
  private readonly gate: Gate<() => void>

  constructor(options: GateOptions) {
    this.gate = new Gate(options)
  }

  get isIdle(): boolean {
    return this.gate.underWay === 0
  }

  waitingCountOf(account: Account): number {
    return this.gate.waitingCountOf(account)
  }

  /** Adds a cost that is known only afterwards. */
  charge(account: Account, cost: number): void {
    this.gate.charge(account, cost)
  }

  /** Starts the task during the call if the window has room for `size`. The account pays `cost`. */
  async run<Result>(account: Account, task: () => Promise<Result>, size = 1, cost = size): Promise<Result> {
    const { gate } = this
    if (!gate.tryPass(account, size)) {
      // Only the end of another task starts a waiting one.
      assert(!this.isIdle, 'a task waits only while another is under way')
      await new Promise<void>((start) => gate.wait(account, start, size))
    }
    try {
      return await task()
    } finally {
      gate.done(account, size, cost)
      for (let start = gate.take(); start !== undefined; start = gate.take()) start()
    }
  }
}
