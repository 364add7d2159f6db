/**
 * Judges a history of transactions by what clients were told, what readers got, and the agreed logs. It shares no
 * code with the broker's own account of what is aborted.
 * Runs on: the test process.
 */
import { forEachBatch, type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'

export interface Attempt {
  readonly number: number
  readonly id: string
  /** The input that it copies: the committed ones of an id must be 0, 1, 2 and so on. */
  readonly input: number
  /** `asked`: to commit, with no answer that says how it ended. */
  outcome: 'open' | 'asked' | 'committed' | 'aborted'
  writeCount: number
  /** Attempts whose records it has read, and the one before it of its producer. */
  readonly after: Set<Attempt>
}

interface Stored {
  readonly offset: number
  readonly attempt: Attempt
  isCommitted?: boolean
}

interface Log {
  endOffset: number
  readonly records: Stored[]
  /** By producer id. */
  readonly open: Map<number, Stored[]>
}

interface Read {
  readonly partitionId: number
  readonly fromOffset: number
  readonly endOffset: number
  readonly offsets: readonly number[]
}

export class TransactionJudge {
  readonly attempts: Attempt[] = []
  private readonly logs: Log[] = []
  private readonly reads: Read[] = []

  begin(id: string, input: number, before: Attempt | undefined): Attempt {
    const after = new Set(before === undefined ? [] : [before])
    this.attempts.push({ number: this.attempts.length, id, input, outcome: 'open', writeCount: 0, after })
    return this.attempts.at(-1)!
  }

  endOf(partitionId: number): number {
    return this.logOf(partitionId).endOffset
  }

  private logOf(partitionId: number): Log {
    return (this.logs[partitionId] ??= { endOffset: 0, records: [], open: new Map() })
  }

  /** A value begins with the number of its attempt. */
  private attemptIn({ value }: RecordReader): Attempt {
    return this.attempts[Number.parseInt(Buffer.from(value!.subarray(0, 8)).toString(), 10)]!
  }

  agreed(partitionId: number, batch: RecordBatchView): void {
    const log = this.logOf(partitionId)
    const open = log.open.get(batch.producerId) ?? []
    const reader = new RecordReader().over(batch)
    log.endOffset = batch.lastOffset + 1
    log.open.set(batch.producerId, open)
    while (reader.next()) {
      if (batch.isControl) for (const stored of open.splice(0)) stored.isCommitted = reader.key![3] === 1
      else log.records.push(open[open.push({ offset: reader.offset, attempt: this.attemptIn(reader) }) - 1]!)
    }
  }

  /** A reader of committed records got these. Returns their attempts, and where it goes on. */
  read(partitionId: number, fromOffset: number, bytes: Uint8Array): { seen: Attempt[]; endOffset: number } {
    const [seen, offsets] = [[] as Attempt[], [] as number[]]
    let endOffset = fromOffset
    forEachBatch(bytes, 0, bytes.length, (batch) => {
      if (batch.validate() !== 'ok') throw new Error(`a reader got a damaged batch in partition ${partitionId}`)
      endOffset = batch.lastOffset + 1
      for (const reader = new RecordReader().over(batch); !batch.isControl && reader.next();) {
        const attempt = this.attemptIn(reader)
        const { outcome, number } = attempt
        if (outcome === 'open' || outcome === 'aborted')
          throw new Error(`aborted read: transaction ${number} is ${outcome}`)
        seen.push(attempt)
        if (reader.offset >= fromOffset) offsets.push(reader.offset)
      }
    })
    this.reads.push({ partitionId, fromOffset, endOffset, offsets })
    return { seen, endOffset }
  }

  /** When nothing is open any more. `offsets`: what each id's group has committed. */
  finish(offsets: ReadonlyMap<string, number>): Record<string, number> {
    const committed = this.checkOutcomes()
    for (const [id, offset] of offsets) {
      const inputs = committed.filter((one) => one.id === id).map(({ input }) => input)
      const isExact = inputs.length === offset && inputs.sort((a, b) => a - b).every((input, index) => input === index)
      if (!isExact) throw new Error(`not exactly once: ${id} has offset ${offset}, and has copied ${inputs.join()}`)
    }
    this.checkReads()
    this.checkCycles(committed)
    return { committed: committed.length, aborted: this.attempts.length - committed.length, reads: this.reads.length }
  }

  private checkOutcomes(): Attempt[] {
    const counts = new Map<Attempt, number>()
    for (const { attempt, isCommitted } of this.logs.flatMap(({ records }) => records)) {
      if (isCommitted === true) counts.set(attempt, (counts.get(attempt) ?? 0) + 1)
    }
    return this.attempts.filter((attempt) => {
      const { number, outcome, writeCount } = attempt
      const count = counts.get(attempt) ?? 0
      if (count > 0 && (outcome === 'open' || outcome === 'aborted'))
        throw new Error(`transaction ${number} is ${outcome}, but visible`)
      if (count === 0 && outcome === 'committed') throw new Error(`lost writes: transaction ${number} was committed`)
      if (count > 0 && count !== writeCount)
        throw new Error(`half visible: transaction ${number} has ${count} of ${writeCount} records`)
      return count > 0
    })
  }

  private checkReads(): void {
    for (const { partitionId, fromOffset, endOffset, offsets } of this.reads) {
      const expected = this.logOf(partitionId)
        .records.filter(({ offset, isCommitted }) => isCommitted === true && offset >= fromOffset && offset < endOffset)
        .map(({ offset }) => offset)
      if (expected.join() === offsets.join()) continue
      throw new Error(
        `a reader of partition ${partitionId} got offsets ${offsets.join()}; committed are ${expected.join()}`,
      )
    }
  }

  /** Transactions of different ids may interleave in a partition, as in Kafka. Those of one id may not. */
  private checkCycles(committed: readonly Attempt[]): void {
    for (const { records } of this.logs.filter(Boolean)) {
      const last = new Map<string, Attempt>()
      for (const { attempt } of records.filter(({ isCommitted }) => isCommitted)) {
        if ((last.get(attempt.id) ?? attempt) !== attempt) attempt.after.add(last.get(attempt.id)!)
        last.set(attempt.id, attempt)
      }
    }
    const states = new Map<Attempt, 'on the path' | 'done'>()
    const visit = (attempt: Attempt): void => {
      if (states.get(attempt) === 'on the path') throw new Error(`a cycle leads through transaction ${attempt.number}`)
      if (states.has(attempt)) return
      states.set(attempt, 'on the path')
      attempt.after.forEach(visit)
      states.set(attempt, 'done')
    }
    committed.forEach(visit)
  }
}
