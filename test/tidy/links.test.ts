/**
 * What pages, errors, help texts and comments point at exists, and the manual describes only the current release.
 * Runs on: the test process. Touches: the working tree, reading only.
 */
import { expect } from 'chai'
import { anchorsOf, localLinksOf, proseOf } from './markdown.js'
import { exists, listFiles, readText, resolveFrom } from './source-tree.js'

const manifest = JSON.parse(readText('package.json')) as { version: string; files: string[] }
const pages = listFiles(['.md'])
const anchorsByPage = new Map(pages.map((page) => [page, anchorsOf(readText(page))]))

/** Only pages have anchors that can be checked. In other files, an anchor names a line. */
function isThere(path: string, anchor: string | undefined): boolean {
  return exists(path) && (anchor === undefined || (anchorsByPage.get(path)?.has(anchor) ?? true))
}

/** Applies the `files` of package.json, in which the last pattern that matches decides. */
function isShipped(path: string): boolean {
  const matches = (pattern: string): boolean => {
    const source = pattern.replaceAll('.', '\\.').replace(/\*\*\/|\*/g, (stars) => (stars === '*' ? '[^/]*' : '(.*/)?'))
    return new RegExp(`^${source}${pattern.endsWith('/') ? '' : '$'}`).test(path)
  }
  const deciding = manifest.files.filter((pattern) => matches(pattern.replace(/^!/, ''))).at(-1)
  return deciding !== undefined && !deciding.startsWith('!')
}

function docsPathsIn(text: string): { path: string; anchor: string | undefined }[] {
  const found = text.matchAll(/(?<![\w-])(docs\/[\w/.-]+\.md)(?:#([\w-]+))?/g)
  return [...found].map(([, path, anchor]) => ({ path: path!, anchor }))
}

function handWrittenProseOf(markdown: string): string {
  if (markdown.startsWith('<!-- Written by')) return ''
  return proseOf(markdown).replace(/<!-- measured: [^]*?<!-- end of measured -->/g, '')
}

describe('anchors', () => {
  it('are made as GitHub makes them', () => {
    const page = ["# What can't: `a_b`, [c](d.md)", '## @x/y', '## Twice', '```sh', '# comment', '```', '## Twice']
    expect([...anchorsOf(page.join('\n'))]).to.deep.equal(['what-cant-a_b-c', 'xy', 'twice', 'twice-1'])
  })
})

describe('pages', () => {
  it('link only to files and headings that exist', () => {
    const broken = pages.flatMap((page) =>
      localLinksOf(readText(page))
        .filter((link) => {
          const [file, anchor] = link.split('#')
          return !isThere(file ? resolveFrom(page, file) : page, anchor)
        })
        .map((link) => `${page}: ${link}`),
    )
    expect(broken).to.deep.equal([])
  })

  it('name only source paths that exist', () => {
    const sourcePath =
      /`((?:native-free-core|src|workers|console|test|bench|tools|bin|deploy|examples|docs)\/[\w./-]*)`/g
    const isSource = (page: string, path: string): boolean =>
      [path, resolveFrom(page, path)].some((candidate) => exists(candidate) || exists(`${candidate}.ts`))
    const placeholder = /\/[A-Z]+(\/|\.ts$|$)/
    const missing = pages.flatMap((page) =>
      [...proseOf(readText(page)).matchAll(sourcePath)]
        .filter(([, path]) => !placeholder.test(path!) && !isSource(page, path!))
        .map(([, path]) => `${page}: ${path}`),
    )
    expect(missing).to.deep.equal([])
  })

  it('name releases only in the upgrade page and the changelog', () => {
    const currentMinor = Number(manifest.version.split('.')[1])
    // A bare 0.5 is usually a quantity, so a number counts only after a word that can introduce a release.
    const lead = 'StreamBus|releases?|versions?|since|before|after|until|from|than|that|of|in|with|for|runs?|is'
    const unit = String.raw` ?(?:%|(?:to \d|of|[mµ]?s|[KMG]i?B|M|x|cores?)\b)`
    const release = new RegExp(String.raw`\b(?:${lead})\s+v?0\.([1-9]\d*)(?:\.\d+)?(?![\d.]*(?:\d|${unit}))`, 'gi')
    const found = pages
      .filter((page) => page !== 'docs/upgrading.md' && page !== 'CHANGELOG.md')
      .flatMap((page) =>
        [...handWrittenProseOf(readText(page)).matchAll(release)]
          .filter(([, minor]) => Number(minor) <= currentMinor)
          .map(([words]) => `${page}: ${words}`),
      )
    expect(found).to.deep.equal([])
  })
})

describe('paths of pages in code, help texts and deployment files', () => {
  const endings = '.ts .tsx .mjs .js .py .go .sh .html .json .yaml .yml .service Containerfile'.split(' ')
  const files = listFiles(endings).filter((file) => !file.startsWith('release/'))

  it('lead to files and headings that exist', () => {
    const broken = files.flatMap((file) =>
      docsPathsIn(readText(file))
        .filter(({ path, anchor }) => !isThere(path, anchor))
        .map(({ path, anchor }) => `${file}: ${path}${anchor ? `#${anchor}` : ''}`),
    )
    expect(broken).to.deep.equal([])
  })

  it('lead to pages of the package, if a user gets to see them', () => {
    const withoutComments = (code: string): string => code.replace(/^\s*(\/\*|\*|\/\/).*$/gm, '')
    const unshipped = files
      .filter((file) => /^(native-free-core|src|workers|console)\//.test(file) || isShipped(file))
      .flatMap((file) =>
        docsPathsIn(withoutComments(readText(file)))
          .filter(({ path }) => !isShipped(path))
          .map(({ path }) => `${file}: ${path}`),
      )
    expect(unshipped).to.deep.equal([])
  })
})
