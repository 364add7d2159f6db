/**
 * The build turns the variables of a bundle into constants, unless something assigns to them.
 * Runs on: the test process.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { root } from '../../tidy/source-tree.js'

describe("a bundle's variables", () => {
  it('stay variables if they are assigned in any way', async () => {
    const { restoreConstants } = await import(`${root}/tools/build.mjs`)
    const folder = mkdtempSync(`${tmpdir()}/constants-`)
    const declarations = Array.from('abcdefg')
      .map((name) => `var ${name} = 0;\n`)
      .join('')
    const uses = 'export function use(g) { b++; [c] = [a]; ({ d } = g); try { e ||= 1 } catch {} for (f of g) g = 1 }'
    writeFileSync(`${folder}/one.js`, declarations + uses)
    await restoreConstants(`${folder}/one.js`)
    const code = readFileSync(`${folder}/one.js`, 'utf8')
    rmSync(folder, { recursive: true })
    expect(code.match(/const \w/g)).to.deep.equal(['const a', 'const g'])
  })
})
