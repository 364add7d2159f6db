/**
 * A regular expression for topic names whose running time grows only with the name's length, whatever the pattern.
 * Patterns come from clients, and JavaScript's RegExp can take years on a hostile one.
 * Runs on: shard workers. Touches: itself.
 *
 * Syntax: that of RE2 as far as it concerns topic names, which are ASCII: . [a-z] [^a-z] \d \w \s | ( ) (?: ) * + ? {n}
 * {n,} {n,m} ^ $, and at the start (?i) or (?s), which changes nothing.
 *
 * The pattern compiles to states, several of which are active at a time. Each character of a name visits each state at
 * most once. A long name and a large pattern still take milliseconds, so a match can pause.
 */
import { Pace } from './pace.js'

/** Why a pattern is refused, for people. */
export class PatternProblem extends Error {
  override readonly name = 'PatternProblem'
}

type Characters = Uint8Array

type Node =
  | { readonly type: 'characters'; readonly set: Characters }
  | { readonly type: 'start' | 'end' }
  | { readonly type: 'all' | 'any'; readonly parts: readonly Node[] }
  | { readonly type: 'repeat'; readonly part: Node; readonly least: number; readonly most: number }

const characterCount = 128
const unlimited = Number.POSITIVE_INFINITY
export const maxPatternLength = 1000
const maxRepeat = 1000
/** As many as a pattern without counted repetitions can have. */
export const maxPatternStates = 1000
/** Parts without a state of their own take time as well. */
const maxNodes = 2 * maxPatternStates
/** A step takes about 8 ns, and an item of a `Pace` about 200 ns. */
const stepsPerItem = 25

// ---- parsing

function charactersOf(contains: (code: number) => boolean): Characters {
  const set = new Uint8Array(characterCount)
  for (let code = 0; code < characterCount; code++) if (contains(code)) set[code] = 1
  return set
}

const inverted = (set: Characters): Characters => set.map((isIn) => 1 - isIn)
const codeOf = (character: string): number => character.charCodeAt(0)
const isBetween = (code: number, first: string, last: string): boolean => code >= codeOf(first) && code <= codeOf(last)
const isDigit = (code: number): boolean => isBetween(code, '0', '9')
const isLetter = (code: number): boolean => isBetween(code, 'a', 'z') || isBetween(code, 'A', 'Z')

const digits = charactersOf(isDigit)
const words = charactersOf((code) => isDigit(code) || isLetter(code) || code === codeOf('_'))
const spaces = charactersOf((code) => code === 32 || (code >= 9 && code <= 13 && code !== 11))
const anyCharacter = charactersOf((code) => code !== 10)
const namedSets: Readonly<Record<string, Characters>> = {
  d: digits,
  D: inverted(digits),
  w: words,
  W: inverted(words),
  s: spaces,
  S: inverted(spaces),
}

class Parser {
  private readonly text: string
  private readonly ignoresCase: boolean
  private at = 0

  constructor(text: string) {
    const flags = /^\(\?([is]+)\)/.exec(text)
    this.ignoresCase = flags?.[1]!.includes('i') === true
    this.text = text.slice(flags?.[0].length ?? 0)
  }

  parse(): Node {
    const node = this.alternatives()
    if (this.at < this.text.length) throw new PatternProblem('it has a ) without its (')
    return node
  }

  private peek(): string {
    return this.text[this.at] ?? ''
  }

  private accept(expected: string): boolean {
    if (!this.text.startsWith(expected, this.at)) return false
    this.at += expected.length
    return true
  }

  private alternatives(): Node {
    const parts = [this.sequence()]
    while (this.accept('|')) parts.push(this.sequence())
    return parts.length === 1 ? parts[0]! : { type: 'any', parts }
  }

  private sequence(): Node {
    const parts: Node[] = []
    while (this.at < this.text.length && this.peek() !== '|' && this.peek() !== ')') parts.push(this.repeated())
    return { type: 'all', parts }
  }

  private repeated(): Node {
    let part = this.single()
    for (let isFirst = true; ; isFirst = false) {
      const range = this.repetition()
      if (range === undefined) return part
      if (!isFirst) throw new PatternProblem('it has two repetitions in a row')
      // A lazy repetition matches the same names as a greedy one.
      this.accept('?')
      part = { type: 'repeat', part, least: range[0], most: range[1] }
    }
  }

  private repetition(): readonly [number, number] | undefined {
    if (this.accept('*')) return [0, unlimited]
    if (this.accept('+')) return [1, unlimited]
    if (this.accept('?')) return [0, 1]
    const counts = /^\{(\d{1,9})(,?)(\d{0,9})\}/.exec(this.text.slice(this.at, this.at + 22))
    if (counts === null) return undefined
    this.at += counts[0].length
    const [, first, comma, second] = counts as unknown as [string, string, string, string]
    const least = Number(first)
    const most = comma === '' ? least : second === '' ? unlimited : Number(second)
    if (least > maxRepeat || (most !== unlimited && most > maxRepeat) || most < least) {
      throw new PatternProblem(`${counts[0]} is not a repetition between 0 and ${maxRepeat}`)
    }
    return [least, most]
  }

  private single(): Node {
    const character = this.text[this.at++]!
    if (character === '(') return this.group()
    if (character === '[') return { type: 'characters', set: this.characterClass() }
    if (character === '.') return { type: 'characters', set: anyCharacter }
    if (character === '^') return { type: 'start' }
    if (character === '$') return { type: 'end' }
    if ('*+?'.includes(character)) throw new PatternProblem(`it repeats nothing with ${character}`)
    return { type: 'characters', set: character === '\\' ? this.escape() : this.only(character) }
  }

  private group(): Node {
    if (!this.accept('?:') && this.peek() === '?') {
      throw new PatternProblem(
        `it has (${this.text.slice(this.at, this.at + 2)}, and only (?: and a leading (?i) or (?s) work`,
      )
    }
    const node = this.alternatives()
    if (!this.accept(')')) throw new PatternProblem('it has a ( without its )')
    return node
  }

  private escape(): Characters {
    const character = this.text[this.at++]
    if (character === undefined) throw new PatternProblem('it ends with a \\')
    const named = namedSets[character]
    if (named !== undefined) return named
    if (words[codeOf(character)] === 1) throw new PatternProblem(`\\${character} has no meaning here`)
    return this.only(character)
  }

  private only(character: string): Characters {
    const set = new Uint8Array(characterCount)
    this.addCode(set, codeOf(character))
    return set
  }

  private addCode(set: Characters, code: number): void {
    if (code >= characterCount) return
    set[code] = 1
    if (this.ignoresCase && isLetter(code)) set[code ^ 32] = 1
  }

  private characterClass(): Characters {
    const isInverted = this.accept('^')
    const set = new Uint8Array(characterCount)
    for (let isFirst = true; isFirst || this.peek() !== ']'; isFirst = false) {
      if (this.at >= this.text.length) throw new PatternProblem('it has a [ without its ]')
      if (this.text.startsWith('[:', this.at)) throw new PatternProblem('it has a named class such as [:alpha:]')
      this.addTo(set)
    }
    this.at++
    return isInverted ? inverted(set) : set
  }

  /** A character, a range of them, or a named set. */
  private addTo(set: Characters): void {
    const first = this.text[this.at++]!
    const one = first === '\\' ? this.escape() : this.only(first)
    const isRange = this.peek() === '-' && this.at + 1 < this.text.length && this.text[this.at + 1] !== ']'
    if (!isRange) return addAll(set, one)
    const start = first === '\\' ? this.text[this.at - 1]! : first
    this.at++
    let end = this.text[this.at++]!
    if (end === '\\') end = this.text[this.at++] ?? ''
    const isNamed = (first === '\\' && start in namedSets) || (this.text[this.at - 2] === '\\' && end in namedSets)
    if (end === '' || isNamed || codeOf(end) < codeOf(start)) {
      throw new PatternProblem(`${start}-${end} is not a range of characters`)
    }
    for (let code = codeOf(start); code <= Math.min(codeOf(end), characterCount); code++) this.addCode(set, code)
  }
}

function addAll(set: Characters, more: Characters): void {
  for (let code = 0; code < characterCount; code++) if (more[code] === 1) set[code] = 1
}

// ---- states

const accepting = 0

type State =
  | { readonly type: 'accept' }
  | { readonly type: 'characters'; readonly set: Characters; readonly next: number }
  | { readonly type: 'start' | 'end'; readonly next: number }
  | { readonly type: 'fork'; readonly next: number[] }

class Compiler {
  readonly states: State[] = [{ type: 'accept' }]
  /** Counts nodes, because repeating an empty part creates no states but still takes time. */
  private nodes = 0

  /** The state from which `node` leads to `next`. */
  stateOf(node: Node, next: number): number {
    if (++this.nodes > maxNodes) throw tooLarge()
    switch (node.type) {
      case 'characters':
        return this.add({ type: 'characters', set: node.set, next })
      case 'all':
        return node.parts.reduceRight((after, part) => this.stateOf(part, after), next)
      case 'any':
        return this.add({ type: 'fork', next: node.parts.map((part) => this.stateOf(part, next)) })
      case 'repeat':
        return this.repeat(node.part, node.least, node.most, next)
      case 'start':
      case 'end':
        return this.add({ type: node.type, next })
    }
  }

  private repeat(part: Node, least: number, most: number, next: number): number {
    let state = next
    if (most === unlimited) {
      const fork: number[] = [next]
      state = this.add({ type: 'fork', next: fork })
      fork.push(this.stateOf(part, state))
    } else {
      for (let count = least; count < most; count++) {
        state = this.add({ type: 'fork', next: [next, this.stateOf(part, state)] })
      }
    }
    for (let count = 0; count < least; count++) state = this.stateOf(part, state)
    return state
  }

  private add(state: State): number {
    if (this.states.length > maxPatternStates) throw tooLarge()
    return this.states.push(state) - 1
  }
}

function tooLarge(): PatternProblem {
  return new PatternProblem(`it has more than ${maxPatternStates} steps once its repetitions are written out`)
}

// ---- matching

const takesCharacter = 1
const isPassed = 2
const isPassedAtStart = 3
const isPassedAtEnd = 4
const kinds = { accept: 0, characters: takesCharacter, fork: isPassed, start: isPassedAtStart, end: isPassedAtEnd }

export class TopicPattern {
  // The states, in arrays of numbers: a step takes 5 ns instead of 50.
  private readonly kinds: Uint8Array
  private readonly sets: readonly Characters[]
  /** The index in `next` at which each state's successors begin. */
  private readonly nextAt: Uint16Array
  private readonly next: Uint16Array
  private readonly start: number

  /** Throws PatternProblem. */
  constructor(pattern: string) {
    if (pattern.length > maxPatternLength) {
      throw new PatternProblem(`it has ${pattern.length} characters; at most ${maxPatternLength}`)
    }
    const compiler = new Compiler()
    this.start = compiler.stateOf(new Parser(pattern).parse(), accepting)
    const { states } = compiler
    const next: number[] = []
    this.kinds = Uint8Array.from(states, ({ type }) => kinds[type])
    this.sets = states.map((state) => (state.type === 'characters' ? state.set : anyCharacter))
    this.nextAt = new Uint16Array(states.length + 1)
    for (const [index, state] of states.entries()) {
      if (state.type === 'fork') next.push(...new Set(state.next))
      else if (state.type !== 'accept') next.push(state.next)
      this.nextAt[index + 1] = next.length
    }
    this.next = Uint16Array.from(next)
  }

  get stateCount(): number {
    return this.kinds.length
  }

  /** Whether the whole name matches. */
  matches(name: string): boolean {
    const matching = this.matching(name, new Pace())
    for (;;) {
      const { done, value } = matching.next()
      if (done === true) return value
    }
  }

  /** Like `matches`, but with pauses. */
  *matching(name: string, pace: Pace): Generator<undefined, boolean> {
    let active = new ActiveStates(this.kinds.length)
    let following = new ActiveStates(this.kinds.length)
    active.add(this.start)
    for (let index = 0; index < name.length; index++) {
      const steps = this.step(active, following, index === 0, name.charCodeAt(index))
      if (following.count === 0) return false
      const free = active
      active = following
      following = free
      following.clear()
      if (pace.isDue(steps / stepsPerItem)) yield
    }
    return this.accepts(active, name === '')
  }

  /** Adds to `following` what the character leads to. Returns how many states it looked at. */
  private step(active: ActiveStates, following: ActiveStates, isStart: boolean, code: number): number {
    const { nextAt, next, sets } = this
    if (code >= characterCount) return 0
    let steps = 0
    // States that are reachable without a character are added along the way.
    for (let at = 0; at < active.count; at++) {
      const state = active.list[at]!
      const kind = this.kinds[state]!
      const end = nextAt[state + 1]!
      steps += 1 + end - nextAt[state]!
      if (kind === takesCharacter) {
        if (sets[state]![code] === 1) following.add(next[end - 1]!)
      } else if (kind === isPassed || (kind === isPassedAtStart && isStart)) {
        for (let index = nextAt[state]!; index < end; index++) active.add(next[index]!)
      }
    }
    return steps
  }

  /** Whether the name may end here. */
  private accepts(active: ActiveStates, isStart: boolean): boolean {
    for (let at = 0; at < active.count; at++) {
      const state = active.list[at]!
      const kind = this.kinds[state]!
      if (state === accepting) return true
      if (kind === takesCharacter || (kind === isPassedAtStart && !isStart)) continue
      for (let index = this.nextAt[state]!; index < this.nextAt[state + 1]!; index++) active.add(this.next[index]!)
    }
    return false
  }
}

/** States in the order in which they were added, each once. */
class ActiveStates {
  count = 0
  readonly list: Uint16Array
  private readonly isIn: Uint8Array

  constructor(stateCount: number) {
    this.list = new Uint16Array(stateCount)
    this.isIn = new Uint8Array(stateCount)
  }

  add(state: number): void {
    if (this.isIn[state] === 1) return
    this.isIn[state] = 1
    this.list[this.count++] = state
  }

  clear(): void {
    for (let index = 0; index < this.count; index++) this.isIn[this.list[index]!] = 0
    this.count = 0
  }
}
