/**
 * Files of settings as Windows and editors save them.
 * Runs on: the test process. Touches: a temporary folder.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { settingsText } from '#core/base/text/text-reader.js'
import { loadConfig } from '#src/broker/config/load-config.js'
import { parseTokens } from '#src/broker/security/tokens-file.js'
import { readContexts } from '#src/cli/contexts.js'
import { givenToken } from '#src/cli/target.js'
import { accessOf } from '#src/tools/migrate/kafka/client-config.js'
import { runCli } from '../../support/run-cli.js'
import { savedForms, utf16 } from '../../support/saved-text.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

describe('files of settings', () => {
  const folder = temporaryFolder()
  const file = join(folder, 'streambus', 'contexts.json')
  before(() => mkdirSync(join(folder, 'streambus')))

  function inEachForm(text: string, read: () => unknown, expected: unknown): void {
    for (const [name, bytes] of [...savedForms(text), ['CR', text.replaceAll('\n', '\r')] as const]) {
      writeFileSync(file, bytes)
      expect(read(), name).to.deep.equal(expected)
    }
  }

  it("hold a broker's configuration, with quotes around a number", () => {
    inEachForm('# ours\nport: "9500"\n', () => loadConfig(file, {}).port, 9500)
  })

  it('hold contexts, and a token', () => {
    inEachForm('{\n"current": "zoë"\n}\n', () => readContexts({ XDG_CONFIG_HOME: folder }).current, 'zoë')
    inEachForm('sbt_abc\n', () => givenToken({ tokenFile: file }), 'sbt_abc')
  })

  it("hold a Kafka client's properties, also in Latin-1", () => {
    const text = 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=zoë\nsasl.password=p\n'
    const sasl = { mechanism: 'PLAIN', username: 'zoë', password: 'p' }
    inEachForm(text, () => accessOf(file).sasl, sasl)
    writeFileSync(file, text, 'latin1')
    expect(accessOf(file).sasl).to.deep.equal(sasl)
  })

  it('keep their encoding when a token is added', async () => {
    writeFileSync(file, utf16('\ufeff- name: a\r\n  certificateName: a\r\n  roles: [admin]\r\n', 'le'))
    const { exitCode } = await runCli(['token', 'create', '--name', 'b', '--roles', 'admin', '--add-to', file])
    expect(exitCode).to.equal(0)
    const entries = await parseTokens(settingsText(readFileSync(file), file), file)
    expect(entries.map(({ name }) => name)).to.deep.equal(['a', 'b'])
  })
})
