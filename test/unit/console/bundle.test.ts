/**
 * What a browser loads to see the console is small, and names no other host.
 * Runs on: the test process. Touches: dist/console.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'

const maxGzipBytes = 150_000
const maxLaterGzipBytes = 120_000

describe('the bundle of the console', () => {
  const files = readdirSync('dist/console').map((name) => ({ name, bytes: readFileSync(`dist/console/${name}`) }))

  const index = readFileSync('dist/console/index.html', 'utf8')
  const first = files.filter(({ name }) => name === 'index.html' || index.includes(`"/${name}"`))
  const gzipBytesOf = (some: typeof files) =>
    some.reduce((sum, { bytes }) => sum + gzipSync(bytes, { level: 9 }).length, 0)

  it('is small for the first page', () => {
    expect(first.map(({ name }) => name)).to.include.members(['index.html', 'console.css', 'console.js'])
    expect(gzipBytesOf(first)).to.be.lessThan(maxGzipBytes)
  })

  it('names every script of the first page in its HTML, so that they load at once', () => {
    const imported = first.flatMap(({ bytes }) => [...bytes.toString().matchAll(/(?:from|import) ?"\.\/([^"]+)"/g)])
    expect(imported).to.not.have.length(0)
    expect(first.map(({ name }) => name)).to.include.members(imported.map(([, name]) => name))
  })

  it('leaves the layout of the map and the encoders for the pages that need them', () => {
    const later = files.filter((file) => !first.includes(file))
    for (const part of ['layout', 'subject-encoder', 'protobuf-encoder']) {
      expect(later.map(({ name }) => name).join()).to.contain(`console-${part}-`)
    }
    expect(gzipBytesOf(later)).to.be.lessThan(maxLaterGzipBytes)
  })

  it('loads nothing from elsewhere', () => {
    for (const { name, bytes } of files) {
      const loaded =
        bytes.toString().match(/(?:url\(|src=|href=|import\(|@import )["']?(?:https?:)?\/\/[^"')\s]+/g) ?? []
      expect(loaded, name).to.deep.equal([])
    }
  })
})
