/**
 * Refuses regular expressions that would take long to compile. The package can't be interrupted, so this estimates its
 * work from the text, and never too low.
 * Runs on: filter worker, Kafka worker. Touches: nothing.
 */

/** The limit before the package has simplified the expression. The exact limit is checked afterwards. */
const maxInstructions = 50_000
/** Each of them is a table of up to 700 ranges. */
const maxUnicodeClasses = 20
/**
 * The package looks up the other case of every character in a range. This limit is enough for all common Chinese
 * characters.
 */
const maxFoldedCharacters = 50_000

/** Adds up the expressions of one filter. */
export class PatternCost {
  private unicodeClasses = 0
  private foldedCharacters = 0

  /** Returns what to change if the expressions are too large. */
  add(pattern: string): string | undefined {
    if (instructionsOf(pattern) > maxInstructions) return 'repeat fewer times'
    this.unicodeClasses += pattern.match(/\\p/gi)?.length ?? 0
    if (this.unicodeClasses > maxUnicodeClasses) return `use \\p at most ${maxUnicodeClasses} times`
    if (/\(\?\w*i/.test(pattern)) this.foldedCharacters += charactersInRanges(pattern)
    return this.foldedCharacters > maxFoldedCharacters ? 'use smaller ranges, or match the case' : undefined
  }
}

/** Assumes that each repeated group holds the whole expression. RE2 allows nested repeats up to 1,000 in total. */
function instructionsOf(pattern: string): number {
  let size = pattern.length
  let factor = 1
  for (const [, before, digits] of pattern.matchAll(/(\)|\\E|(?<!\\)\\x)?\{(?:\d+,)?(\d+),?\}/g)) {
    const count = Math.min(Math.max(Number(digits), 1), 1000)
    if (before === undefined) size += count
    else if (before !== '\\x') factor *= count
  }
  return size * Math.min(factor, 1000)
}

function charactersInRanges(pattern: string): number {
  const characters = Array.from(pattern.matchAll(/\\x\{([\da-f]+)\}|\\?(.)/gisu), ([, hex, plain]) =>
    hex === undefined ? plain!.codePointAt(0)! : Math.min(Number.parseInt(hex, 16), 0x10ffff),
  )
  const hyphen = 0x2d
  let count = 0
  for (let index = 1; index < characters.length - 1; index++) {
    if (characters[index] === hyphen) count += Math.max(0, characters[index + 1]! - characters[index - 1]!)
  }
  return count
}
