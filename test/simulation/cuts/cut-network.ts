/**
 * What is true in a history of cuts: which processes run, which packets pass, and where names lead.
 * Runs on: the process that simulates.
 */

export const stepMs = 100
/** Stands for the clients' host where a broker's id is expected. */
export const clientHost = -1

export class CutNetwork {
  nowMs = 0
  readonly ids: readonly number[]
  readonly voters: readonly number[]
  readonly killed = new Set<number>()
  readonly frozen = new Set<number>()
  /** By broker: where it listens, and what its name resolves to. */
  readonly addresses: string[]
  names: (string | undefined)[]
  private readonly cuts = new Set<string>()

  constructor(ids: readonly number[], voterCount: number) {
    this.ids = ids
    this.voters = ids.slice(0, voterCount)
    this.addresses = ids.map((id) => `10.0.0.${id}`)
    this.names = [...this.addresses]
  }

  drop(from: number, to: number): void {
    this.cuts.add(`${from}>${to}`)
  }

  cut(one: number, other: number): void {
    this.drop(one, other)
    this.drop(other, one)
  }

  heal(): void {
    for (const faults of [this.cuts, this.frozen, this.killed]) faults.clear()
    this.names = [...this.addresses]
  }

  /** Then a path may exist that nobody can dial. */
  get hasWrongNames(): boolean {
    return this.names.some((address, id) => address !== this.addresses[id])
  }

  runs(id: number): boolean {
    return !this.killed.has(id) && !this.frozen.has(id)
  }

  /** Between the hosts, whatever their processes do. */
  isOpen(one: number, other: number): boolean {
    return !this.cuts.has(`${one}>${other}`) && !this.cuts.has(`${other}>${one}`)
  }

  /** Whether a frame gets from one process to the other. */
  passes(from: number, to: number, via?: number): boolean {
    if (via !== undefined) return this.passes(from, via) && this.passes(via, to)
    return this.runs(from) && this.runs(to) && !this.cuts.has(`${from}>${to}`)
  }

  works(one: number, other: number, via?: number): boolean {
    return this.passes(one, other, via) && this.passes(other, one, via)
  }

  /** The broker itself, and those that it can talk to directly or through one other. */
  reachOf(id: number): number[] {
    return this.ids.filter((other) => other === id || this.ids.some((via) => this.works(id, other, via)))
  }

  isMajority(group: readonly number[]): boolean {
    const votes = group.filter((id) => this.voters.includes(id)).length
    return group.length > this.ids.length / 2 || votes > this.voters.length / 2
  }
}
