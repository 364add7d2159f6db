/**
 * Follows what `restore --all` prints when the archive of a lost cluster lacks something.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync, readdirSync, rmSync } from 'node:fs'
import { expect } from 'chai'
import { ArchiveStage } from '../../support/archive-fixture.js'
import { addressOf, damage, follow, range, type, typeUntil, valuesOf } from './operator.js'

describe('a lost cluster whose archive is incomplete', () => {
  const stage = new ArchiveStage()
  const numbers: number[] = []
  let count = 0

  /** Each gets a copy of the archive. `harm` gets the path of that. */
  async function successor(harm: (archive: string) => void) {
    const archive = `${stage.folder}/next-${count}-archive`
    cpSync(`${stage.folder}/old-archive`, archive, { recursive: true })
    harm(archive)
    return stage.start(`next-${count++}`)
  }

  before(async () => {
    const old = await stage.start('old', { archiveIntervalMs: 600_000 })
    await old.admin.createTopic({ name: 'orders' })
    await old.admin.createTopic({ name: 'frail' })
    await old.write('frail', 0, 1, 0, () => ({ key: 'a frail record' }))
    await old.point()
    for (const first of [0, 10, 20, 30]) {
      await old.write('orders', first, 10)
      numbers.push((await old.point()).number)
    }
    await old.close()
  })
  after(() => stage.close())

  const harms = {
    'its hint': (archive: string) => rmSync(`${archive}/points/0/head`),
    'the link of its newest point': (archive: string) => rmSync(`${archive}/points/0/${numbers[3]}`),
    'a link after an old hint': (archive: string) => {
      cpSync(`${archive}/points/0/${numbers[0]}`, `${archive}/points/0/head`)
      rmSync(`${archive}/points/0/${numbers[0] + 1}`)
    },
  }
  for (const [what, harm] of Object.entries(harms)) {
    it(`comes back whole without ${what}`, async () => {
      const next = await successor(harm)
      await type(next, 'restore --all --take-over --force --yes')
      expect(await valuesOf(next, 'orders')).to.deep.equal(range(40))
      await type(next, 'backup now')
    })
  }

  it('comes back from the last point that can be read', async () => {
    const next = await successor((archive) => {
      for (const name of readdirSync(`${archive}/objects`))
        if (Number.parseInt(name, 10) >= numbers[3]) rmSync(`${archive}/objects/${name}`)
    })
    const refused = await type(next, 'restore --all --take-over --force --yes', 1)
    const { port } = next.broker
    await next.close()
    const again = await stage.start(`next-${count - 1}`, {
      archiveUrl: `${stage.folder}/empty`,
      port,
    })
    await again.point()
    expect((await follow('To do without it', refused)).text).to.match(/warning: Note that the points after \d+ can't/)
    expect(await valuesOf(again, 'orders')).to.deep.equal(range(30))
  })

  it('comes back without a topic that is damaged', async () => {
    const next = await successor((archive) => void damage(archive, 'a frail record'))
    await type(next, 'restore --all --take-over --force --yes --no-wait')
    await typeUntil(next, 'backup status', "can't be filled")
    const instead = `--server ${addressOf(next)} restore --topics orders`
    await follow('name them with', await type(next, 'restore --cancel --yes'), { instead })
    expect(await valuesOf(next, 'orders')).to.deep.equal(range(40))
  })
})
