/**
 * The readers of one stream share the text of an event only if it is the same for them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { eventWriter } from '#core/frontend/http/streams/live-answers.js'

function eventsOf(isShared: boolean): string[] {
  const readers = [{}, {}, { encoding: 'base64' }, {}, {}].map((query) => {
    const pieces: string[] = []
    const services = { context: { loop: { timeMs: () => 1.8e12 } } }
    const call: any = { query, services, begin() {}, end: () => pieces.push('END'), write: (text) => pieces.push(text) }
    return { pieces, write: eventWriter(call) }
  })
  let position = 0
  for (const [index, text] of ['a', 'b\xc3', '\xa9', 'c\r', '\nd', 'e', 'f'].entries()) {
    const [from, parts] = [position, [Buffer.from(text, 'latin1')]]
    position += text.length
    const state: any = { contentType: 'text/plain', generation: 0, firstOffset: 0, position, isClosed: text === 'f' }
    // The first and the last reader join in the middle of a character.
    for (const { write } of index < 2 ? readers.slice(1, -1) : readers) {
      void write({ state, from, to: position, parts: isShared ? parts : [...parts] })
    }
  }
  return readers.map(({ pieces }) => pieces.join(''))
}

describe('the events of many live readers', () => {
  it('are those that each would get alone', () => {
    const events = eventsOf(true)
    expect(events).to.deep.equal(eventsOf(false))
    expect(events.map((text) => text.includes('é'))).to.deep.equal([false, true, false, true, false])
  })
})
