/**
 * A JSON number that a double would round.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */

/** A decimal that a `number` can't hold. It is written with all its digits, and arithmetic rounds it. */
export class ExactNumber extends Number {
  /** The number as it is written in JSON. */
  readonly digits: string

  /** Takes the text of a JSON number, such as `'12345678901234567.89'`. */
  constructor(digits: string) {
    super(digits)
    if (typeof digits !== 'string' || !/^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(digits))
      throw new TypeError(`ExactNumber got ${String(digits).slice(0, 100)}; use text such as '12.50'`)
    this.digits = digits
  }

  /** @internal Each bundle has its own copy of this class. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Number && 'digits' in value
  }

  /** Returns all digits. */
  override toString(): string {
    return this.digits
  }
}
