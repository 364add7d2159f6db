/**
 * What `produce` makes of lines and CSV as Windows, spreadsheets and editors save them.
 * Runs on: the test process.
 */
import { Readable } from 'node:stream'
import { expect } from 'chai'
import { inputLimits } from '#core/base/config/input-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { readRecords, type SourceOptions } from '#src/cli/records/record-source.js'
import { chunksOf, savedForms, utf16 } from '../../../support/saved-text.js'

type Options = Partial<SourceOptions>
const plain: SourceOptions = { topic: 't', format: 'lines', headers: [], nullIfEmpty: false, ignorePartition: false }
const latin1 = (bytes: string) => Buffer.from(bytes, 'latin1')

/** Each record as `KEY VALUE` or `VALUE`, then the error if there is one. */
async function readChunks(chunks: Buffer[], options: Options, shownAs: BufferEncoding = 'utf8'): Promise<string[]> {
  const results: string[] = []
  const shown = (part: unknown) => (Buffer.isBuffer(part) ? part.toString(shownAs) : String(part))
  await readRecords(
    Readable.from(chunks),
    { ...plain, ...options },
    {
      record: ({ key, value }) => void results.push(key === undefined ? shown(value) : `${shown(key)} ${shown(value)}`),
      chunk: () => Promise.resolve(),
    },
  ).catch((error: unknown) => results.push(`${(error as Error).message} | ${StreamBusError.from(error).remedy}`))
  return results
}

/** The result must be the same wherever the chunks are cut. */
async function read(input: Buffer | string, options: Options = {}, shownAs?: BufferEncoding): Promise<string[]> {
  const bytes = Buffer.from(input)
  const whole = await readChunks([bytes], options, shownAs)
  for (const chunkBytes of [1, 2, 3, 7]) {
    const cut = await readChunks(chunksOf(bytes, chunkBytes), options, shownAs)
    expect(cut, `${chunkBytes} bytes a chunk`).to.deep.equal(whole)
  }
  return whole
}

describe('lines for produce', () => {
  it('lose their byte order mark and CRLF, and are converted from UTF-16', async () => {
    for (const [name, bytes] of savedForms('zoë:tea\nzoë:\n\n')) {
      expect(await read(bytes, { keySeparator: ':', nullIfEmpty: true }), name).to.deep.equal(['zoë tea', 'zoë null'])
    }
    for (const [name, bytes] of savedForms('{"key":"é","value":1.10}\n\n{"key":"b","value":[ 1 ]}')) {
      expect(await read(bytes, { format: 'ndjson' }), name).to.deep.equal(['é 1.10', 'b [ 1 ]'])
    }
  })

  it('keep bytes that are not UTF-8', async () => {
    for (const line of ['caf\xe9', 'x\xff\xfe', '\0\0\0\0\x01\x06abc', 'a\0b', 'a\0b\0c', 'a\rb']) {
      expect(await read(latin1(`${line}\nnext\n`), {}, 'latin1')).to.deep.equal([line, 'next'])
    }
  })

  it('keep every byte with the encoding binary, and as raw input', async () => {
    const bytes = Buffer.from('\ufeffa\r\nb\r\n')
    expect(await read(bytes, { encoding: 'binary' })).to.deep.equal(['\ufeffa\r', 'b\r'])
    expect(await read(bytes, { format: 'raw' })).to.deep.equal(['\ufeffa\r\nb\r\n'])
  })

  it('are refused where the encoding or the line ends would be a guess', async () => {
    for (const format of ['lines', 'ndjson', 'csv'] as const) {
      for (const bytes of [utf16('one\ntwo\n', 'le'), utf16('一月\r\n二月\r\n', 'be'), utf16('only', 'le')]) {
        const [first] = await read(bytes, { format })
        expect(first).to.match(/UTF-16 without a byte order mark \| Add --encoding utf-16le.*Nothing was sent/)
      }
    }
    expect(await read(utf16('one\ntwo\n', 'le'), { encoding: 'utf-16le' })).to.deep.equal(['one', 'two'])
    expect((await read('one\rtwo\r')).join()).to.match(/^the lines of the input end with CR alone/)
  })

  it('of JSON are refused unless they are UTF-8 or their encoding is named', async () => {
    const bytes = latin1('{"key":"a","value":"tea"}\n{"key":"b","value":"caf\xe9 \x80"}\n')
    const [, error] = await read(bytes, { format: 'ndjson' })
    expect(error).to.match(/^line 2: the text is not UTF-8.*--encoding windows-1252.*up to line 1 were sent\.$/)
    expect(await read(bytes, { format: 'ndjson', encoding: 'windows-1252' })).to.deep.equal(['a tea', 'b café €'])
  })

  it('of JSON that are no records get a hint at plain produce', async () => {
    expect((await read('{"id":1}\n', { format: 'ndjson' }))[0]).to.match(/leave out --format ndjson\. Nothing was sent/)
  })

  it('are refused above the limit', async () => {
    const chunks = Array<Buffer>(inputLimits.lineBytes / 2 ** 20 + 1).fill(Buffer.alloc(2 ** 20, 'x'))
    expect((await readChunks(chunks, {}))[0]).to.contain('line 1 is longer than')
  })
})

describe('CSV for produce', () => {
  const csv = (input: Buffer | string, options: Options = {}) => read(input, { format: 'csv', ...options })
  const two = ['{"id":"007","name":"Zoë"}', '{"id":"1.10","name":""}']

  it('makes a JSON object of each row, in every encoding and with every usual separator', async () => {
    for (const separator of [',', ';', '\t', '|']) {
      for (const [name, bytes] of savedForms('id,name\n007,Zoë\n1.10,\n'.replaceAll(',', separator))) {
        expect(await csv(bytes), `${name} with ${separator}`).to.deep.equal(two)
      }
    }
  })

  const accepted: readonly (readonly [what: string, input: string | Buffer, expected: string[], options?: Options])[] =
    [
      ['CR as the line end', 'id,name\r007,Zoë\r1.10,', two],
      ['empty rows and columns', '\n,,\nid,name,\n\n007,Zoë,\n,,\n  \n1.10,\n\n', two],
      ['a line that names the separator', 'sep=:\r\nid:name\r\n007:Zoë\r\n1.10:\r\n', two],
      ['a given separator', 'id§name\n007§Zoë\n1.10§\n', two, { separator: '§' }],
      ['spaces after commas and around names', ' id , name \n007, "Zoë"\n1.10,\n', two],
      ['a key column in another case', 'ID\n1\n', ['1 {"ID":"1"}'], { keyColumn: 'id' }],
      ['a title', 'Stock, "all\n\nid;name\n007;Zoë\n1.10;\n', two, { skipLines: 1 }],
      ['given names', '007,Zoë\n1.10,\n', two, { columns: ['id', 'name'] }],
      ['Windows-1252', latin1('a\n\x80\xe9\n'), ['{"a":"€é"}'], { encoding: 'windows-1252' }],
      [
        'quotes',
        'a,b\n"x,\r\n""y""","""z"""\n5" disk,\\\n',
        ['{"a":"x,\\r\\n\\"y\\"","b":"\\"z\\""}', '{"a":"5\\" disk","b":"\\\\"}'],
      ],
      [
        'commas in a file of semicolons',
        'id;net, €\n1;2,50\n2;3\n',
        ['{"id":"1","net, €":"2,50"}', '{"id":"2","net, €":"3"}'],
      ],
      ['names that objects would reorder', 'b,2,1,__proto__\nw,x,y,z\n', ['{"b":"w","2":"x","1":"y","__proto__":"z"}']],
      ['a key column', 'a,é\n1,ü\n2,\n', ['ü {"a":"1","é":"ü"}', '{"a":"2","é":""}'], { keyColumn: 'é' }],
      ['a header alone', 'a,b', []],
      ['nothing', '', []],
    ]
  for (const [what, input, expected, options] of accepted) {
    it(`reads ${what}`, async () => expect(await csv(input, options)).to.deep.equal(expected))
  }

  const refused: readonly (readonly [input: string | Buffer, error: string, options?: Options])[] = [
    ['a,b\r\n"1\r\n",2\r\n\r\n3\r\n', 'line 5: the row has 1 cell, but the header has 2'],
    ['a,b\n1,2,3\n', 'line 2: the row has 3 cells, but the header has 2'],
    ['Stock\na;b\n1;2\n', 'line 2: the row has 2 cells, but the header has 1'],
    ['a,a\n1,2\n', 'line 1: two columns have the name "a"'],
    [',a\n0,x\n', 'line 2: column 1 has a value, but no name'],
    ['a;b,c\n1;2,3\n', 'line 1: the separator could be "," or ";"'],
    ['a,b\n1,2\n3,"x\n4,y\n', 'line 3: a quote is never closed'],
    ['a,b\n1,"x\n2,"y"\n', 'line 2: a quoted cell goes on after its closing quote'],
    [latin1('a,b\n1,caf\xe9\n'), 'line 2: the text is not UTF-8'],
    ['a,b\n1,2\n', 'line 1: there is no column "c"', { keyColumn: 'c' }],
  ]
  for (const [input, error, options] of refused) {
    it(`refuses with ${error}`, async () => expect((await csv(input, options)).at(-1)).to.contain(error))
  }

  it('refuses a row above the limit', async () => {
    const chunks = Array<Buffer>(inputLimits.csvRowBytes / 2 ** 20 + 1).fill(Buffer.alloc(2 ** 20, 'x'))
    const results = await readChunks([Buffer.from('a,b\n1,2\n3,"'), ...chunks], { format: 'csv' })
    expect(results[1]).to.match(/^line 3: the row is longer than 16777216 bytes.*up to line 2 were sent/)
  })
})
