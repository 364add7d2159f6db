/**
 * The build turns the variables of a bundle into constants, unless something assigns to them.
 * Runs on: the test process.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { root } from '../../tidy/source-tree.js'

async function restored(code: string): Promise<string> {
  const { restoreConstants } = await import(`${root}/tools/build.mjs`)
  const folder = mkdtempSync(`${tmpdir()}/constants-`)
  try {
    writeFileSync(`${folder}/one.js`, code)
    await restoreConstants(`${folder}/one.js`)
    return readFileSync(`${folder}/one.js`, 'utf8')
  } finally {
    rmSync(folder, { recursive: true })
  }
}

describe("a bundle's variables", () => {
  it('stay variables if they are assigned in any way', async () => {
    const declarations = Array.from('abcdefg')
      .map((name) => `var ${name} = 0;\n`)
      .join('')
    const uses = 'export function use(g) { b++; [c] = [a]; ({ d } = g); try { e ||= 1 } catch {} for (f of g) g = 1 }'
    expect((await restored(`// head\n${declarations}${uses}`)).match(/const \w/g)).to.deep.equal(['const a', 'const g'])
  })

  for (const [kind, code] of Object.entries({
    'an enum': '// head\nvar E = ((E2) => {\n  return E2;\n})(E || {});\n',
    "a template's text": '// head\nexport let text = `\nvar x = 1\n`;\n',
  })) {
    it(`stay as they are in ${kind}`, async () => expect(await restored(code)).to.equal(code))
  }
})
