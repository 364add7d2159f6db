/**
 * What a worker logs about a connector while it reaches neither its broker nor its database.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { AssertionError } from '#core/base/errors/assert.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { Runner } from '#src/tools/connect/runner.js'
import { until } from '../support/until.js'

describe("a connector's runner", () => {
  it("warns once each that it can't measure the slot or publish the status", async () => {
    const url = `postgres://user@127.0.0.1:${await freePort()}/shop`
    const config = { name: 'shop', 'connector.class': 'postgres', 'database.url': url, tables: 'items' }
    const lines = []
    const store = { client: {}, idOf: String, putStatus: () => Promise.reject(new Error('no broker')) }
    const worker = { id: 'a', store, allowed: { configs: [config] }, log: (line) => lines.push(line) }
    const runner = new Runner(worker, 'shop', { config, target: 'PAUSED', revision: 1 }, undefined)
    try {
      await until(() => lines.length >= 3)
      await runner['publish']()
    } finally {
      await runner.stop()
    }
    expect(lines).to.have.length(3)
    expect(lines).to.include("shop: warning: can't publish its status: no broker")
    expect(lines.join('\n')).to.match(/can't measure its slot: .*ECONNREFUSED/)
  })

  it('fails after a broken invariant, and does not restart the connector', async () => {
    const url = `postgres://user@127.0.0.1:${await freePort()}/shop`
    const config = { name: 'shop', 'connector.class': 'postgres', 'database.url': url, tables: 'items' }
    const lines = []
    const connectors = { get: () => Promise.reject(new AssertionError('invariant broken: a test')) }
    const store = { client: {}, connectors, idOf: String, putStatus: async () => {} }
    const worker = { id: 'a', store, allowed: { configs: [config] }, log: (line) => lines.push(line) }
    const runner = new Runner(worker, 'shop', { config, target: 'RUNNING', revision: 1 }, undefined)
    try {
      const line = await until(() => lines.find((one) => one.includes('a test')))
      expect(line).to.equal('shop: failed: invariant broken: a test')
    } finally {
      await runner.stop()
    }
  })
})
