/**
 * A flow runs with the rights that its guide lists.
 * Runs on: the test process, with a broker in it. Touches: a temporary folder.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { startBroker } from '#src/broker/start-broker.js'
import { flow } from '#src/client/flow/index.js'
import { connect } from '#src/client/index.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { root, rootEntry } from '../support/access-fixture.js'

describe("a flow's token", () => {
  it('needs no admin after the first run, and is warned that it may not trim', async () => {
    const [folder, limited, warnings] = [mkdtempSync(`${tmpdir()}/streambus-flow-`), createToken(), [] as string[]]
    const rights = 'roles: [produce, consume], topics: [in, app.], groups: [app]'
    const entry = `- {name: app, ${rights}, tokenHash: "sha256:${limited.tokenHash}"}\n`
    writeFileSync(`${folder}/tokens`, rootEntry + entry, { mode: 0o600 })
    const broker = await startBroker({ temporary: true, port: 0, shards: 1, tokensFile: `${folder}/tokens` })
    const clients = await Promise.all([root, limited].map(({ token }) => connect({ server: broker.url, token })))
    try {
      for (const [index, client] of clients.entries()) {
        await client.admin().createTopic({ name: 'in', ifNotExists: true })
        await client.topic('in').producer().send({ value: 1 })
        const app = flow(client, 'app', { deadLetters: 'app.dead' })
        app
          .from('in')
          .keyBy('by', () => 'all')
          .count('count')
        await app.run({ untilEnd: true, onWarning: ({ message }) => warnings.push(message) })
        expect(await client.topic('app.count').get('all')).to.equal(index + 1)
      }
      expect(warnings).to.eql(['flow "app" may not delete the processed records of app.by'])
    } finally {
      await Promise.allSettled(clients.map((client) => client.close()))
      await broker.close()
      rmSync(folder, { recursive: true })
    }
  })
})
