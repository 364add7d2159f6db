/**
 * Follows what `topic delete` and `topic undelete` print, on one broker and on three.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, numbered, tiered } from '../../support/archive-fixture.js'
import { configsOf, filled, follow, offsetOf, range, restoredBy, startRegion, type, valuesOf } from './operator.js'

for (const size of [1, 3]) {
  describe(`a wrong deletion on ${size} broker(s)`, () => {
    const stage = new ArchiveStage()
    let one: ArchivedBroker

    before(async () => void (one = await startRegion(stage, 'one', size)))
    after(() => stage.close())

    it('is undone with records, settings and offsets', async () => {
      await filled(one, 'bills', 20, { 'retention.ms': '-1' })
      await one.admin.resetOffsets('books', 7, { topic: 'bills' })
      const { text } = await follow('back from the backup:', await type(one, 'topic delete bills --yes'))
      expect(text)
        .to.match(/restored topic bills from point .*, with 20 records\n(restoring: .*\n)*$/)
        .and.include('No setting changes.')
      expect(await one.read('bills')).to.deep.equal(numbered(0, 20))
      expect([configsOf(one, 'bills'), await offsetOf(one, 'books')]).to.deep.equal([{ 'retention.ms': '-1' }, 7])
    })

    it('is undone after a client has created the topic again, even twice', async () => {
      await filled(one, 'orders', 100, { 'max.message.bytes': '5000' })
      await one.admin.resetOffsets('shop', 60, { topic: 'orders' })
      await one.admin.deleteTopic('orders')
      await filled(one, 'orders', 5)
      await one.admin.deleteTopic('orders')
      await filled(one, 'orders', 2)
      const said = await type(one, 'topic undelete orders', 1)
      expect(said.text).to.include('topic orders exists, but it is a newer one, with 2 records')
      const beside = await follow('To restore them beside it', said)
      expect(beside.text).to.match(
        /number 2 of 3 with this name[^]*warning: This restores 5 records, but point \d+ has 100/,
      )
      expect(await valuesOf(one, restoredBy(beside))).to.deep.equal(range(5))
      const larger = restoredBy(await follow('To get those too', beside))
      expect(await valuesOf(one, larger)).to.deep.equal(range(100))
      await one.admin.deleteTopic(larger)
      expect(await valuesOf(one, restoredBy(await follow('A larger one is in point', said)))).to.deep.equal(range(100))
      const { text } = await type(one, 'backup list')
      expect(text.match(/^orders .*/gm)!.map((line) => line.split(/ {2,}/)[3])).to.deep.equal(['100', '5'])
      await follow('To restore them in its place', said)
      expect(await valuesOf(one, 'orders')).to.deep.equal(range(5))
    })

    it('is not undone with an empty topic of that name', async () => {
      await filled(one, 'carts', 30, { 'max.message.bytes': '5000' })
      await one.admin.resetOffsets('till', 12, { topic: 'carts' })
      await one.admin.deleteTopic('carts')
      await filled(one, 'carts', 0)
      await one.admin.deleteTopic('carts')
      const said = await type(one, 'topic undelete carts --yes', 1)
      expect(said.text).to.include('has no records of carts')
      await follow('Another point has more', said)
      await one.write('carts', 30, 1)
      expect(await one.read('carts')).to.deep.equal(numbered(0, 31))
      expect([configsOf(one, 'carts'), await offsetOf(one, 'till')]).to.deep.equal([
        { 'max.message.bytes': '5000' },
        12,
      ])
    })

    it('of several topics leads to all of them, if one is refused', async () => {
      await filled(one, 'left', 7)
      await filled(one, 'right', 9)
      await one.admin.deleteTopic('left')
      await filled(one, 'left', 0)
      await one.admin.deleteTopic('left')
      await one.admin.deleteTopic('right')
      const configs = '--config left:retention.ms=2d --config right:retention.ms=3d'
      const said = await type(one, `restore --topics left,right ${configs}`, 1)
      await follow('Another point has more', said)
      await follow('Then restore the others', said)
      expect([await valuesOf(one, 'left'), await valuesOf(one, 'right')]).to.deep.equal([range(7), range(9)])
      const retentions = ['left', 'right'].map((name) => configsOf(one, name)['retention.ms'])
      expect(retentions).to.deep.equal(['172800000', '259200000'])
    })

    it('of several topics takes each from its own last point', async () => {
      await filled(one, 'first', 10, { 'retention.ms': '-1' })
      await filled(one, 'second', 10, tiered)
      await filled(one, 'kept', 10)
      await one.admin.deleteTopic('first')
      await one.write('second', 10, 50)
      await one.admin.resetOffsets('late', 55, { topic: 'second' })
      await one.admin.deleteTopic('second')
      await one.write('kept', 10, 5)
      const { text } = await type(
        one,
        'restore --topics second,kept,first --replace --config kept:retention.ms=2d --yes',
      )
      expect(text)
        .to.include('restored 3 topics from 3 points, with 85 records')
        .and.match(/kept +retention.ms +the default +172800000/)
      const names = ['first', 'second', 'kept']
      expect(await Promise.all(names.map((name) => valuesOf(one, name)))).to.deep.equal([
        range(10),
        range(60),
        range(15),
      ])
      expect(names.map((name) => configsOf(one, name)['retention.ms'])).to.deep.equal(['-1', undefined, '172800000'])
      expect(await offsetOf(one, 'late')).to.equal(55)
    })
  })
}
