/**
 * Translates between the offsets of a partition and those of its copy, which has no gaps. Without steps they are equal.
 * Runs on: main. Touches: nothing.
 *
 * A step states that from this offset of the copy on, the source's offsets are at least this far ahead. Steps can
 * therefore be added in any order and repeatedly, by a process that was killed or by two at once.
 */
export class OffsetMap {
  /** Both arrays are in ascending order. */
  private readonly targets = [0]
  private readonly shifts = [0]

  get stepCount(): number {
    return this.targets.length - 1
  }

  add(targetOffset: number, sourceOffset: number): void {
    const { targets, shifts } = this
    const shift = sourceOffset - targetOffset
    const before = this.stepAt(targetOffset)
    if (shift <= shifts[before]!) return
    const first = targets[before] === targetOffset ? before : before + 1
    let end = first
    while (end < shifts.length && shifts[end]! <= shift) end++
    targets.splice(first, end - first, targetOffset)
    shifts.splice(first, end - first, shift)
  }

  /**
   * Returns the source offset of the record at this offset of the copy. For the copy's end, that is where to resume.
   */
  sourceOf(targetOffset: number): number {
    return targetOffset + this.shifts[this.stepAt(targetOffset)]!
  }

  /** Returns the offset of the first record in the copy whose source offset is at least `sourceOffset`. */
  targetOf(sourceOffset: number): number {
    const { targets, shifts } = this
    const step = this.lastStep((index) => targets[index]! + shifts[index]! <= sourceOffset)
    return Math.max(0, Math.min(sourceOffset - shifts[step]!, targets[step + 1] ?? Number.POSITIVE_INFINITY))
  }

  private stepAt(targetOffset: number): number {
    const { targets } = this
    return targets.at(-1)! <= targetOffset
      ? targets.length - 1
      : this.lastStep((index) => targets[index]! <= targetOffset)
  }

  /** Returns the last step for which `isReached` is true, or else the first step. */
  private lastStep(isReached: (index: number) => boolean): number {
    let [low, high] = [0, this.targets.length - 1]
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (isReached(middle)) low = middle
      else high = middle - 1
    }
    return low
  }
}
