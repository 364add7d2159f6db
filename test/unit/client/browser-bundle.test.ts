/**
 * The bundle for browsers: small, and without a name that only Node.js has.
 * Runs on: the test process. Touches: dist/client.
 */
import { readFileSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { transform } from 'esbuild'
import ts from 'typescript'

/** What a page loads when its server compresses: at first, and when it uses the rest. */
const maxGzipBytes = {
  browser: 48_000,
  processing: 20_000,
  cluster: 6000,
  counts: 1500,
  groups: 5000,
  gunzip: 4000,
  gzip: 5000,
  admin: 4000,
  keys: 9000,
  letters: 4000,
  queues: 20_000,
  redrive: 4000,
  streams: 11_000,
  tickets: 3000,
  transactions: 6000,
  transform: 4500,
  'streams-worker': 4000,
}
const namesOfNode = new Set(['Buffer', 'process', 'global', 'require', 'setImmediate', '__dirname', '__filename'])

/** Free names and imported modules; a property such as `x.process` is neither. */
function namesIn(code: string): { names: Set<string>; modules: string[] } {
  const names = new Set<string>()
  const modules: string[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node) && !isMember(node)) names.add(node.text)
    if ((ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) && node.moduleSpecifier !== undefined) {
      modules.push(node.moduleSpecifier.getText())
    }
    if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) modules.push(node.getText())
    ts.forEachChild(node, visit)
  }
  visit(ts.createSourceFile('browser.js', code, ts.ScriptTarget.ES2022, true))
  return { names, modules }
}

function isMember(node: ts.Identifier): boolean {
  const { parent } = node
  if (ts.isPropertyAccessExpression(parent)) return parent.name === node
  return (ts.isPropertyAssignment(parent) || ts.isMethodDeclaration(parent)) && parent.name === node
}

describe('the bundle for browsers', () => {
  it('imports only its own later parts, when they are used, and names nothing of Node.js', () => {
    const later = {
      browser: [
        'admin',
        'cluster',
        'counts',
        'groups',
        'gunzip',
        'gzip',
        'keys',
        'processing',
        'queues',
        'streams',
        'tickets',
        'transactions',
      ].map((part) => `import("./${part}.js")`),
      keys: ['"./browser.js"'],
      queues: ['"./browser.js"', 'import("./redrive.js")'],
      redrive: ['"./browser.js"'],
      streams: ['"./browser.js"'],
      transactions: ['"./browser.js"', 'import("./transform.js")'],
      transform: ['"./browser.js"', 'import("./letters.js")'],
      letters: ['"./browser.js"'],
      tickets: ['"./browser.js"'],
      'streams-worker': [],
      processing: ['"./browser.js"'],
      cluster: ['"./browser.js"'],
      admin: ['"./browser.js"'],
      counts: [],
      groups: ['"./browser.js"'],
      gunzip: [],
      gzip: [],
    }
    for (const [file, imports] of Object.entries(later)) {
      const { names, modules } = namesIn(readFileSync(`dist/client/${file}.js`, 'utf8'))
      const common = ['Uint8Array', 'Promise', 'WeakMap', 'Math'].filter((name) => names.has(name))
      expect(common, 'a name that must be there').not.to.be.empty
      expect(modules.sort(), file).to.deep.equal(imports)
      expect([...names].filter((name) => namesOfNode.has(name))).to.deep.equal([])
      expect(builtinModules.filter((name) => names.has(`node:${name}`))).to.deep.equal([])
    }
  })

  it('is small', async () => {
    for (const [file, maxBytes] of Object.entries(maxGzipBytes)) {
      const minified = (await transform(readFileSync(`dist/client/${file}.js`), { minify: true, format: 'esm' })).code
      const gzipBytes = gzipSync(minified, { level: 9 }).length
      expect(gzipBytes, `${file}: of ${minified.length} bytes minified, after gzip`).to.be.lessThan(maxBytes)
    }
  })
})
