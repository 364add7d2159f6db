/**
 * Archives that earlier releases wrote. Both have a takeover, a tiered topic, and a name that was deleted twice.
 * That of 0.19 also began with `backup start-over`, has changed its key, and has its owner in `owners/`.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect } from 'chai'
import { ArchiveStage } from '../support/archive-fixture.js'
import { follow, offsetOf, range, type, valuesOf } from './remedies/operator.js'

function unpack(vector: string, { folder }: ArchiveStage): void {
  const files = JSON.parse(String(gunzipSync(readFileSync(`test/vectors/archive-v1/${vector}.json.gz`))))
  for (const [path, base64] of Object.entries(files)) {
    mkdirSync(dirname(`${folder}/one-archive/${path}`), { recursive: true })
    writeFileSync(`${folder}/one-archive/${path}`, base64, 'base64')
  }
}

for (const [release, keys] of [
  ['0.18', ''],
  ['0.19', `${'22'.repeat(32)}\n${'11'.repeat(32)}\n`],
]) {
  describe(`the stored archive of release ${release}`, () => {
    const stage = new ArchiveStage()
    after(() => stage.close())

    it('restores whole, and gives back the deleted topic that has records', async () => {
      unpack(`of-${release}`, stage)
      writeFileSync(`${stage.folder}/key`, keys)
      const one = await stage.start('one', { archiveKeyFile: keys && `${stage.folder}/key` })
      expect((await type(one, 'restore --all --take-over --force --yes')).text).to.include('with 225 records')
      expect([await valuesOf(one, 'orders'), await valuesOf(one, 'clicks')]).to.deep.equal([range(25), range(200)])
      expect(await offsetOf(one, 'shop')).to.equal(7)
      await follow('Another point has more', await type(one, 'topic undelete carts', 1))
      expect(await valuesOf(one, 'carts')).to.deep.equal(range(30))
      expect((await type(one, 'backup verify')).text).to.include('is intact')
    })
  })
}

describe('a stored archive whose newest points lack a partition', () => {
  const stage = new ArchiveStage()
  after(() => stage.close())

  it('restores the topics without transactions from the newest, and the others from the last whole one', async () => {
    unpack('with-whole-topics', stage)
    const one = await stage.start('one')
    await one.restore({ takeOver: true, force: true, configs: { 'retention.ms': '-1' } })
    const values = await Promise.all(['plain', 'later', 'lone', 'debits'].map((name) => valuesOf(one, name)))
    expect(values).to.deep.equal([range(10), range(3), range(2), [0]])
  })
})
