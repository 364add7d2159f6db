/**
 * A broker is lost with the only copy of a partition, while a transaction waits for it. The other topics go on
 * getting points that restore them whole.
 * Runs on: the test process with brokers in it. Touches: temporary folders, loopback.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, failureOf } from '../support/archive-fixture.js'
import { until } from '../support/until.js'
import { filled, offsetOf, range, startRegion, valuesOf } from './remedies/operator.js'

describe('a partition without a leader', () => {
  const stage = new ArchiveStage()
  const archiveUrl = `${stage.folder}/one-archive`
  let one: ArchivedBroker
  let lastWhole: number
  after(() => stage.close())

  const transfer = (id: string, number: number) =>
    one.client.producer({ transactionalId: id }).transaction(async (tx) => {
      for (const topic of ['debits', 'credits']) await tx.send({ topic, value: String(number) })
    })

  before(async () => {
    one = await startRegion(stage, 'one', 3, {}, { failover: true })
    await one.admin.createTopic({ name: 'lone', partitions: 3, replicationFactor: 1 })
    const { partition } = one.broker
      .image()
      .topicByName('lone')
      .partitions.find(({ leader }) => leader === 2)
    await one.write('lone', 0, 2, 0, () => ({ partition }))
    await filled(one, 'plain', 5)
    for (const name of ['debits', 'credits']) await one.admin.createTopic({ name })
    await transfer('till', 0)
    await one.admin.resetOffsets('shop', 2, { topic: 'plain' })
    await new Promise<void>((resolve) => {
      // Its commit is decided, but one of its markers can never be written.
      const stuck = one.client.producer({ transactionalId: 'stuck' }).transaction(async (tx) => {
        await tx.send({ topic: 'lone', partition, value: '2' })
        await tx.send({ topic: 'debits', value: '100' })
        await one.point()
        await one['cluster'].abandon(2)
        resolve()
      })
      stuck.catch(() => undefined)
    })
    await until('the marker of debits is written', async () => (await valuesOf(one, 'debits')).includes(100))
    await one.write('plain', 5, 5)
    await one.admin.resetOffsets('shop', 8, { topic: 'plain' })
    await transfer('till', 1)
    await filled(one, 'later', 3)
    await until('a point has the other topics', async () => {
      await one.manage('now').catch(() => undefined)
      const plan = await one.manage('planRestore', { topics: ['credits'], as: 'copy' }).catch(() => undefined)
      return plan?.topics[0].count.records === 2
    })
    lastWhole = (await one.manage('planRestore', { topics: ['lone'], as: 'copy' })).point.number
  })

  it('leaves the other topics recent and whole, with their offsets and transactions', async () => {
    const other = await stage.start('other')
    await other.point()
    const plan = await other.restore({ from: archiveUrl, topics: ['plain', 'debits', 'credits'] })
    expect(plan.point).to.include({ isWhole: true })
    expect(plan.point.number).to.be.above(lastWhole)
    const values = await Promise.all(['plain', 'debits', 'credits'].map((name) => valuesOf(other, name)))
    expect([values, await offsetOf(other, 'shop')]).to.deep.equal([[range(10), [0, 1, 100], [0, 1]], 8])
  })

  it('takes the topics that are restored with it back to the last whole point', async () => {
    const other = await stage.start('third')
    await other.point()
    const request = { from: archiveUrl, topics: ['lone', 'debits'] }
    const { number } = await one.manage('now')
    expect(await failureOf(other.manage('restore', { ...request, at: { number } }))).to.include('is not whole')
    expect((await other.restore(request)).point.number).to.equal(lastWhole)
    expect([await valuesOf(other, 'lone'), await valuesOf(other, 'debits')]).to.deep.equal([range(2), [0]])
  })

  it('lets a restore of everything take the topics without transactions from the newest point', async () => {
    await one.close()
    const next = await stage.start('next', { archiveUrl })
    const plan = await next.restore({ takeOver: true, force: true })
    expect(plan.notes.join()).to.include(`Point ${lastWhole} is the last whole one`)
    const values = await Promise.all(
      ['plain', 'later', 'lone', 'debits', 'credits'].map((name) => valuesOf(next, name)),
    )
    expect([values, await offsetOf(next, 'shop')]).to.deep.equal([[range(10), range(3), range(2), [0], [0]], 2])
  })
})
