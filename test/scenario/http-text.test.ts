/**
 * Bodies in the encodings and types that people send, and headers that aren't text, against a real broker.
 * Runs on: the test process, with the broker's workers.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { HttpClient, valuesOf } from '../support/http-client.js'
import { savedForms, utf16, utf32 } from '../support/saved-text.js'

const typed = (type: string) => ({ 'content-type': type })

describe('text over HTTP', () => {
  let broker: Broker
  let http: HttpClient
  let topicCount = 0
  before(async () => {
    broker = await startBroker({ temporary: true, port: 0 })
    http = new HttpClient(broker.port)
  })
  after(() => broker.close())

  async function stored(body: Buffer | string, type: string): Promise<any[]> {
    const name = `text-${topicCount++}`
    await http.ok('POST /v1/topics', utf16(`\ufeff{"name":"${name}"}`, 'le'), typed('application/json'))
    await http.ok(`POST /v1/topics/${name}/records`, body, typed(type))
    return (await http.ok(`GET /v1/topics/${name}/records`)).items
  }

  it('is read with a byte order mark, CRLF and in UTF-16', async () => {
    for (const [name, bytes] of savedForms('{"value":"é"}\n{"value":2}\n')) {
      expect(valuesOf(await stored(bytes, 'application/x-ndjson')), name).to.deep.equal(['é', 2])
    }
    for (const [name, bytes] of savedForms('[\n{"value":"é"}\n]\n')) {
      expect(valuesOf(await stored(bytes, 'application/json')), name).to.deep.equal(['é'])
    }
  })

  it('is JSON Lines under each of its names', async () => {
    for (const type of ['application/jsonl', 'application/ndjson', 'Application/X-JSONLines; charset=UTF-8']) {
      expect(await stored('{"value":1}\n{"value":2}', type), type).to.have.length(2)
    }
  })

  it('is read in its charset, or refused with the cause', async () => {
    const bytes = Buffer.from('{"value":"\x80"}', 'latin1')
    for (const type of ['application/json', 'application/jsonl']) {
      expect(valuesOf(await stored(bytes, `${type}; charset="windows-1252"`))).to.deep.equal(['€'])
      const unmarked = utf16('{"value":"é"}\n', 'be')
      expect(valuesOf(await stored(unmarked, `${type}; charset=UTF-16BE`))).to.deep.equal(['é'])
      const line = `POST /v1/topics/text-${topicCount - 1}/records`
      expect(await http.problem(line, unmarked, typed(type))).to.contain('UTF-16 without a byte order mark')
      expect(await http.problem(line, bytes, typed(type))).to.contain("isn't UTF-8")
      expect(await http.problem(line, utf32('\ufeff{"value":1}', 'le'), typed(type))).to.contain('is in UTF-32')
      expect(await http.problem(line, '{"value":1,"timestamp":1700000000000.00001}', typed(type))).to.contain(
        'timestamp is',
      )
    }
  })

  it('names lines that end with CR alone', async () => {
    await stored('{"value":1}\r\n', 'application/jsonl')
    const line = `POST /v1/topics/text-${topicCount - 1}/records`
    expect(await http.problem(line, '{"value":1}\r{"value":2}\r', typed('application/jsonl'))).to.contain('CR alone')
  })

  it('marks headers that are in base64, in both directions', async () => {
    const headers = { bytes: '/wAB', text: '/wAB' }
    const records = [
      { value: 1, headers, headerEncodings: { bytes: 'base64' } },
      { value: 2, headers },
    ]
    const [marked, plain] = await stored(JSON.stringify(records), 'application/json')
    expect(marked).to.deep.include(records[0])
    expect(plain).to.deep.include(records[1]).and.not.to.have.property('headerEncodings')
    const wrong = { value: 1, headers, headerEncodings: { other: 'base64' } }
    expect(await http.problem(`POST /v1/topics/text-${topicCount - 1}/records`, wrong)).to.contain('headerEncodings is')
  })
})
