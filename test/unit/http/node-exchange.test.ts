/**
 * The pieces of an answer on node:http keep their order, through the response or straight to its socket.
 * Runs on: the test process, with a server on loopback.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect } from 'chai'
import { NodeConnection } from '#src/broker/gateway/node-connection.js'
import { NodeExchange } from '#src/broker/gateway/node-exchange.js'
import { seedOfRun, withSeedAsync } from '../../../bench/support/random.js'

const pause = Symbol('pause')
type Step = string | Uint8Array | typeof pause

async function answer(exchange: NodeExchange, steps: readonly Step[]): Promise<void> {
  exchange.begin(200, { connection: 'close' })
  for (const step of [pause, ...steps] as const) {
    if (step === pause) await nextTurn()
    else exchange.write(step)
  }
  exchange.end()
}

async function bodyAfter(steps: readonly Step[]): Promise<string> {
  const server = createServer((request, response) => {
    void answer(new NodeExchange(request, response, new NodeConnection(request.socket, () => undefined)), steps)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  try {
    return await (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)).text()
  } finally {
    server.close()
  }
}

const numbersIn = (text: string): number[] => text.match(/\d+/g)!.map(Number)

describe('an answer in pieces on node:http', () => {
  it("doesn't let a short text overtake a long one, or bytes", async () => {
    expect(numbersIn(await bodyAfter(['1'.padEnd(5000), '2 ', pause, Buffer.from('3 '), '4 ']))).to.eql([1, 2, 3, 4])
  })

  it('arrives as it was written, with any mix of pieces', () =>
    withSeedAsync(seedOfRun(), 'npm test -- test/unit/http/node-exchange.test.ts', async (random) => {
      const texts = Array.from({ length: 500 }, (_, index) => `${index}é`.padEnd(random.pick([5, 4096, 4097, 70_000])))
      const steps = texts.flatMap((text): Step[] => {
        const piece = random.chance(0.2) ? Buffer.from(text) : text
        return random.chance(0.4) ? [piece, pause] : [piece]
      })
      const body = await bodyAfter(steps)
      expect(numbersIn(body)).to.eql([...texts.keys()])
      expect(body === texts.join(''), 'the same text').to.equal(true)
    }))
})
