/**
 * Every `expect` of the tests ends in an assertion. Otherwise it passes whatever the value is, because chai's check of
 * property names is off (tools/mocha-setup.mjs).
 * Runs on: the test process. Touches: the working tree, reading only.
 */
import { createRequire } from 'node:module'
import { expect } from 'chai'
import type * as TypeScript from 'typescript'
import { listFiles, readText } from './source-tree.js'

// An import would first search the whole compiler for its exports.
const ts = createRequire(import.meta.url)('typescript') as typeof TypeScript
type Node = TypeScript.Node

/** Chai's assertions that need no call. */
const properties = new Set(['ok', 'true', 'false', 'null', 'undefined', 'NaN', 'exist', 'empty', 'finite', 'frozen'])

function innerOf(node: Node): Node | undefined {
  return ts.isCallExpression(node) || ts.isPropertyAccessExpression(node) ? node.expression : undefined
}

function isExpectCall(node: Node): boolean {
  return ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'expect'
}

/** `chain` is a whole chain, such as `expect(a).to.equal(b)`. */
function assertsNothing(chain: Node): boolean {
  if (isExpectCall(chain)) return true
  if (!ts.isPropertyAccessExpression(chain) || properties.has(chain.name.text)) return false
  let link: Node | undefined = chain
  while (link !== undefined && !isExpectCall(link)) link = innerOf(link)
  return link !== undefined
}

/** Returns `path:line` for each chain that asserts nothing. */
function idleChainsIn(path: string, text: string): string[] {
  const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest)
  const found: string[] = []
  const visit = (node: Node, parent: Node): void => {
    if (innerOf(parent) !== node && assertsNothing(node)) {
      found.push(`${path}:${file.getLineAndCharacterOfPosition(node.getStart(file)).line + 1}`)
    }
    ts.forEachChild(node, (child) => visit(child, node))
  }
  visit(file, file)
  return found
}

describe('the chains of expect', () => {
  it('all end in a call, or in a property that asserts', () => {
    const paths = listFiles(['.ts', '.tsx'], 'test').filter((path) => readText(path).includes('expect('))
    expect(paths).to.have.length.above(100)
    expect(paths.flatMap((path) => idleChainsIn(path, readText(path)))).to.deep.equal([])
  })

  it('are noticed without an assertion, with a misspelled one, and with one that is not called', () => {
    const idle = ['expect(a === b)', 'expect(a).to.be.ture', 'expect(f).to.throw', '() => expect(a).to.equal(b).and']
    for (const text of idle) expect(idleChainsIn('a.ts', text), text).to.deep.equal(['a.ts:1'])
    expect(idleChainsIn('a.ts', 'expect(a.b).to.be.true; expect(f).to.throw(); expect.fail(a.b)')).to.deep.equal([])
  })
})
