/**
 * A team with ACLs and no role on three brokers: its commands, and a consumer whose rights change.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { type Client, connect } from '#src/client/index.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'
import { readText } from '../tidy/source-tree.js'
import { startLocalCluster } from '../support/test-clusters.js'

describe('ACLs in a cluster', () => {
  const admin = createToken()
  let cluster: LocalCluster
  let token: string
  let client: Client

  /** The broker forwards to the leaders and coordinators on the other two. */
  async function run(line: string, as = token): Promise<string> {
    const env = { STREAMBUS_SERVER: cluster.servers[0]!, STREAMBUS_TOKEN: as }
    const { exitCode, stdout, stderr } = await runCli(line.split(' '), { env, stdin: 'one\n' })
    expect(exitCode, `${line}: ${stderr}${stdout}`).to.equal(0)
    return stdout
  }

  before(async () => {
    const tokenEntries = JSON.stringify([{ name: 'root', roles: ['admin'], tokenHash: `sha256:${admin.tokenHash}` }])
    cluster = await startLocalCluster({ config: { tokenEntries } })
    token = (await run('user create shop', admin.token)).trim()
    const lines = ['acl add shop --team shop.', 'topic create vault', 'produce vault']
    for (const line of [...lines, 'group reset-offsets vault --create --topic vault --to earliest --yes'])
      await run(line, admin.token)
    client = await connect({ server: cluster.servers[0]!, token, discover: false })
  })

  after(async () => {
    await client?.close()
    await cluster.close()
  })

  it('let a team manage its topics, groups and dead letters', async () => {
    await run('topic create shop.jobs --partitions 3')
    await run('topic alter shop.jobs --partitions 4 --config retention.ms=2d')
    await run('produce shop.jobs')
    await client
      .consumer({
        topic: 'shop.jobs',
        group: 'shop.workers',
        from: 'earliest',
        untilEnd: true,
        onWarning: () => undefined,
      })
      .run({ retry: false, deadLetters: 'shop.dead', eachRecord: () => Promise.reject(new Error('no')) })
    const lines = [
      'topic list',
      'topic describe shop.jobs',
      'group list',
      'group describe shop.workers',
      'dead-letters list shop.dead',
      'dead-letters redrive shop.dead',
      'group reset-offsets shop.workers --to earliest --yes',
      'group delete-offsets shop.workers --topic shop.jobs --yes',
      'group delete shop.workers --yes',
      'topic delete-records shop.jobs --before latest --yes',
      'topic delete shop.jobs --yes',
      'topic delete shop.dead --yes',
    ]
    for (const line of lines)
      expect(await run(line), line)
        .to.include('shop.')
        .and.not.include('vault')
  })

  it('give a running consumer with a pattern the topics that it may read, and end it at a denial', async () => {
    await run('topic create shop.orders')
    await run('produce shop.orders')
    const seen: string[] = []
    const consumer = client.consumer({ topics: /.*/, group: 'shop.all', from: 'earliest' })
    const running = consumer.run({ eachRecord: ({ topic }) => void seen.push(topic) })
    const sees = (count: number) => Promise.race([running, until(`${count} records`, () => seen.length >= count)])
    await sees(1)
    expect(seen).to.deep.equal(['shop.orders'])
    await run('acl add shop --operations read --topic vault', admin.token)
    await sees(2)
    await run('acl add shop --deny --operations all --topic vault', admin.token)
    expect(await running.catch((error: Error) => error.name)).to.equal('TOPIC_AUTHORIZATION_FAILED')
    expect(seen).to.deep.equal(['shop.orders', 'vault'])
  })

  it('let a team measure its topic, and keep hidden groups out of its metrics', async () => {
    await run('bench produce --topic shop.orders --rate 100 --seconds 0.2 --max-lateness 10000')
    await run('acl add shop --operations describe --cluster', admin.token)
    const metrics = async (as: string) => {
      const scrape = async (server: string) =>
        (await fetch(`http://${server}/metrics`, { headers: { authorization: `Bearer ${as}` } })).text()
      return (await Promise.all(cluster.servers.map(scrape))).join()
    }
    await until('the lag is in the metrics', async () => (await metrics(admin.token)).includes('group="vault"'))
    expect(await metrics(token))
      .to.include('streambus_ring_used_bytes')
      .and.not.include('vault')
  })

  it("can be added as the manual's recipes say", async () => {
    const recipes = readText('docs/operating/acls.md')
      .split('\n## Recipes\n')[1]!
      .split('\n## ')[0]!
      .match(/(?<=\| `)\S+ --[^`]+/g)!
    for (const recipe of recipes) await run(`acl add ${recipe.replaceAll("'", '')}`, admin.token)
    expect(await run('acl explain checkout write transactional-id checkout', admin.token)).to.include(
      'User:checkout allows',
    )
    expect(await run('acl explain auditor read topic __streambus_audit', admin.token)).to.include('User:auditor allows')
  })
})
