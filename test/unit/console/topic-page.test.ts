/**
 * What the pages of a topic decide without a browser: places, columns, conditions, the paper, scales of charts.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { startOfText } from '#core/client/start-text.js'
import { topicConfigRows } from '#core/base/config/topic-config.js'
import { settingProblem } from '../../../console/parts/setting-text.js'
import { fieldNames, likelyField, scaleOf, someOf } from '../../../console/topic/chart-data.js'
import { cellText, Columns, columnsWithin, fieldsOf } from '../../../console/topic/columns.js'
import { withCondition } from '../../../console/topic/condition.js'
import { jsonFields, partsOf } from '../../../console/topic/json-text.js'
import { RecordWindow } from '../../../console/topic/record-window.js'
import { consumeOptions, otherReadingOf, recordPlaceText, startPlaceOf } from '../../../console/topic/place.js'
import { bytesOf, draftOf } from '../../../console/topic/draft.js'
import type { Gap, ShownRecord } from '../../../console/topic/records.js'
import { SearchPace } from '../../../console/topic/search.js'

function record(offset: number, value: unknown = offset, partition = 0): ShownRecord {
  const bytes = new TextEncoder().encode(typeof value === 'string' ? value : JSON.stringify(value))
  const field = { bytes, sizeBytes: bytes.length }
  return { kind: 'record', topic: 't', partition, offset, timestampMs: offset, key: null, value: field, headers: [] }
}

describe('a place in a topic', () => {
  const nowMs = Date.parse('2026-12-17T12:00:00Z')
  const place = (text: string, partitionCount = 200) => startPlaceOf(text, nowMs, true, partitionCount)

  it('is a time, an offset or an end', () => {
    expect(place('')).to.deep.equal({ kind: 'latest' })
    expect(place('earliest')).to.deep.equal({ kind: 'earliest' })
    expect(place('-15m')).to.deep.equal({ kind: 'time', timestampMs: nowMs - 900_000 })
    expect(place('09:30')).to.deep.equal({ kind: 'time', timestampMs: nowMs - 2.5 * 3_600_000 })
    expect(place('13:00'), 'yesterday').to.deep.equal({ kind: 'time', timestampMs: nowMs - 23 * 3_600_000 })
    expect(place('2026-12-16')).to.deep.equal({ kind: 'time', timestampMs: nowMs - 36 * 3_600_000 })
    expect(place('3:81204')).to.deep.equal({ kind: 'record', partition: 3, offset: 81_204 })
    expect(() => place('soon')).to.throw('“soon” is not a place in a topic')
  })

  it('is a time of day with one digit unless that partition exists, and names the other reading', () => {
    expect(place('9:30', 9)).to.deep.equal(place('09:30'))
    expect(place('9:30', 10)).to.deep.equal({ kind: 'record', partition: 9, offset: 30 })
    const others = ['9:30', '09:30', '12:30', '13:30', '3:81204'].map((text) => otherReadingOf(text, 13))
    expect(others).to.deep.equal(['09:30', undefined, '12:030', undefined, undefined])
  })

  it('is never a day that the calendar lacks, nor on the command line', () => {
    for (const text of ['2027-02-29', '2027-02-30 10:00', '2027-04-31T10:00Z', '2027-13-01', '2027-01-01 25:00']) {
      expect(() => place(text)).to.throw(`there is no such time as “${text}”`)
      expect(startOfText(text, nowMs), text).to.equal(undefined)
    }
    expect(place('2028-02-29 10:00')).to.deep.equal({ kind: 'time', timestampMs: Date.UTC(2028, 1, 29, 10) })
    expect(startOfText('2027-03-01T00:30+02:00', nowMs)).to.deep.equal({ timestampMs: Date.UTC(2027, 1, 28, 22, 30) })
  })

  it('names a record so that it is not taken for a time of day', () => {
    for (const [partition, offset] of [
      [3, 7],
      [10, 30],
      [12, 0],
      [23, 59],
      [100, 81_204],
    ] as const) {
      expect(place(recordPlaceText(partition, offset))).to.deep.equal({ kind: 'record', partition, offset })
    }
    expect(consumeOptions(place('3:81204'))).to.equal('--partition 3 --from 81204')
  })
})

describe('columns of records', () => {
  it('are the fields that most records share, with every digit as it was written', () => {
    const columns = new Columns()
    const orders = [
      '{"order":12345678901234567890,"total":14,"at":{"city":"Lyon"},"items":[{"a":1},2]}',
      '{"order":2,"total":9.54,"at":{"city":"Rome","x":{"y":1}},"items":[],"odd":true}',
      '{"order":3,"total":1.5,"at":{"city":"Oslo"},"items":["\\"]"]}',
    ].map((text, offset) => record(offset, text))
    columns.see(orders)
    expect(columns.list.map(({ name, isNumber }) => `${name} ${isNumber}`)).to.deep.equal([
      'order true',
      'total true',
      'at.city false',
      'items false',
    ])
    const cells = orders.map((one) => columns.list.map((column) => cellText(fieldsOf(one)!.get(column.name)!, column)))
    expect(cells).to.deep.equal([
      ['12345678901234567890', '14.00', 'Lyon', '[{"a":1}, 2]'],
      ['2', '9.54', 'Rome', '[]'],
      ['3', '1.50', 'Oslo', '["\\"]"]'],
    ])
    expect(columnsWithin(columns.list, 35).map(({ name }) => name)).to.deep.equal(['order', 'total'])
  })

  it('give spare room to lists, which displace no other column', () => {
    const columns = new Columns()
    columns.see([record(0, { items: ['x'.repeat(60)], note: 'y'.repeat(30), id: 1 })])
    const widthsWithin = (characters: number) => columnsWithin(columns.list, characters).map(({ width }) => width)
    expect(widthsWithin(49)).to.deep.equal([12, 28, 2])
    expect(widthsWithin(80)).to.deep.equal([41, 30, 2])
    expect(widthsWithin(200)).to.deep.equal([64, 30, 2])
  })

  it('change with the topic, and are none for what is not JSON', () => {
    const columns = new Columns()
    columns.see([record(0, 'plain'), record(1, [1])])
    expect(columns.list).to.deep.equal([])
    columns.see(Array.from({ length: 60 }, (_, offset) => record(offset, { a: 1 })))
    columns.see(Array.from({ length: 60 }, (_, offset) => record(offset, { b: 1 })))
    expect(columns.list.map(({ name }) => name)).to.deep.equal(['b'])
  })

  it('survive JSON that ends anywhere', () => {
    const text = '{"a":{"b":[1,{"c":2}],"d":"x"},"e":-1.5e3,"f":{"g":{"h":1}}}'
    for (let end = 1; end <= text.length; end++) jsonFields(partsOf(text.slice(0, end), true)!)
    const names = jsonFields(partsOf(text)!).map(({ name, text: value }) => `${name}=${value}`)
    expect(names).to.deep.equal(['a.b=[1, {"c":2}]', 'a.d=x', 'e=-1.5e3', 'f.g={"h":1}'])
  })
})

describe('the paper of a page of messages', () => {
  const whole = [{ topic: 't', partition: 0, startOffset: 0, endOffset: 100 }]
  const records = (start: number, end: number) => Array.from({ length: end - start }, (_, at) => record(start + at))

  it('knows what comes before and after its lines, whatever it forgets', () => {
    const recordWindow = new RecordWindow([{ topic: 't', partition: 0, offset: 50 }])
    recordWindow.addBefore(records(40, 50), recordWindow.before(whole), [{ ...whole[0]!, endOffset: 40 }])
    recordWindow.append(records(50, 60))
    expect(recordWindow.before(whole)).to.deep.equal([{ ...whole[0], endOffset: 40 }])
    expect(recordWindow.after(whole)).to.deep.equal([{ ...whole[0], startOffset: 60 }])
    expect(recordWindow.firstNumber).to.equal(-10)
    recordWindow.trimStart(15, 1e9)
    expect(recordWindow.before(whole)).to.deep.equal([{ ...whole[0], endOffset: 45 }])
    expect(recordWindow.trimEnd(10, 1e9)).to.equal(true)
    expect(recordWindow.nextOffsets('t')).to.deep.equal({ 0: 55 })
    expect(recordWindow.firstNumber).to.equal(-5)
    expect(recordWindow.lines).to.have.length(10)
  })

  it('puts records in the place of a gap, and what follows keeps its number', () => {
    const recordWindow = new RecordWindow([{ topic: 't', partition: 0, offset: 0 }])
    const spans = [{ topic: 't', partition: 0, startOffset: 0, endOffset: 5 }]
    const gap: Gap = { kind: 'gap', count: 5, spans, timestampMs: 0, error: undefined }
    recordWindow.append([gap, record(5)])
    recordWindow.replace(gap, records(0, 5))
    expect(recordWindow.lines.map((line) => line.kind === 'record' && line.offset)).to.deep.equal([0, 1, 2, 3, 4, 5])
    expect(recordWindow.firstNumber + 5).to.equal(1)
  })
})

describe('a search', () => {
  it('looks at the newest records first, then at larger parts, and reaches the first record', () => {
    const pace = new SearchPace()
    let spans = [
      { topic: 't', partition: 0, startOffset: 0, endOffset: 3_000_000 },
      { topic: 't', partition: 1, startOffset: 10, endOffset: 300_010 },
    ]
    let parts = 0
    while (spans.length > 0) {
      const next = pace.next(spans)
      for (const [index, part] of next.entries()) expect(part.endOffset).to.equal(spans[index]!.endOffset)
      spans = spans
        .map((span, index) => ({ ...span, endOffset: next[index]!.startOffset }))
        .filter(({ startOffset, endOffset }) => startOffset < endOffset)
      pace.took(100, 0)
      expect(++parts).to.be.below(12)
    }
  })
})

describe('a chart', () => {
  it('draws what goes up and down, not ids', () => {
    const dots = Array.from({ length: 40 }, (_, index) => ({
      timeMs: index,
      numbers: { id: 100 + index, count: index % 3, total: (index % 7) + 0.5 },
    }))
    expect(fieldNames(dots)).to.deep.equal(['id', 'count', 'total'])
    expect(likelyField(dots, ['id', 'count', 'total'])).to.equal('total')
    expect(likelyField(dots, ['id'])).to.equal('id')
    expect(likelyField([], [])).to.equal(undefined)
  })

  it('has round ends, begins at 0 unless the values are far from it, and ignores a few very high ones', () => {
    const upTo = (low: number, high: number) => Array.from({ length: 101 }, (_, at) => low + ((high - low) * at) / 100)
    expect(scaleOf([...upTo(0, 170), 1e9])).to.deep.equal({ low: 0, high: 200 })
    expect(scaleOf(upTo(0, 500))).to.deep.equal({ low: 0, high: 600 })
    expect(scaleOf(upTo(47, 54))).to.deep.equal({ low: 46, high: 54 })
    expect(scaleOf(upTo(-20, 20)).low).to.be.at.most(-19)
    expect(scaleOf([5]).high).to.be.above(5)
    expect(scaleOf([0])).to.deep.equal({ low: 0, high: 1 })
  })
})

describe('some records of a part of the time', () => {
  const spans = [0, 1, 2].map((partition) => ({ topic: 't', partition, startOffset: 100, endOffset: 1100 }))

  it('are of all partitions, at different places', () => {
    const some = someOf(spans, 30)
    expect(some.map(({ startOffset, endOffset }) => endOffset - startOffset)).to.deep.equal([10, 10, 10])
    expect(some.map(({ startOffset }) => startOffset)).to.deep.equal([265, 595, 925])
  })

  it('are all if there are fewer, and none of an empty one', () => {
    expect(someOf(spans, 5000)).to.deep.equal(spans)
    expect(someOf([{ ...spans[0]!, endOffset: 100 }], 10)).to.deep.equal([])
  })
})

describe('a setting that somebody types', () => {
  const problem = (name: keyof typeof topicConfigRows, text: string) => settingProblem(text, topicConfigRows[name])

  it('is refused with the mistake, and with what would be right', () => {
    for (const text of ['7 d', '12h', '0.5 d', '604800000', '-1', 'no limit', ' 2 d ']) {
      expect(problem('retention.ms', text), text).to.equal(undefined)
    }
    expect(problem('retention.ms', '2 weks')).to.equal('“2 weks” is not a time. Write it like 7 d or 12 h, or no limit')
    expect(problem('retention.bytes', '2 G')).to.equal(
      '“2 G” is not a size. Write it like 1 GiB or 64 KiB, or no limit',
    )
    expect(problem('retention.ms', '-5 d')).to.match(/^-5 d is too small: /)
    expect(problem('cleanup.policy', 'remove')).to.equal(
      '“remove” isn’t allowed; use delete or compact or compact,delete or delete,compact',
    )
  })
})

describe('a condition', () => {
  it('is added to an expression, and to words as one', () => {
    const add = (filter: string) => withCondition(filter, 'value.a == 1')
    expect(add(' ')).to.equal('value.a == 1')
    expect(add('value.b > 2')).to.equal('value.b > 2 && value.a == 1')
    expect(add('key == "x" || key == "y"')).to.equal('(key == "x" || key == "y") && value.a == 1')
    const word = (text: string) => `(text.lowerAscii().contains("${text}") || key.lowerAscii().contains("${text}"))`
    expect(add('Rome "two == Apples"')).to.equal(`${word('rome')} && ${word('two == apples')} && value.a == 1`)
  })
})

describe('a field of the form that writes a record', () => {
  const draft = (bytes: Uint8Array, room: 'line' | 'lines') => draftOf({ bytes, sizeBytes: bytes.length }, room)
  const utf8 = (text: string) => new TextEncoder().encode(text)

  it('gives back the bytes that it was filled with, and holds nothing that a browser would alter', async () => {
    const texts = fc.string({ unit: fc.constantFrom('a', 'é', ' ', '\r', '\n', '\r\n', '\0', '\ufeff') }).map(utf8)
    await fc.assert(
      fc.property(fc.oneof(fc.uint8Array(), texts), fc.constantFrom('line', 'lines'), (bytes, room) => {
        const shown = draft(bytes, room)
        expect([...bytesOf(shown, 'it')!]).to.deep.equal([...bytes])
        expect(shown.text).not.to.match(room === 'line' ? /[\r\n]/ : /\r/)
      }),
    )
    expect(bytesOf(draftOf(null, 'line'), 'it')).to.equal(null)
  })

  it('is text wherever that is possible', () => {
    const formats = ['a\tb\n', 'a\r\nb', 'a\r\nb\n', '\0'].map((text) => draft(utf8(text), 'lines').format)
    expect(formats).to.deep.equal(['text', 'CRLF', 'hex', 'hex'])
  })

  it('refuses what is not hex', () => {
    expect([...bytesOf({ format: 'hex', text: '00Ff\n10' }, 'the key')!]).to.deep.equal([0, 255, 16])
    expect(() => bytesOf({ format: 'hex', text: '00 f' }, 'the key')).to.throw('“f” in the key is not hex')
    expect(() => bytesOf({ format: 'hex', text: '0x10' }, 'the key')).to.throw('“0x” in the key is not hex')
  })
})
