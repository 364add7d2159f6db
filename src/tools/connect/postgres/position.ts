/**
 * How far a connector has read, and the producer that stores this together with the records.
 * Runs on: main. Touches: the connector's transactional id.
 */
import type { Producer } from '#src/client/index.js'
import type { Task } from '../connector.js'

export interface Position {
  readonly version: 1
  /** The server's system identifier, and the database's name. */
  readonly source: string
  readonly slot: string
  /** Every transaction whose commit record begins before this is stored. */
  readonly lsn: string
  /** How many changes are stored of the transaction whose commit record begins at `lsn`. */
  readonly changes: number
  readonly tables: readonly FollowedTable[]
}

export interface FollowedTable {
  readonly id: number
  readonly sqlName: string
  readonly key: readonly string[]
  /** The table's snapshot holds the transactions before this. */
  readonly fromLsn: string
}

export const usualTimeoutMs = 60_000

/** Fences earlier owners, and only then reads the position, so that none of them can move it afterwards. */
export async function withPosition<Result>(
  { store, name, signal }: Task,
  transactionTimeoutMs: number,
  act: (producer: Producer, position: Position | undefined) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted()
  const producer = store.client.producer({
    transactionalId: store.idOf(name),
    transactionTimeoutMs,
    bufferBytes: 2 << 20,
    lingerMs: 20,
  })
  try {
    await producer.transaction(() => {})
    return await act(producer, await store.position<Position>(name))
  } finally {
    await producer.close()
  }
}

export async function storePosition(
  { store, name }: Task,
  producer: Producer,
  position: Position | null,
): Promise<void> {
  await producer.transaction((tx) => tx.write(store.positionRecord(name, position)))
}
