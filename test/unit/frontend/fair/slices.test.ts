/**
 * Long work gives the same results in slices, also when other work runs between them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { runAtOnce, type Sliced } from '#core/base/queues/sliced.js'
import { anonymous } from '#core/frontend/auth/principal.js'
import { Account } from '#core/frontend/fair/account.js'
import { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import type { Call } from '#core/frontend/http/call.js'
import { hasManyLines, writeLongEvent } from '#core/frontend/http/sse.js'
import { messagesOf } from '#core/frontend/streams/stream-body.js'
import { WriteBudget } from '#core/frontend/streams/write-budget.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { eventLoop } from '#src/broker/gateway/event-loop.js'
import { readRecords } from '#src/broker/gateway/json-produce.js'
import { RequestFrame } from '#src/broker/gateway/json-requests.js'

const long = JSON.stringify(Array.from({ length: 8000 }, (_, index) => ({ '€𝄞': [index] })))
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

function inSlices<Result>(work: Sliced<Result>, between = (): unknown => undefined): Result {
  let [slice, count] = [work.next(), 1]
  for (; !slice.done; slice = work.next(), count++) between()
  expect(count, 'slices').to.be.greaterThan(4)
  return slice.value
}

function* produced(values: readonly string[]): Sliced<string[]> {
  const records = values.map((value) => `{"value":${value},"key":"k"}`).join()
  const frame = yield* new RequestFrame(Buffer.from(`{"records":[${records}],"op":"produce"}`)).scan()
  const reader = new RecordReader().over(new RecordBatchView((yield* readRecords(frame, 0, 1 << 20)).bytes))
  const stored: string[] = []
  while (reader.next()) stored.push(textOf(reader.value!))
  return stored
}

describe('work in slices', () => {
  it('builds the batch of a long JSON request', () => {
    const values = ['1', long, ...Array.from({ length: 2000 }, (_, index) => `${index}`)]
    expect(inSlices(produced(values), () => runAtOnce(produced(['[[2]]'])))).to.deep.equal(values)
  })

  it('splits a long append, and finds damage at its end', () => {
    const split = (...parts: Buffer[]) => inSlices(messagesOf('application/json', Buffer.concat(parts))).map(textOf)
    expect(split(Buffer.from(`[1,${long},2]`))).to.deep.equal(['1', long, '2'])
    expect(() => split(Buffer.from(`[${long.slice(0, -1)}}]`))).to.throw('not valid JSON')
    expect(() => split(Buffer.from(long), Buffer.of(0x80))).to.throw('UTF-8')
  })

  it("keeps the order of one account's appends, and lets another's overtake them", async () => {
    let nowMs = 0
    const budget = new WriteBudget(new ThreadGate({ ...eventLoop, nowMs: () => nowMs++ }))
    const [a, b] = [new Account('a'), new Account('b')]
    const written: string[] = []
    const write = (account: Account, json: string) =>
      budget.run({ principal: anonymous, account }, 'application/json', Buffer.from(json), async ({ length }) =>
        written.push(`${account.name} ${length}`),
      )
    await Promise.all([write(a, long), write(a, '1'), write(b, '1')])
    expect(written.splice(0)).to.deep.equal(['b 1', 'a 8000', 'a 1'])
    const underQuota = () => a.limitedBy({ spend: () => undefined })
    await Promise.all([write(underQuota(), long), write(underQuota(), '1')])
    expect(written).to.deep.equal(['a 8000', 'a 1'])
  })

  it('holds no memory for a long event before its turn', () => {
    const held: number[] = []
    writeLongEvent({ holdBody: (bytes: number) => void held.push(bytes) } as Call, 'data', '\n'.repeat(1e5), '7').next()
    expect(held).to.deep.equal([])
  })

  it('writes an event of many lines at once, wherever its slices end', () => {
    const data = '\r\n é\r\r'.repeat(35_000)
    const pieces: Buffer[] = []
    const call = { holdBody: () => undefined, write: (piece: string) => pieces.push(Buffer.from(piece)) }
    expect(hasManyLines(Buffer.from(data))).to.equal(true)
    inSlices(writeLongEvent(call as unknown as Call, 'data', data, '7'), () => expect(pieces).to.have.length(0))
    const expected = `event: data\ndata:${'\ndata:  é\ndata:\ndata:'.repeat(35_000)}\nid: 7\n\n`
    expect(textOf(Buffer.concat(pieces)) === expected).to.equal(true)
  })
})
