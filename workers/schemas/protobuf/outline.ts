/**
 * Reads what protobufjs's parser leaves out of its result, from a text that it has accepted.
 * Runs on: the schemas worker. Touches: nothing.
 */
import { SchemaProblem } from '#core/wire/schemas/schema-problem.js'

export interface Outline {
  /** `proto2`, `proto3`, or an edition's year. */
  syntax: string
  readonly imports: { readonly name: string; readonly modifier: string }[]
  /** The place of each declaration, by its name within the package. Records name a nested message by its index. */
  readonly order: Map<string, number>
  /** The defaults of fields as they were written, because a number loses digits. */
  readonly defaults: Map<string, string>
}

const tokenPattern = /\/\/.*|\/\*[^]*?\*\/|"[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*'|[\w.+-]+|\S/g

function tokensOf(text: string): string[] {
  return (text.match(tokenPattern) ?? []).filter((token) => !/^\/[/*]/.test(token))
}

/** The parser would take such a label for a part of the type's name. */
export function refuseLabelsInOneofs(text: string): void {
  const tokens = tokensOf(text)
  const oneofs: (string | undefined)[] = []
  for (const [at, token] of tokens.entries()) {
    if (token === '{') oneofs.push(tokens[at - 2] === 'oneof' ? tokens[at - 1] : undefined)
    else if (token === '}') oneofs.pop()
    const isLabel = /^(optional|required|repeated)$/.test(token) && /^[{};]$/.test(tokens[at - 1] ?? '')
    if (isLabel && oneofs.at(-1) !== undefined && tokens[at + 2] !== '=')
      throw new SchemaProblem(`the field ${tokens[at + 2]} is in the oneof ${oneofs.at(-1)}; remove its "${token}"`)
  }
}

export function outlineOf(text: string): Outline {
  const tokens = tokensOf(text)
  const outline: Outline = { syntax: 'proto2', imports: [], order: new Map(), defaults: new Map() }
  const scopes = ['']
  const quotedAt = (at: number): string =>
    /^["']/.test(tokens[at] ?? '') ? tokens[at]!.slice(1, -1) + quotedAt(at + 1) : ''
  let [opening, field, brackets] = ['', '', 0]
  for (const [at, token] of tokens.entries()) {
    const [next, after] = [tokens[at + 1] ?? '', tokens[at + 2] ?? '']
    const scope = scopes.at(-1)!
    if (token === '[' || token === ']') brackets += token === '[' ? 1 : -1
    else if (brackets > 0) {
      if (token === 'default' && next === '=')
        outline.defaults.set(field, /^["']/.test(after) ? quotedAt(at + 2) : after)
    } else if (token === '{') {
      scopes.push(opening || scope)
      opening = ''
    } else if (token === '}') scopes.pop()
    else if ((token === 'message' && after === '{') || (token === 'group' && after === '='))
      outline.order.set((opening = `${scope}.${next}`), at)
    else if (scopes.length > 1) {
      if (next === '=') outline.order.set((field = `${scope}.${token}`), at)
    } else if ((token === 'syntax' || token === 'edition') && next === '=') outline.syntax = quotedAt(at + 2)
    else if (token === 'import' && next !== 'option')
      outline.imports.push({ name: quotedAt(at + 1) || quotedAt(at + 2), modifier: next })
  }
  return outline
}

const escapes: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }

/** `literal` is what stands between the quotes. */
export function bytesOfLiteral(literal: string): Buffer {
  const bytesOf = (text: string): string => Buffer.from(text).toString('latin1')
  const unescape = (_all: string, code: string): string => {
    if (/^u./i.test(code)) return bytesOf(String.fromCodePoint(Number.parseInt(code.slice(1), 16)))
    if (/^x./i.test(code)) return String.fromCharCode(Number.parseInt(code.slice(1), 16))
    return /^[0-7]/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : (escapes[code] ?? code)
  }
  return Buffer.from(
    bytesOf(literal).replace(/\\([0-7]{1,3}|[xX][\da-fA-F]{1,2}|u\w{4}|U\w{8}|.)/g, unescape),
    'latin1',
  )
}

/** Escapes as `protoc` does in the default of a `bytes` field. */
export function literalOfBytes(bytes: Buffer): string {
  return bytes.toString('latin1').replace(/[^ -~]|["'\\]/g, (one) => {
    const letter = /["'\\]/.test(one) ? one : ['n', 'r', 't'].find((name) => escapes[name] === one)
    return `\\${letter ?? one.charCodeAt(0).toString(8).padStart(3, '0')}`
  })
}
