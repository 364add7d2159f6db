/**
 * Collects what the rounds of a measurement found, and prints each figure's median with its lowest and highest value.
 * Runs on: the measuring process. Touches: standard output.
 */
import { spreadOf } from '#src/tools/bench/statistics.js'

const rounded = (value: number) => Number(value.toPrecision(3))

export class Figures {
  private readonly values = new Map<string, number[]>()

  add(name: string, value: number): void {
    this.values.set(name, [...(this.values.get(name) ?? []), value])
  }

  print(): void {
    for (const [name, values] of this.values) {
      const { median, lowest, highest } = spreadOf(values)!
      console.log(`${name}: ${rounded(median)} (${rounded(lowest)} to ${rounded(highest)})`)
    }
  }
}
