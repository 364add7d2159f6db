/**
 * Who gets a connection when there are too many: by principal, by address, and with a reserve for admins.
 * Runs on: the test process, over fake shards.
 */
import { expect } from 'chai'
import { backoffMs, reconnectBackoff } from '#core/client/backoff.js'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import {
  writeAuthenticateRequest,
  writeDeleteTopicRequest,
  writeHelloRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { ConnectionLimits } from '#core/frontend/connections/connection-limits.js'
import { exposureOf, whyPreferWs } from '#src/broker/gateway/front-end-rule.js'
import { UnauthenticatedConnections } from '#core/frontend/connections/unauthenticated-connections.js'
import { anonymous, Principal, type Role } from '#core/frontend/auth/principal.js'
import { RefusalLog } from '#core/frontend/connections/refusal-log.js'
import { TokenTable } from '#core/frontend/auth/token-table.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { codeOf, frontEnds, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'
import { Random } from '../../../bench/support/random.js'

const binary = 'streambus.v1'
const json = 'streambus.json.v1'
const tooMany = codeOf('TOO_MANY_CONNECTIONS')
const tokens = { admin: createToken(), scraper: createToken(), shop: createToken() }
const entryOf = (name: keyof typeof tokens, roles: readonly Role[]) => ({
  name,
  roles,
  topics: ['t'],
  tokenHash: tokens[name].tokenHash,
  certificateName: undefined,
})
const table = new TokenTable(
  [entryOf('admin', ['admin']), entryOf('scraper', ['metrics']), entryOf('shop', ['consume'])],
  tokenHashing,
)

for (const frontEnd of frontEnds) {
  describe(`connection limits (${frontEnd})`, () => {
    let fixture: GatewayFixture
    const open = async (config: Record<string, number>): Promise<void> => {
      fixture = await GatewayFixture.open({ config: { frontEnd, ...config }, tokens: table })
    }
    afterEach(() => fixture.close())

    async function refused(client: RawClient): Promise<string> {
      expect((await client.closed).code).to.equal(4503)
      expect(client.failure()?.code).to.equal(tooMany)
      return client.failure()!.message
    }

    it('leave half of the connections to others, and some for admins when all are taken', async () => {
      await open({ maxConnections: 4 })
      for (const protocol of [binary, json]) await fixture.authenticate(tokens.scraper.token, protocol)
      const third = await fixture.dial([binary])
      void third.greet(tokens.scraper.token)
      expect(await refused(third)).to.contain('scraper has 2 open connections; maxConnectionsPerPrincipal')
      for (const protocol of [binary, json]) {
        expect((await fixture.authenticate(tokens.shop.token, protocol)).principal).to.equal('shop')
      }
      for (let count = 0; count < fixedLimits.adminConnections; count++) {
        expect((await fixture.authenticate(tokens.admin.token)).principal).to.equal('admin')
      }
      const last = await fixture.dial([json])
      last.sendJson({ op: 'hello', token: tokens.admin.token })
      expect(await refused(last)).to.contain('20 connections are open; maxConnections allows no more')
    })

    it('carry out nothing for a connection that is refused', async () => {
      await open({ maxConnections: 1 })
      await fixture.authenticate(tokens.shop.token)
      const second = await fixture.dial([binary])
      const writer = new FrameWriter()
      void second.put(writer, 'Hello', (body) => writeHelloRequest(body, { protocolVersion: 1, clientName: '' }))
      const authenticate = { mechanism: 'TOKEN', token: tokens.shop.token }
      void second.put(writer, 'Authenticate', (body) => writeAuthenticateRequest(body, authenticate))
      void second.put(writer, 'DeleteTopic', (body) => writeDeleteTopicRequest(body, { name: 't' }))
      second.send(writer.view())
      await refused(second)
      expect(fixture.audit.map(({ operation }) => operation)).to.deep.equal(['Authenticate'])
    })

    it('give the place of a connection that has ended to another', async () => {
      await open({ maxConnections: 2 })
      const { client } = await fixture.authenticate(tokens.shop.token)
      client.ws.close()
      await client.closed
      while (fixture.gateway.connectionCount > 0) await new Promise((resolve) => setImmediate(resolve))
      expect((await fixture.authenticate(tokens.shop.token)).principal).to.equal('shop')
    })

    it('close the newcomers of a flood, not those of other addresses', async () => {
      await open({ maxUnauthenticatedConnections: 5 })
      const slow = [await fixture.dial([binary], {}, { localAddress: '127.0.0.2' })]
      const flood: RawClient[] = []
      for (let count = 0; count < 12; count++) flood.push(await fixture.dial([binary]))
      slow.push(await fixture.dial([binary], {}, { localAddress: '127.0.0.3' }))
      for (const client of flood.slice(3)) await refused(client)
      for (const client of [...slow, ...flood.slice(0, 3)])
        expect((await client.greet(tokens.shop.token)).error).to.equal(undefined)
    })

    if (frontEnd === 'uws') {
      it('let only so many frames of newcomers lie in memory', async () => {
        await open({ maxFrameBytes: 64 << 20 })
        const silent: RawClient[] = []
        for (let count = 0; count < 5; count++) silent.push(await fixture.dial([binary]))
        await refused(silent[4]!)
        expect((await silent[0]!.greet(tokens.shop.token)).error).to.equal(undefined)
      })
    } else {
      it('close the idle sockets of a flood before they lock other addresses out', async () => {
        await open({ maxUnauthenticatedConnections: 1 })
        const { connect } = await import('node:net')
        const sockets = Array.from({ length: 300 }, () => connect(fixture.gateway.port, '127.0.0.1'))
        await Promise.all(sockets.slice(257).map((socket) => new Promise((resolve) => socket.once('close', resolve))))
        const other = await fixture.authenticate(tokens.shop.token, binary, { localAddress: '127.0.0.2' })
        expect(other.principal).to.equal('shop')
        const refusals = /^streambus_connections_refused_total\{reason="connections"\} (\d+)$/m
        expect(Number(refusals.exec(Buffer.from(fixture.gateway.health.scrape()).toString())?.[1])).to.equal(44)
        for (const socket of sockets) socket.destroy()
      })
    }
  })
}

describe('ConnectionLimits', () => {
  const shop = new Principal({ name: 'shop', roles: ['produce'], topics: ['*'] }, 'a')
  const other = new Principal({ name: 'other', roles: ['produce'], topics: ['*'] }, 'b')

  it('follow the configuration while the broker runs', () => {
    const config = { maxConnections: 10, maxConnectionsPerPrincipal: 1, maxConnectionsPerAddress: 1 }
    const connectionLimits = new ConnectionLimits<number>(config)
    expect(connectionLimits.admit(1, shop, '10.0.0.1')).to.equal(undefined)
    expect(connectionLimits.admit(2, shop, '10.0.0.2')?.message).to.contain('maxConnectionsPerPrincipal')
    expect(connectionLimits.admit(2, other, '10.0.0.1')?.message).to.contain('maxConnectionsPerAddress')
    Object.assign(config, { maxConnectionsPerPrincipal: 2, maxConnectionsPerAddress: 3 })
    expect(connectionLimits.admit(2, shop, '10.0.0.2')).to.equal(undefined)
    expect(connectionLimits.admit(3, other, '10.0.0.1')).to.equal(undefined)
  })

  it('leave file descriptors for everything else, whatever the configuration says', () => {
    const connectionLimits = new ConnectionLimits<number>(brokerConfigOf({ maxConnections: 100 }), 2)
    expect(connectionLimits.admit(1, anonymous, '127.0.0.1')).to.equal(undefined)
    expect(connectionLimits.admit(2, anonymous, '127.0.0.1')).to.equal(undefined)
    const refusal = connectionLimits.admit(3, anonymous, '127.0.0.1')
    expect(refusal?.message).to.contain('2 connections are open; the limit of open files')
    expect(refusal?.remedy).to.equal(
      'Close some, or raise the limit of open files (LimitNOFILE= of systemd, ulimit -n).',
    )
  })

  it('limit an address, and an IPv6 network as one, but not this machine', () => {
    const connectionLimits = new ConnectionLimits<number>(
      brokerConfigOf({ maxConnections: 100, maxConnectionsPerAddress: 1 }),
    )
    expect(connectionLimits.admit(1, anonymous, '10.0.0.1')).to.equal(undefined)
    expect(connectionLimits.admit(2, anonymous, '10.0.0.1')?.message).to.contain('10.0.0.1 has 1 open connections')
    expect(connectionLimits.admit(3, anonymous, '2001:db8::1')).to.equal(undefined)
    expect(connectionLimits.admit(4, anonymous, '2001:db8::2')?.name).to.equal('TOO_MANY_CONNECTIONS')
    for (let id = 10; id < 50; id++) expect(connectionLimits.admit(id, anonymous, '127.0.0.1')).to.equal(undefined)
  })

  it('count a connection that authenticates again for its new principal only', () => {
    const connectionLimits = new ConnectionLimits<number>(brokerConfigOf({ maxConnectionsPerPrincipal: 1 }))
    expect(connectionLimits.admit(1, shop, '127.0.0.1')).to.equal(undefined)
    expect(connectionLimits.admit(1, shop, '127.0.0.1')).to.equal(undefined)
    expect(connectionLimits.admit(1, other, '127.0.0.1')).to.equal(undefined)
    expect(connectionLimits.admit(2, shop, '127.0.0.1')).to.equal(undefined)
    expect(connectionLimits.admit(3, other, '127.0.0.1')?.name).to.equal('TOO_MANY_CONNECTIONS')
    connectionLimits.delete(1)
    expect(connectionLimits.admit(3, other, '127.0.0.1')).to.equal(undefined)
  })
})

describe('RefusalLog', () => {
  it('has a few lines for each address and reason, and one a second at most', () => {
    const lines: string[] = []
    const log = new RefusalLog({ info: (line) => void lines.push(line) })
    for (let count = 0; count < 100; count++) log.add('origin', '10.0.0.1', 'why', count * 1000)
    expect(lines).to.have.length(7)
    expect(lines[0]).to.equal('refused a connection from 10.0.0.1: why')
    expect(lines[6]).to.equal('refused a connection from 10.0.0.1: why (64 times by now)')
    for (let count = 0; count < 100; count++) log.add('origin', `10.0.1.${count}`, 'why', 200_000 + count)
    expect(lines).to.have.length(8)
    log.add('host', '10.0.0.1', 'x'.repeat(1000), 300_000)
    expect(lines[8]).to.have.length.below(400)
  })
})

describe('UnauthenticatedConnections', () => {
  const patienceMs = fixedLimits.unauthenticatedGraceMs

  it('lose the newest of the address with the most, or its oldest once that has waited too long', () => {
    const newcomers = new UnauthenticatedConnections<string>()
    newcomers.add('a1', '10.0.0.1', 0)
    newcomers.add('a2', '10.0.0.1', 1)
    newcomers.add('b1', '10.0.0.2', 2)
    expect(newcomers.surplus(patienceMs - 1)).to.equal('a2')
    expect(newcomers.surplus(patienceMs)).to.equal('a1')
    newcomers.delete('a1', '10.0.0.1')
    newcomers.delete('a1', '10.0.0.1')
    expect(newcomers.count).to.equal(2)
    // All have one connection: the newest is the one that just came.
    expect(newcomers.surplus(3)).to.equal('b1')
    newcomers.delete('a2', '10.0.0.1')
    newcomers.delete('b1', '10.0.0.2')
    expect(newcomers.surplus(3)).to.equal(undefined)
  })

  for (const [where, addressOf] of [
    ['one address', () => '10.0.0.1'],
    ['an address each', (client: number) => `10.0.${client >> 8}.${client & 255}`],
  ] as const) {
    it(`all get in when hundreds return at once from ${where}`, () => {
      const random = new Random(1)
      const newcomers = new UnauthenticatedConnections<number>()
      const handshakes = new Map<number, number>()
      const attempts = new Array<number>(400).fill(0)
      const returnAtMs = attempts.map(() => random.below(100))
      let nowMs = 0
      for (let left = attempts.length; left > 0; nowMs += 10) {
        expect(nowMs, `${left} clients are still waiting`).to.be.below(60_000)
        for (const [client, atMs] of returnAtMs.entries()) {
          if (atMs > nowMs) continue
          returnAtMs[client] = Number.POSITIVE_INFINITY
          handshakes.set(client, 0)
          newcomers.add(client, addressOf(client), nowMs)
          const surplus = newcomers.count > 20 ? newcomers.surplus(nowMs) : undefined
          if (surplus === undefined) continue
          newcomers.delete(surplus, addressOf(surplus))
          handshakes.delete(surplus)
          returnAtMs[surplus] = nowMs + backoffMs(attempts[surplus]!++, reconnectBackoff, random.below(1000) / 1000)
        }
        // The broker works on all handshakes in turn: together they take 400 ms, and so does each.
        for (const [client, done] of handshakes) {
          handshakes.set(client, done + 1)
          if (done < 40) continue
          handshakes.delete(client)
          newcomers.delete(client, addressOf(client))
          left--
        }
      }
    })
  }
})

describe('frontEnd: auto', () => {
  it('prefers ws with TLS, beyond loopback and with tokens', () => {
    const whyOf = (config: Parameters<typeof brokerConfigOf>[0]) => whyPreferWs(exposureOf(brokerConfigOf(config)))
    expect(whyOf({})).to.equal(undefined)
    expect(whyOf({ host: '::1' })).to.equal(undefined)
    expect(whyOf({ tlsCertificateFile: 'tls.crt' })).to.equal('TLS is on')
    expect(whyOf({ host: '0.0.0.0' })).to.equal('other machines can reach 0.0.0.0')
    expect(whyOf({ tokensFile: 'tokens.yaml' })).to.equal('clients need a token')
    expect(whyOf({ tokenEntries: '[]' })).to.equal('clients need a token')
  })

  it('is what a gateway starts with', async () => {
    const fixture = await GatewayFixture.open({ config: { frontEnd: 'auto' }, tokens: table })
    expect(fixture.gateway.listeners.frontEnd).to.equal('ws')
    expect(fixture.gateway.listeners.frontEndReason).to.equal('clients need a token')
    await fixture.close()
  })
})
