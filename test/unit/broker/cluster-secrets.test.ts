/**
 * clusterSecretFile as people save it.
 * Runs on: the test process. Touches: a temporary file.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { clusterSecretsOf } from '#src/broker/security/cluster-secrets.js'
import { savedForms } from '../../support/saved-text.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

describe('clusterSecretFile', () => {
  const folder = temporaryFolder()
  const [one, two] = ['a1'.repeat(16), 'b2'.repeat(16)]

  function read(content: string | Buffer, others = {}): string[] {
    writeFileSync(`${folder}/secret`, content)
    return clusterSecretsOf(brokerConfigOf({ clusterSecretFile: `${folder}/secret`, ...others }))
  }

  it('gives the same secrets however it is saved', () => {
    for (const [name, bytes] of savedForms(`${one} \n\n${two}\n`)) expect(read(bytes), name).to.deep.equal([one, two])
  })

  it('leaves the meaning of clusterSecret alone, also with several lines', () => {
    const clusterSecret = `${one}\n${two}\n`
    expect(clusterSecretsOf(brokerConfigOf({ clusterSecret }))).to.deep.equal([clusterSecret])
  })

  it('is refused with the cause, and without its content', () => {
    for (const [content, cause, others] of [
      ['\n', 'is empty'],
      [`${one}\nshort`, /line 2 of .* has 5 characters/],
      [`# the secret of our cluster\n${one}`, "can't have comments"],
      [`${one}\n${two}\n${one}`, 'has 3 secrets'],
      [one.repeat(200), 'at most 4096 bytes'],
      [one, 'both set', { clusterSecret: one }],
      [one, 'does not exist', { clusterSecretFile: one }],
      [one, 'must be a file', { clusterSecretFile: folder }],
    ] as const) {
      expect(() => read(content, others))
        .to.throw(cause)
        .with.property('message')
        .that.does.not.contain(one)
    }
  })
})
