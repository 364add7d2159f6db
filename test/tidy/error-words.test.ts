/**
 * The product decides by an error's code or reason, and not by its words.
 * Runs on: the test process. Touches: the working tree, reading only.
 */
import { expect } from 'chai'
import { badLines, listFiles, readText } from './source-tree.js'

const text = String.raw`\b(?:message|remedy|what)`
const searchesWords = new RegExp(
  String.raw`${text}\??\.(?:includes|startsWith|endsWith|match|search)\(|\.(?:test|exec)\([^()]*${text}(?![\w?.])`,
)

/** Files that may search the text of an error, each with its reason. */
const allowed: Readonly<Record<string, string>> = {
  'native-free-core/base/errors/streambus-error.ts': 'It removes a repeated remedy.',
  'console/parts/notice.tsx': 'It removes a repeated remedy.',
  'console/cluster/cluster.tsx': 'It shows the command in a remedy as code.',
  'src/client/row-requests.ts': 'It splits a message into sentences.',
  'src/client/platform/node-errors.ts': 'Some errors of Node.js and ws have only words.',
  'workers/schemas/readers.ts': 'A stack overflow in V8 has only words.',
  'workers/archive/stores/s3-failure.ts': 'Stores report locks and KMS keys only in words.',
}

describe('the words of errors', () => {
  const paths = ['native-free-core', 'workers', 'src', 'console', 'examples'].flatMap((folder) =>
    listFiles(['.ts', '.tsx', '.js', '.mjs'], folder),
  )
  const searchesIn = (path: string): string[] => badLines(path, readText(path), (line) => searchesWords.test(line))

  it('decide nothing: give the error a reason in error-reasons.ts instead', () => {
    expect(paths.filter((path) => !(path in allowed)).flatMap(searchesIn)).to.deep.equal([])
  })

  it('are still searched in every file that is allowed to', () => {
    expect(Object.keys(allowed).filter((path) => searchesIn(path).length === 0)).to.deep.equal([])
  })

  it('are noticed in the usual forms of a search', () => {
    for (const line of ["error.message.includes('a')", '/a/.exec(message)', 'cause.test(error.message)']) {
      expect(line).to.match(searchesWords)
    }
  })
})
