/**
 * Sends every request of every protocol with each kind of right. ../support/rights/probes.ts says what each needs.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { signTicket } from '#src/client/sign-ticket.js'
import { hiding, onAllKinds, team } from '../support/rights/acls.js'
import { isRefusal, type Probe, probes } from '../support/rights/probes.js'
import { Stage } from '../support/rights/stage.js'

type Has = (operation: string, resource: string) => boolean

const implied: Readonly<Record<string, string>> = {
  read: 'describe',
  write: 'describe',
  delete: 'describe',
  alter: 'describe',
  alterConfigs: 'describeConfigs',
}
const operations = {
  topic: 'all read write create delete alter describe describeConfigs alterConfigs',
  group: 'all read delete describe describeConfigs',
  transaction: 'all write describe',
  cluster: 'all create delete alter describe describeConfigs alterConfigs idempotentWrite clusterAction',
}
/** What the roles allowed before there were ACLs. */
const roles: Readonly<Record<string, RegExp>> = {
  admin: /./,
  produce: /^(write|list|describe|describeConfigs) (topic|group|transaction)/,
  consume: /^(read|list|describe|describeConfigs) (topic|group|transaction)/,
  metrics: /^(describe|describeConfigs) cluster/,
}

/** Routes without a topic use the topic `streams`. */
function rulesOf(permission: string, operation: string, resource: string): string[] {
  const rule = `${permission} ${operation} ${resource}`
  return resource === 'cluster' ? [rule] : [`${rule} shop.*`, `${rule} streams`]
}

const byAcls =
  (has: Has): Has =>
  (operation, resource) =>
    operation === 'list' || has(operation, resource.replace('access', 'cluster'))

describe('every request of every protocol', () => {
  let stage: Stage
  let userCount = 0
  const user = (rules: readonly string[], more?: object) => stage.user(`user-${userCount++}`, rules, more)

  before(async () => {
    stage = await Stage.start()
    await stage.addShareGroups()
  })

  after(() => stage.stop())

  async function walk(token: string, has: Has, hidden = /vault|shop\.secret/, some = probes): Promise<void> {
    await stage.admin.admin().createTopic({ name: 'shop.doomed', ifNotExists: true })
    const lines = await stage.linesOf(token)
    const hasAll = (rights: string) =>
      rights.split(' + ').every((right) => has(...(right.split(' ') as [string, string])))
    const seesCluster = ['describe', 'alter'].some((operation) => has(operation, 'cluster'))
    const wrong: string[] = []
    const judge = async (probe: Probe) => {
      const { name, needs } = probe
      const answer = await probe.send(lines)
      const isAllowed = needs === '' || needs.split(' | ').some(hasAll)
      // The metrics, the history and the map name the errors of other requests.
      const isRefused = isRefusal(answer.replace(/(# HELP|"events":|\\"edges\\":).*/, ''))
      if (isRefused === isAllowed) wrong.push(`${name} needs "${needs}", but got ${answer.slice(0, 200)}`)
      if (!seesCluster && hidden.test(answer)) wrong.push(`${name} reveals ${hidden.exec(answer)![0]}`)
    }
    // Each protocol has its own connection, so they walk side by side.
    const walks = Map.groupBy(some, ({ name }) => name.split(' ')[0])
    await Promise.all(walks.values().map((own) => Array.fromAsync(own, judge)))
    expect(wrong).to.deep.equal([])
  }

  for (const [resource, names] of Object.entries(operations)) {
    for (const operation of names.split(' ')) {
      const covers: Has = (asked, on) => on === resource && (operation === 'all' || asked === operation)

      it(`with an ACL that allows ${operation} on the ${resource}`, async () => {
        const token = await user([...rulesOf('allow', operation, resource), ...hiding])
        await walk(
          token,
          byAcls((asked, on) => covers(asked, on) || (on === resource && implied[operation] === asked)),
        )
      })

      it(`with an ACL that denies ${operation} on the ${resource}`, async () => {
        const isOfCluster = resource === 'cluster'
        const allowed = isOfCluster ? ['allow all cluster'] : [...team, 'allow all topic streams']
        const token = await user([...allowed, ...rulesOf('deny', operation, resource)])
        await walk(
          token,
          byAcls((asked, on) => (on === 'cluster') === isOfCluster && !covers(asked, on)),
        )
      })
    }
  }

  for (const [role, rights] of Object.entries(roles)) {
    it(`with the role ${role}`, async () => {
      const prefixes = role === 'admin' || role === 'metrics' ? {} : { topics: ['shop.', 'streams'] }
      await walk(await user([], { roles: [role], ...prefixes }), (asked, on) => rights.test(`${asked} ${on}`), /vault/)
    })
  }

  const denyAll = [...onAllKinds('deny', '*'), 'deny all cluster']

  it('with roles whose rights are all denied', async () => {
    await walk(
      await user(denyAll, { roles: ['produce', 'consume', 'metrics'], topics: ['*'] }),
      byAcls(() => false),
    )
  })

  it('as the admin of the tokens file, whom no denial binds', async () => {
    await stage.change('set', 'vault-keeper', ...denyAll)
    await walk(stage.adminToken, () => true)
  })

  it('with all rights to another prefix', async () => {
    await walk(
      await user(onAllKinds('allow', 'bank.*')),
      byAcls((asked) => asked === 'idempotentWrite'),
      /vault|shop\.secret/,
    )
  })

  it('with no right', async () => walk(await user([]), () => false))

  it("with a ticket for another stream, which gets none of its signer's ACLs", async () => {
    const token = await user([...team, 'allow all cluster'])
    const ticket = await signTicket({ token, topic: 'shop.a', prefix: 'other/', may: ['read'], expiresIn: '5m' })
    // The other protocols refuse a ticket at the login.
    await walk(
      ticket,
      () => false,
      undefined,
      probes.filter(({ name, needs }) => needs !== '' && /^(http|grpc)/.test(name)),
    )
  })
})
