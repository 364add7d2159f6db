/**
 * Reads what COPY or START_REPLICATION sends, and stops reading the socket while too much is waiting.
 * Runs on: main. Touches: one connection to PostgreSQL.
 */
import type { Database } from './database.js'

const maxWaitingBytes = 64 * 1024

export class CopyReader<Item> {
  private readonly database: Database
  private taken: Item[] = []
  private waiting: Item[] = []
  private waitingBytes = 0
  private isOver = false
  private error: Error | undefined
  private wake: (() => void) | undefined

  /** `parse` must copy what it keeps, because the driver reuses the bytes. */
  constructor(database: Database, command: string, parse: (bytes: Buffer) => Item) {
    this.database = database
    const { connection } = database
    const receive = ({ chunk }: { chunk: Buffer }): void => {
      try {
        this.waiting.push(parse(chunk))
      } catch (error) {
        return end(error as Error)
      }
      if ((this.waitingBytes += chunk.length) > maxWaitingBytes) connection.stream.pause()
      this.wake?.()
      this.wake = undefined
    }
    const end = (error?: Error): void => {
      connection.off('copyData', receive)
      this.isOver = true
      this.error ??= error
      this.wake?.()
    }
    connection.on('copyData', receive)
    database.query(command).then(() => end(), end)
  }

  /** Whether `more` is waiting for the server. */
  get isStarved(): boolean {
    return this.wake !== undefined
  }

  /** Returns undefined if the next item has not arrived yet. */
  next(): Item | undefined {
    if (this.taken.length === 0 && this.waiting.length > 0) {
      this.taken = this.waiting.reverse()
      this.waiting = []
      this.waitingBytes = 0
      this.database.connection.stream.resume()
    }
    return this.taken.pop()
  }

  /** Waits for an item. Resolves to false at the end. */
  async more(): Promise<boolean> {
    for (;;) {
      if (this.error !== undefined) throw this.error
      if (this.taken.length + this.waiting.length > 0) return true
      if (this.isOver) return false
      await new Promise<void>((resolve) => (this.wake = resolve))
    }
  }
}
