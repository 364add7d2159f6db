/**
 * Filters with operators: expressions in CEL, the Common Expression Language. A package parses the text, but this file
 * evaluates it, because no package does that fast enough or with bounded cost (docs/internals/decisions/0027).
 * Runs on: filter worker. Touches: nothing.
 *
 * An expression compiles to a tree of functions. Field functions search the record's bytes, and return `nothing` for a
 * missing field, because an exception would take 20 µs. Loops over lists are charged for their steps.
 */
import type { Candidate } from './candidate.js'
import { type Filter, FilterError } from './filter.js'
import { functions, methods, timeOf } from './functions.js'
import { literalHint } from './literal-hint.js'
import { loops } from './loops.js'
import { nothing } from './nothing.js'
import { negated, numericOf } from './numbers.js'
import { isStructure, operatorOf } from './operators.js'
import { type Evaluate, evaluatorOf, fieldNames, isOneOf, pathOf } from './record-fields.js'
import { RegularExpressions } from './regular-expressions.js'
import { literalOf, type Node, partsOf, readExpression, textOf, wrong } from './syntax.js'

/** Throws FilterError. */
export function expressionFilter(text: string): Filter {
  const root = readExpression(text)
  const evaluate = new Compiler().compile(root)
  return { ...literalHint(root), matches: (record) => evaluate(record) === true }
}

/** The cost of allocating and freeing a list. */
const listSteps = 20
/**
 * Up to this many texts are each compared with the field's bytes. For longer lists it is faster to decode the field
 * into a string.
 */
const maxTexts = 20

class Compiler {
  /** The current values of the loop variables. */
  private readonly locals = new Map<string, { value: unknown }>()
  /** Keyed by path, so that a field that is named twice is looked up once. */
  private readonly fields = new Map<string, Evaluate>()
  private readonly regularExpressions = new RegularExpressions()
  private readonly isLocal = (name: string): boolean => this.locals.has(name)

  compile(node: Node): Evaluate {
    const literal = literalOf(node)
    if (literal !== undefined) return () => literal.value
    const field = this.field(node)
    if (field !== undefined) return field
    switch (node.op) {
      case 'id':
        return this.name(node)
      case '.':
      case '[]':
        return this.member(node)
      case '&&':
        return this.logic(node, false)
      case '||':
        return this.logic(node, true)
      case '!_':
        return this.not(this.compile(node.args as Node))
      case '?:':
        return this.choice(node)
      case 'list':
        return this.list(node)
      case 'call':
        return this.call(node)
      case 'rcall':
        return this.method(node)
      default:
        return this.operator(node)
    }
  }

  private field(node: Node): Evaluate | undefined {
    const path = pathOf(node, this.isLocal)
    if (path === undefined) return undefined
    const key = JSON.stringify([path.root, path.steps])
    const field = this.fields.get(key) ?? evaluatorOf(path)
    if (field !== undefined) this.fields.set(key, field)
    return field
  }

  private name(node: Node): Evaluate {
    const name = node.args as string
    const local = this.locals.get(name)
    if (local !== undefined) return () => local.value
    const guesses = `a field of the value is value.${name}, a text needs quotes`
    throw wrong(node, `there is no "${name}"; ${guesses}. Other fields: ${fieldNames.join(', ')}`)
  }

  private member(node: Node): Evaluate {
    const [parent, step] = partsOf(node)
    const subject = this.compile(parent!)
    const key = node.op === '.' ? () => step : this.compile(step!)
    return (record) => {
      const owner = subject(record)
      const name = key(record) as unknown
      if (Array.isArray(owner)) return typeof name === 'number' && name in owner ? owner[name] : nothing
      return isStructure(owner) && typeof name === 'string' && Object.hasOwn(owner, name) ? owner[name] : nothing
    }
  }

  /** `decisive` is the value of one side that decides the result, even if the other side has no value. */
  private logic(node: Node, decisive: boolean): Evaluate {
    const [left, right] = partsOf(node).map((part) => this.compile(part)) as [Evaluate, Evaluate]
    return (record) => {
      const one = left(record)
      if (one === decisive) return decisive
      const other = right(record)
      if (other === decisive) return decisive
      return one === !decisive && other === !decisive ? !decisive : nothing
    }
  }

  private not(evaluate: Evaluate): Evaluate {
    return (record) => {
      const value = evaluate(record)
      return typeof value === 'boolean' ? !value : nothing
    }
  }

  private choice(node: Node): Evaluate {
    const [condition, yes, no] = partsOf(node).map((part) => this.compile(part)) as [Evaluate, Evaluate, Evaluate]
    return (record) => {
      const value = condition(record)
      return value === true ? yes(record) : value === false ? no(record) : nothing
    }
  }

  private list(node: Node): Evaluate {
    const literals = partsOf(node).map(literalOf)
    const values = literals.map((literal) => literal?.value)
    if (!literals.includes(undefined)) return () => values
    const elements = partsOf(node).map((part) => this.compile(part))
    return (record) => {
      record.spend(listSteps)
      return elements.map((element) => element(record))
    }
  }

  private operator(node: Node): Evaluate {
    if (node.op === '-_') {
      const evaluate = this.compile(node.args as Node)
      return (record) => {
        const value = numericOf(record, evaluate(record))
        return value === undefined ? nothing : negated(value)
      }
    }
    const operate = operatorOf(node.op)
    if (operate === undefined) throw wrong(node, `"${node.op}" can't be used here`)
    const [one, other] = partsOf(node) as [Node, Node]
    const test = this.textTest(node, one, other) ?? (node.op === 'in' ? undefined : this.textTest(node, other, one))
    if (test !== undefined) return test
    const left = this.operand(one, other)
    const right = this.operand(other, one)
    return (record) => {
      const value = left(record)
      if (value === nothing) return nothing
      const second = right(record)
      return second === nothing ? nothing : operate(record, value, second)
    }
  }

  /** A fast path for `field == "text"`, `field != "text"` and `field in ["text", ...]`. */
  private textTest({ op }: Node, field: Node, literal: Node): Evaluate | undefined {
    const texts = op === 'in' ? textsOf(literal) : op === '==' || op === '!=' ? [textOf(literal)] : undefined
    const path = pathOf(field, this.isLocal)
    if (path === undefined || texts === undefined || texts.length > maxTexts || texts.includes(undefined))
      return undefined
    const test = isOneOf(path, texts as string[])
    return test === undefined || op !== '!=' ? test : this.not(test)
  }

  /** A string literal whose other operand is the record's time is parsed as a time. */
  private operand(node: Node, beside: Node): Evaluate {
    const text = textOf(node)
    const root = pathOf(beside, this.isLocal)?.root
    if (text === undefined || (root !== 'time' && root !== 'timestamp')) return this.compile(node)
    const timeMs = timeOf(text)
    if (timeMs === undefined) throw wrong(node, `"${text}" is no time; use one such as 2026-12-17T10:00:00Z`)
    return () => timeMs
  }

  private call(node: Node): Evaluate {
    const [name, args] = node.args as [string, readonly Node[]]
    const subject = args[0] === undefined ? undefined : this.compile(args[0])
    if (name === 'has' && subject !== undefined) return (record) => subject(record) !== nothing
    const row = Object.hasOwn(functions, name) ? functions[name] : undefined
    if (row === undefined) throw wrong(node, `there is no function ${name}(); use ${Object.keys(functions).join(', ')}`)
    if (subject === undefined || args.length !== 1) throw wrong(node, `${name}() takes one argument`)
    return (record) => {
      const value = subject(record)
      return value === nothing ? nothing : row.call(record, value, undefined)
    }
  }

  private method(node: Node): Evaluate {
    const [name, subject, args] = node.args as [string, Node, readonly Node[]]
    if (Object.hasOwn(loops, name)) return this.loop(node, name, subject, args)
    // `value.contains("x")` applies to the value's text, whether or not it is JSON.
    const isValue = subject.op === 'id' && subject.args === 'value' && !this.isLocal('value')
    const text = this.compile(isValue && name !== 'size' ? { ...subject, args: 'text' } : subject)
    if (name === 'matches') return this.matches(node, text, args)
    const row = Object.hasOwn(methods, name) ? methods[name] : undefined
    const known = ['matches', ...Object.keys(methods), ...Object.keys(loops)]
    if (row === undefined) throw wrong(node, `there is no method ${name}(); use ${known.join(', ')}`)
    if (args.length !== row.count) {
      throw wrong(node, `${name}() takes ${row.count === 0 ? 'no argument' : 'one argument'}`)
    }
    const argument = args[0] === undefined ? () => undefined : this.compile(args[0])
    return (record) => {
      const value = text(record)
      return value === nothing ? nothing : row.call(record, value, argument(record))
    }
  }

  private matches(node: Node, text: Evaluate, args: readonly Node[]): Evaluate {
    const pattern = args.length === 1 ? textOf(args[0]!) : undefined
    if (pattern === undefined) throw wrong(node, 'matches() takes one regular expression in quotes')
    try {
      const matcher = this.regularExpressions.matcher(pattern)
      return (record) => matcher(record, text(record))
    } catch (error) {
      throw error instanceof FilterError ? wrong(args[0]!, error.message) : error
    }
  }

  private loop(node: Node, name: string, subject: Node, args: readonly Node[]): Evaluate {
    const [local, body] = args
    if (args.length !== 2 || local?.op !== 'id') {
      throw wrong(node, `${name}() takes a name and an expression, such as ${name}(item, item.price > 5)`)
    }
    const items = this.compile(subject)
    const variable = { value: undefined as unknown }
    const localName = local.args as string
    const hidden = this.locals.get(localName)
    this.locals.set(localName, variable)
    const evaluate = this.compile(body!)
    if (hidden === undefined) this.locals.delete(localName)
    else this.locals.set(localName, hidden)
    const steps = sizeOf(body!)
    return (record) => {
      const found = items(record)
      if (!isStructure(found)) return nothing
      const answer = loops[name]!(Array.isArray(found) ? found : namesOf(record, found), (item) => {
        record.spend(steps)
        variable.value = item
        return evaluate(record)
      })
      variable.value = undefined
      return answer
    }
  }
}

/** Returns a list's string literals, with undefined in place of its other elements. */
function textsOf(node: Node): readonly (string | undefined)[] | undefined {
  return node.op === 'list' ? partsOf(node).map(textOf) : undefined
}

function namesOf(record: Candidate, found: object): readonly string[] {
  const names = Object.keys(found)
  record.spend(names.length)
  return names
}

/** Counts the nodes of an expression. */
function sizeOf(part: unknown): number {
  if (Array.isArray(part)) return part.reduce((sum: number, one) => sum + sizeOf(one), 0)
  return isStructure(part) && 'op' in part ? 1 + sizeOf(part['args']) : 0
}
