/**
 * Users' text in the encodings that editors and shells save it in.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { settingsText, TextReader, utf8Of } from '#core/base/text/text-reader.js'
import { chunksOf, savedForms, utf16, utf32 } from '../../support/saved-text.js'

const text = 'name: Zoë\n上海: 😀\n'
const latin1 = (bytes: string) => Buffer.from(bytes, 'latin1')

describe('TextReader', () => {
  it('returns the same UTF-8 wherever the chunks are cut', () => {
    for (const [name, bytes] of savedForms(text)) {
      for (let chunkBytes = 1; chunkBytes <= bytes.length; chunkBytes++) {
        const reader = new TextReader({ what: 'it' })
        const read = Buffer.concat([...chunksOf(bytes, chunkBytes).map((chunk) => reader.push(chunk)), reader.finish()])
        expect(read.toString().replaceAll('\r\n', '\n'), `${name}, ${chunkBytes} bytes a chunk`).to.equal(text)
      }
    }
  })

  it('follows the encoding that it is given, whatever text without a mark looks like', () => {
    const read = (bytes: Uint8Array, encoding: string) =>
      Buffer.from(new TextReader({ what: 'it', encoding, mayBeBinary: true }).finish(bytes)).toString()
    expect(read(utf16('一月\n二月\n', 'be'), 'utf-16be')).to.equal('一月\n二月\n')
    expect(read(latin1('a\0b\n'), 'utf-8')).to.equal('a\0b\n')
    expect(read(latin1('a\0\0\0b\0\0\0'), 'latin1')).to.equal('a\0\0\0b\0\0\0')
  })

  it('returns a short first line without waiting for more', () => {
    expect(new TextReader({ what: 'it', mayBeBinary: true }).push(Buffer.from('a\n'))).to.have.length(2)
  })

  it('names UTF-32, and UTF-16 that is damaged or has no mark', () => {
    for (const order of ['le', 'be'] as const) {
      expect(() => utf8Of(utf32(`\ufeff${text}`, order), 'it')).to.throw('it is in UTF-32')
      for (const unmarked of [text, '{}', '上海\n']) {
        expect(() => utf8Of(utf16(unmarked, order), 'it')).to.throw('UTF-16 without a byte order mark')
      }
      const damaged = `it is not valid UTF-16${order.toUpperCase()}`
      expect(() => utf8Of(utf16('\ufeffa\ud83d\n', order), 'it')).to.throw(damaged)
      expect(() => utf8Of(utf16(`\ufeff${text}`, order).subarray(0, -1), 'it')).to.throw(damaged)
    }
  })

  it('uses a charset only for bytes that are not UTF-8', () => {
    const read = (bytes: Buffer, charset: string) => Buffer.from(utf8Of(bytes, 'it', charset)).toString()
    expect(read(latin1('caf\xe9 \x80'), 'windows-1252')).to.equal('café €')
    expect(read(Buffer.from('café'), 'iso-8859-1')).to.equal('café')
    expect(() => read(latin1('caf\xe9'), 'martian')).to.throw('its charset is unknown')
  })
})

describe('settingsText', () => {
  it('ends every line with LF', () => {
    for (const [name, bytes] of [...savedForms(text), ['CR', Buffer.from(text.replaceAll('\n', '\r'))] as const]) {
      expect(settingsText(bytes, 'it'), name).to.equal(text)
    }
  })

  it('refuses bytes that are not UTF-8, except in comments or with a fallback', () => {
    expect(() => settingsText(latin1('# f\xfcr\na: caf\xe9\n'), 'it')).to.throw('line 2 of it is not UTF-8')
    expect(settingsText(latin1('a: 1 # f\xfcr\n'), 'it')).to.match(/^a: 1 #/)
    expect(settingsText(latin1('a=caf\xe9\n'), 'it', 'latin1')).to.equal('a=café\n')
  })
})
