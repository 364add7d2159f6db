/**
 * Hands out producer ids, each once, from blocks that the metadata log reserves.
 * Runs on: main. Touches: nothing; asks for a block when the last is used up.
 */

export interface ProducerIdBlock {
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

export class ProducerIds {
  private readonly askForBlock: () => Promise<ProducerIdBlock>
  private next = 0
  private end = 0
  private asking: Promise<void> | undefined
  private spare: Promise<ProducerIdBlock> | undefined

  constructor(askForBlock: () => Promise<ProducerIdBlock>) {
    this.askForBlock = askForBlock
  }

  /** Skips the blocks below `floor`. */
  async take(floor = 0): Promise<number> {
    while (this.next >= this.end || this.next < floor) await this.refill()
    return this.next++
  }

  /** Starts reserving the next block in advance, so that new producers don't have to wait for an election. */
  keepSpare(): void {
    this.spare = this.askForBlock()
    this.spare.catch(() => undefined)
  }

  private async nextBlock(): Promise<ProducerIdBlock> {
    if (this.spare === undefined) return this.askForBlock()
    const block = await this.spare.catch(() => this.askForBlock())
    this.keepSpare()
    return block
  }

  /** Concurrent callers share one block. */
  private refill(): Promise<void> {
    this.asking ??= this.nextBlock()
      .then((block) => {
        this.next = block.start
        this.end = block.end
      })
      .finally(() => {
        this.asking = undefined
      })
    return this.asking
  }
}
