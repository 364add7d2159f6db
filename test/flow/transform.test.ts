/**
 * The dead letters of `transform`.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { type ConsumedRecord, StreamBusError, type Transaction } from '#src/client/index.js'
import { hasDeadLetters, pendingDeadLetters } from '#src/client/processing/dead-letter-reader.js'
import { redriven } from '#src/client/processing/dead-letters.js'
import { failureOf, OneBroker } from './one-broker.js'

describe('transform with dead letters', () => {
  const at = new OneBroker()
  type Each = (record: ConsumedRecord, tx: Transaction) => unknown
  const copy = ({ value }: ConsumedRecord) => ({ topic: 'out', value })
  const check = (record: ConsumedRecord) => void expect(record.json<number>() % 2).to.equal(1)

  function transform(eachRecord: Each, deadLetters = 'dead'): Promise<void> {
    const consumer = at.client.consumer({ topic: 'in', group: 'g', ...at.toEnd })
    return at.client.producer({ transactionalId: 'g' }).transform(consumer, eachRecord, { deadLetters })
  }

  beforeEach(async () => {
    await at.create({ in: 1, out: 1 })
    await at.send(
      'in',
      [1, 2, 3, 4, 5].map((value) => ['a', value]),
    )
  })

  const ways: Record<string, Each> = {
    'throws after a write': (record, tx) => [tx.write(copy(record)), check(record)],
    'rejects after a write': async (record, tx) => [tx.write(copy(record)), check(record)],
    'rejects after a send': async (record, tx) => [await tx.send(copy(record)), check(record)],
    'writes an invalid value': (record, tx) =>
      tx.write(record.offset % 2 ? { topic: 'out', value: 5 as never } : copy(record)),
  }
  for (const [way, eachRecord] of Object.entries(ways)) {
    it(`commits the letter and nothing else if the function ${way}`, async () => {
      await transform(eachRecord)
      expect([await at.values('out'), await at.values('dead')]).to.eql([
        [1, 3, 5],
        [2, 4],
      ])
      expect(at.warnings).to.have.length(2)
    })
  }

  it('takes a letter that is sent back, once', async () => {
    await transform(check)
    const { value: letter } = await at.client.consumer({ topic: 'dead' }).records().next()
    await at.client.producer().send(redriven(letter!, 'g'))
    for (let run = 0; run < 2; run++) await transform((record, tx) => tx.write(copy(record)))
    expect(await at.values('out')).to.eql([2])
  })

  it('commits a letter without its content if no topic would take it', async () => {
    const headers = Array.from({ length: 9995 }, (_, index) => [`h${index}`, ''] as const)
    await at.client.producer().send({ topic: 'in', value: '6', headers })
    await transform(check)
    const letters = await Array.fromAsync(pendingDeadLetters(at.client, 'dead'))
    expect(letters.at(-1)).to.include({ offset: 5, omitted: 'the letter would have more than 10,000 headers' })
    expect(await hasDeadLetters(at.client, 'dead')).to.equal(true)
  })

  it('writes a record whose fields are getters', async () => {
    const output = Object.create({}, { topic: { get: () => 'out' }, value: { get: () => '7' } })
    await transform((record, tx) => record.offset === 0 && tx.write(output))
    expect(await at.values('out')).to.eql([7])
  })

  it('refuses its own input as the topic', async () => {
    expect((await failureOf(transform(check, 'in'))).message).to.contain('reads itself')
  })

  it('repeats a record after an outage, and makes no letter of it', async () => {
    let calls = 0
    await transform((record, tx) => {
      if (++calls === 3) throw new StreamBusError('NETWORK_EXCEPTION', 'the connection was lost')
      tx.write(copy(record))
    })
    expect([await at.values('out'), await at.values('dead')]).to.eql([[1, 2, 3, 4, 5], []])
  })
})
