/**
 * The names of topics, groups or transactional ids that a principal may use. Front ends send a grant with each request
 * to a coordinator, and only this file knows that it is a list of prefixes.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { isReservedTopicName } from '#core/cluster/metadata/internal-topics.js'
import { list, type Shape, text } from './shapes.js'

/** The prefix that matches every name. No topic can have it as its name. */
export const wildcard = '*'

export class Grant {
  static readonly all = new Grant([wildcard])
  static readonly none = new Grant([])
  private readonly prefixes: readonly string[]

  private constructor(prefixes: readonly string[]) {
    this.prefixes = prefixes
  }

  /** Takes the prefixes of a token, or what `toStrings` returned. */
  static fromStrings(strings: readonly string[]): Grant {
    return new Grant(strings)
  }

  /** These strings are stored and sent between brokers, so their meaning can't change. See ../README.md. */
  toStrings(): readonly string[] {
    return this.prefixes
  }

  /** Front ends check the rights to the broker's own topics with `allowsStrictly` before a coordinator asks this. */
  allows(name: string): boolean {
    return this.prefixes.some((prefix) => prefix === wildcard || name.startsWith(prefix))
  }

  /** Like `allows`, except that the broker's own topics need a prefix that names them. The wildcard isn't enough. */
  allowsStrictly(topic: string): boolean {
    if (!isReservedTopicName(topic)) return this.allows(topic)
    return this.prefixes.some((prefix) => topic.startsWith(prefix))
  }

  get allowsAll(): boolean {
    return this.prefixes.includes(wildcard)
  }

  /** Returns sorted prefixes that don't overlap, and together match the allowed names that begin with `wanted`. */
  prefixesWithin(wanted: string): string[] {
    if (this.allows(wanted)) return [wanted]
    const found: string[] = []
    for (const prefix of [...this.prefixes].sort()) {
      const isCovered = found.length > 0 && prefix.startsWith(found.at(-1)!)
      if (prefix.startsWith(wanted) && !isCovered) found.push(prefix)
    }
    return found
  }

  /** Every heartbeat calls this, so it allocates nothing. */
  equals(other: Grant): boolean {
    const { prefixes } = this
    if (prefixes.length !== other.prefixes.length) return false
    for (let index = 0; index < prefixes.length; index++) if (prefixes[index] !== other.prefixes[index]) return false
    return true
  }

  /** Groups compare the facts of members as JSON. */
  toJSON(): readonly string[] {
    return this.prefixes
  }
}

const strings = list(text)

/** A grant as a field of a message to a coordinator. */
export const grant: Shape<Grant> = {
  read: (from) => Grant.fromStrings(strings.read(from)),
  write: (to, value) => strings.write(to, value.toStrings()),
}
