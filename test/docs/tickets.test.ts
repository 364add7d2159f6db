/**
 * docs/using/tickets.md from top to bottom, against the broker that it starts.
 * Runs on: the test process; the broker and the commands as processes of their own.
 */
import { expect } from 'chai'
import { freePort } from '#src/tools/bench/free-port.js'
import { signTicket } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { readText } from '../tidy/source-tree.js'
import { blocksOf } from './page-blocks.js'
import { PageRoom } from './page-room.js'

describe('docs/using/tickets.md', () => {
  let room: PageRoom
  let port: number
  let blocks: string[]
  const get = (path: string, ticket = '') =>
    fetch(`http://127.0.0.1:${port}${path}`, { headers: { authorization: `Bearer ${ticket}` } })

  before(async () => {
    room = await PageRoom.open()
    port = await freePort()
    const page = readText('docs/using/tickets.md').replaceAll('9410', String(port))
    blocks = blocksOf('docs/using/tickets.md', page).map(({ text }) => text)
    await room.run(`unset STREAMBUS_PORT STREAMBUS_DATA_FOLDER\n${blocks[0]!.trimEnd()} &\n`)
    await until('the broker is ready', async () => (await get('/health/ready').catch(() => undefined))?.ok)
  })
  after(() => room.close())

  it("opens Ada's streams and not Bob's", async () => {
    expect((await room.run(blocks[1]!)).stdout).to.match(/^buy tea.*"status": ?403/s)
  })

  it('signs a ticket that opens nothing but streams', async () => {
    const program = `process.env.STREAMBUS_TOKEN = ${JSON.stringify(room.readFile('app.token'))}\n${blocks[2]}`
    const ticket = (await room.runProgram(program, 'mjs')).stdout.trim()
    expect(await (await get('/v1/stream/users/ada/notes', ticket)).text()).to.equal('buy tea')
    const others = ['topics', 'topics/streams/records', 'topics/streams/keys', 'groups', 'cluster', '../metrics']
    for (const path of others) expect((await get(`/v1/${path}`, ticket)).status, path).to.be.oneOf([401, 403])
  })

  it('ends an open read with its ticket', async () => {
    const ticket = await signTicket({ token: room.readFile('app.token'), prefix: 'users/ada/', expiresIn: '1s' })
    const path = '/v1/stream/users/ada/notes?offset=-1&live=sse'
    await (await get(path, ticket)).text().catch(() => undefined)
    expect(await (await get(path, ticket)).text()).to.contain('the ticket expired at')
  })
})
