/**
 * Segments that are newer than the journals, as in a copy of a running broker's folder: no record of theirs is lost.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { fileBytes } from '../../support/log-fixture.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

const journals = '/data/journals'
const configs = { flush: 'commit' }

function filesOf(one: OneTopic, folder: string): Map<string, Buffer> {
  return new Map(one.disk.list(folder).map((name) => [name, Buffer.from(fileBytes(one.disk, `${folder}/${name}`))]))
}

function restore(one: OneTopic, folder: string, files: ReadonlyMap<string, Uint8Array>): void {
  for (const name of one.disk.list(folder)) one.disk.remove(`${folder}/${name}`)
  for (const [name, bytes] of files) {
    const file = one.disk.open(`${folder}/${name}`, 'create')
    one.disk.write(file, bytes, 0)
    one.disk.close(file)
  }
}

/** Journals from a moment when they held `before` records, segments from a clean stop `after` records later. */
function copySlowly(before: number, after: number, meanwhile: (one: OneTopic) => void = () => undefined): OneTopic {
  const one = new OneTopic(5)
  one.start(configs)
  for (let count = 0; count < before; count++) one.produce()
  const copied = filesOf(one, journals)
  for (let count = 0; count < after; count++) one.produce()
  meanwhile(one)
  one.broker.stop()
  restore(one, journals, copied)
  return one
}

describe('segments that are newer than the journals', () => {
  it('keep every record', () => {
    const one = copySlowly(20, 900)
    one.start(configs)
    expect(one.bounds()).to.deep.equal([0, 920])
    expect(one.produce()).to.deep.equal({ code: 0, offset: 920 })
    one.cutPower()
    one.start(configs)
    expect(one.bounds()).to.deep.equal([0, 921])
  })

  it('keep every record when the first ones were deleted meanwhile', () => {
    const one = copySlowly(20, 900, (broker) => {
      expect(broker.deleteRecords(910)).to.equal(910)
      broker.turns(500)
    })
    expect(one.files()).not.to.include('00000000000000000000.log')
    one.start(configs)
    const [start, end] = one.bounds()
    expect(start).to.be.greaterThan(20)
    expect(end).to.equal(920)
  })

  it('are left as they are when the journals are of another history', () => {
    const one = copySlowly(20, 900)
    const other = new OneTopic(6)
    other.start(configs)
    for (let count = 0; count < 20; count++) other.produce()
    restore(one, journals, filesOf(other, journals))
    const topic = '/data/topics/one-0'
    const before = filesOf(one, topic)
    expect(() => one.start(configs)).to.throw(/does not fit .*: conflict. Restore the whole data folder/)
    for (const [name, bytes] of before)
      if (name.endsWith('.log')) expect(filesOf(one, topic).get(name)).to.deep.equal(bytes)
  })
})
