/**
 * One socket's place at the thread's gate.
 * Runs on: shard and network workers. Touches: the gate.
 */
import type { Account } from '#core/frontend/fair/account.js'
import type { StepKind, ThreadGate } from '#core/frontend/fair/thread-gate.js'

interface Reader {
  readonly account: Account
  advance(): void
}

export class SocketTurns {
  private readonly gate: ThreadGate
  private readonly reader: Reader
  private readonly kind: StepKind
  private isWaiting = false

  constructor(gate: ThreadGate, reader: Reader, kind: StepKind) {
    this.gate = gate
    this.reader = reader
    this.kind = kind
  }

  /** If it returns false, the reader is advanced when its turn comes. */
  tryEnter(): boolean {
    const { gate, reader, kind } = this
    if (this.isWaiting) return false
    if (gate.tryEnterBriefly(reader.account, kind)) return true
    this.isWaiting = true
    gate.wait(reader.account, kind, this.onTurn, this)
    return false
  }

  private readonly onTurn = (): void => {
    this.isWaiting = false
    this.reader.advance()
  }
}
