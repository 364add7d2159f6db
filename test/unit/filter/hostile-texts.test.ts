/**
 * Texts that nobody would write: they are understood or refused, and nothing else happens.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { FilterError } from '#workers/filter/filter.js'
import { batchOf, offsetsOf } from '../../support/filter-fixture.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

const pieces = [
  'value key headers text time offset item items a __proto__ constructor toString',
  '. [ ] ( ) { } , : ? ! - + * / % == != < && ||',
  String.raw`"a" "(" 'x' b"x" r"\d" " \ 1 2.5 1u 0x1f 1e400 99999999999999999999 null`,
  'has size exists all map filter matches contains timestamp string int dyn type',
].flatMap((some) => some.split(' '))
const texts = [
  'value.a == 1',
  'value.items.exists(item, item.a == 1)',
  'has(value.a) && key.startsWith("a")',
  'time > "2026-01-01" || value.items.map(i, i.a)[0] == 1',
]

function hostileText(random: Random): string {
  if (random.chance(0.5))
    return Array.from({ length: random.between(1, 12) }, () => random.pick(pieces)).join(random.pick(['', ' ', ' in ']))
  let text = random.pick(texts)
  for (let count = random.between(1, 4); count > 0; count--) {
    const at = random.below(text.length + 1)
    text = text.slice(0, at) + random.pick([...pieces, '']) + text.slice(at + random.below(3))
  }
  return text
}

describe('hostile filters', () => {
  it('are understood or refused', () => {
    const batch = batchOf([
      { key: 'a', value: { a: 1, items: [{ a: 1 }, 2, 'x'] }, headers: { x: '1' } },
      { value: 'text' },
      { value: null },
    ])
    withSeed(seedOfRun(), 'npm test -- test/unit/filter/hostile-texts.test.ts', (random) => {
      let understoodCount = 0
      for (let count = 0; count < 2000; count++) {
        const text = hostileText(random)
        try {
          offsetsOf(text, batch)
          understoodCount++
        } catch (error) {
          expect(error, JSON.stringify(text)).to.be.instanceOf(FilterError)
        }
      }
      // About 600 of the texts are valid filters, whatever the seed.
      expect(understoodCount, 'texts that were understood').to.be.within(400, 800)
    })
  })
})
