/**
 * ACLs, quotas and passwords on Apache Kafka with its StandardAuthorizer and on StreamBus: the same requests, the same
 * tools, and a migration from one to the other.
 * Runs on: the test process, a broker in it, Kafka and its tools as processes. Touches: a temporary folder.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import { expect } from 'chai'
import { type AclFilter, everyAcl } from '#core/frontend/access/kafka-acls.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { changeRows } from '#src/cli/access/row-requests.js'
import { connect } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { aclText } from '#src/tools/migrate/acl-choice.js'
import { usersWithPasswords } from '#src/tools/migrate/kafka/access.js'
import { accessOf } from '#src/tools/migrate/kafka/client-config.js'
import { addressOf, KafkaCluster } from '#src/tools/migrate/kafka/cluster.js'
import { type Random, withSeedAsync } from '../../bench/support/random.js'
import { kafkaJars } from '../compat/kafka/kafka-jars.js'
import {
  aclOf,
  addAcls,
  codesOf,
  listAcls,
  listQuotas,
  loggedIn,
  quotaEntry,
  quotaText,
  rootToken,
  upsertionOf,
  withRoot,
} from '../support/kafka-access.js'
import type { KafkaClient } from '../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../support/kafka-fixture.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'
import { names, offsetsOf, randomAcls, randomRequests, userNames, verdictOf } from './access-requests.js'
import { differences } from './comparison/differences.js'
import { adminInSarama } from './examples.js'
import { compiled, java } from './installed.js'
import { killPrograms, Program, run, skipWithout } from './program.js'
import { RealKafka } from './real-kafka.js'

/** A fixed seed, so that only a change of the code can fail a run. */
const seed = Number(process.env['STREAMBUS_SEED'] ?? 1)
const replay = 'npm test -- test/kafka/access.test.ts'
const security = 'org.apache.kafka.common.security'

function startKafka(address: string, passwords: ReadonlyMap<string, string>): Promise<RealKafka> {
  const users = Array.from(passwords, ([name, password]) => `user_${name}="${password}"`).join(' ')
  return RealKafka.start({
    properties: ({ port, controllerPort }) => {
      const all = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort},SASL://${address}`
      return `listeners=${all}
advertised.listeners=${all}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.sasl.plain.sasl.jaas.config=${security}.plain.PlainLoginModule required ${users};
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:root
controller.quorum.append.linger.ms=0
`
    },
  })
}

function randomFilter(random: Random): AclFilter {
  const maybe = <Value>(any: Value, values: Value[]): Value => (random.chance(0.65) ? any : random.pick(values))
  return {
    resourceTypeFilter: maybe(1, [2, 2, 3, 4, 5, 6]),
    resourceNameFilter: random.pick([null, '*', 'shop.', ...names]),
    patternTypeFilter: random.between(1, 4),
    principalFilter: maybe(null, ['User:*', 'User:shop']),
    hostFilter: maybe(null, ['*', '*', '127.0.0.1']),
    operation: maybe(1, [2, 3, 4, 8, 13]),
    permissionType: maybe(1, [2, 3]),
  }
}

describe('access on Kafka and on StreamBus', () => {
  const passwords = new Map([['root', rootToken]])
  let folder: string
  let fixture: KafkaFixture
  let kafka: RealKafka
  let jvm: Program
  /** Kafka's comes first. */
  let addresses: string[]
  let roots: KafkaClient[]

  async function streambus(words: string): Promise<string> {
    const env = { STREAMBUS_SERVER: fixture.broker.url, STREAMBUS_TOKEN: rootToken }
    const { stdout, stderr, exitCode } = await runCli(words.split(' '), { env })
    expect(exitCode, stdout + stderr).to.equal(0)
    return stdout + stderr
  }

  function configOf(name: string, password = passwords.get(name), mechanism = 'PLAIN'): string {
    const module = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule'
    const login = `${security}.${module} required username="${name}" password="${password}";`
    writeFileSync(
      `${folder}/${name}`,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\nsasl.jaas.config=${login}\n`,
    )
    return `${folder}/${name}`
  }

  async function tool(name: string, address: string, options: string, config = configOf('root')): Promise<string> {
    jvm.stdout = ''
    jvm.child.stdin.write(
      `${[name, '--bootstrap-server', address, '--command-config', config, ...options.split(' ')].join('\t')}\n`,
    )
    await jvm.until(`${name} ends`, () => /^tool ended with \d+\n/m.test(jvm.stdout))
    return jvm.stdout
  }

  async function expectSame<Answer>(what: unknown, ask: (root: KafkaClient) => Promise<Answer>): Promise<Answer> {
    const [theirs, ours] = await Promise.all(roots.map(ask))
    expect(ours, JSON.stringify(what)).to.deep.equal(theirs)
    return ours
  }

  async function stateOf(root: KafkaClient): Promise<string[][]> {
    const { results } = await root.ask('DescribeUserScramCredentials')
    const users = results.flatMap(({ user, credentialInfos }) =>
      credentialInfos.map((one) => user + JSON.stringify(one)),
    )
    return [await listAcls(root), await listQuotas(root), users.sort()]
  }

  /** Kafka answers before it has applied a change. StreamBus must have it at once. */
  async function settle(): Promise<void> {
    const ours = await stateOf(roots[1])
    await until(`Kafka has ${ours.join('; ')}`, async () => isDeepStrictEqual(await stateOf(roots[0]), ours))
  }

  async function replaceAcls(acls: readonly string[]): Promise<void> {
    await Promise.all(roots.map((root) => root.ask('DeleteAcls', { filters: [everyAcl] })))
    await settle()
    if (acls.length > 0) await expectSame(acls, async (root) => codesOf(await addAcls(root, acls)))
    await settle()
  }

  before(async function () {
    skipWithout(this, 'javac', 'mvn')
    folder = mkdtempSync(`${tmpdir()}/streambus-access-`)
    fixture = await KafkaFixture.start({ ...withRoot, brokerId: 1 })
    const own = await connect({ server: fixture.broker.url, token: rootToken })
    for (const name of userNames) {
      const { token, tokenHash } = createToken()
      await changeRows(own, [
        { table: 'users', action: 'edit', name, addTokens: [{ id: 'a', tokenHash, createdAtMs: 1 }] },
      ])
      passwords.set(name, token)
    }
    await own.close()
    addresses = [`127.0.0.1:${await freePort()}`, fixture.broker.kafkaAddress]
    kafka = await startKafka(addresses[0], passwords)
    jvm = new Program(java(await compiled('test/kafka/Tools.java', `${kafkaJars()}/*`), 'Tools'))
    roots = await Promise.all(addresses.map((address) => loggedIn(address)))
    for (const root of roots) {
      const succeeds = (...request: Parameters<KafkaClient['ask']>) =>
        until(request[0], async () => !/"errorCode":[^0]/.test(JSON.stringify(await root.ask(...request))))
      for (const name of names) await root.createTopic(name)
      for (const keyType of [0, 1]) await succeeds('FindCoordinator', { keyType, coordinatorKeys: names })
      for (const name of names) {
        await succeeds('OffsetCommit', { groupId: name, topics: names.flatMap(offsetsOf) }, 8)
        await succeeds('InitProducerId', { transactionalId: name, transactionTimeoutMs: 10_000 }, 4)
      }
    }
  })

  after(async () => {
    await Promise.all([killPrograms(), fixture?.broker.close(), kafka?.close()])
    if (folder !== undefined) rmSync(folder, { recursive: true })
  })

  it('allows and refuses the same requests under the same ACLs', () =>
    withSeedAsync(seed, replay, async (random) => {
      const patterns = differences.flatMap(({ verdicts = [] }) => verdicts)
      const clients = await Promise.all(
        userNames.map((name) => Promise.all(addresses.map((address) => loggedIn(address, name, passwords.get(name))))),
      )
      const counts = { allowed: 0, refused: 0, listed: 0 }
      const unlisted = new Map<string, string>()
      for (let round = 0; round < 20; round++) {
        const acls = randomAcls(random)
        await replaceAcls(acls)
        for (const [index, name] of userNames.entries()) {
          const own = acls.filter((acl) => acl.includes(`User:${name}`) || acl.includes('User:*'))
          for (const request of randomRequests(random)) {
            const [theirs, ours] = await Promise.all(clients[index].map((client) => verdictOf(client, request)))
            const line = `${request[0]} (${request[1]}): Kafka ${theirs}, StreamBus ${ours}; ${own.join(', ')}`
            const kind = [request[0], theirs.slice(0, 7), ours.slice(0, 7)].join()
            if (theirs === ours) counts[ours.slice(0, 7)]++
            else if (patterns.some((pattern) => pattern.test(line))) counts.listed++
            else if (line.length < (unlisted.get(kind)?.length ?? Infinity)) unlisted.set(kind, line)
          }
        }
      }
      console.log(`    both allow ${counts.allowed}, both refuse ${counts.refused}, ${counts.listed} differ as listed`)
      if (unlisted.size > 0) throw new Error([...unlisted.values()].join('\n'))
      expect(Math.min(counts.allowed, counts.refused)).to.be.above(500)
    }))

  it('finds and deletes the same ACLs with the same filters, and refuses the same mistakes', () =>
    withSeedAsync(seed, replay, async (random) => {
      await replaceAcls([1, 2, 3, 4, 5, 6].flatMap(() => randomAcls(random)))
      let foundCount = 0
      for (const filter of Array.from({ length: 300 }, () => randomFilter(random)))
        foundCount += (await expectSame(filter, (root) => listAcls(root, filter))).length
      expect(foundCount).to.be.above(300)
      for (const version of [1, 2, 3]) {
        const filters = [1, 2, 3, 4].map(() => randomFilter(random))
        await expectSame(filters, async (root) => {
          const { filterResults } = await root.ask('DeleteAcls', { filters }, version)
          return filterResults.map(({ matchingAcls }) => matchingAcls.map(aclText).sort())
        })
        await settle()
      }
      const acl = aclOf('allow User:shop read on topic shop')
      for (const mistake of [{ resourceName: '' }, { resourceType: 4 }, { principal: 'shop' }])
        await expectSame(mistake, async (root) => codesOf(await addAcls(root, [{ ...acl, ...mistake }, acl])))
    }))

  it('stores, finds and refuses the same quotas', async () => {
    const [users, ids] = [
      [{}, { user: 'a' }, { user: '' }],
      [{}, { 'client-id': 'a b' }, { 'client-id': null }],
    ]
    const rate = { producer_byte_rate: 1e9 }
    const entities = users.flatMap((user) => ids.map((id) => ({ ...user, ...id })))
    const values = [
      { producer_byte_rate: 0 },
      { consumer_byte_rate: 1.5 },
      { request_percentage: 1.5 },
      { x: 1 },
      { x: null },
      {},
    ]
    const requests = [
      ...[...entities, { user: null }, { team: 'a' }, { user: 'a', ip: null }].map((one) => [quotaEntry(one, rate)]),
      ...values.map((one) => [quotaEntry({ user: 'b' }, one)]),
    ]
    for (const entries of requests)
      await expectSame(entries, async (root) => codesOf((await root.ask('AlterClientQuotas', { entries })).entries))
    await settle()
    const matches = [
      [0, 'a'],
      [0, null],
      [1, null],
      [2, null],
      [2, 'a'],
      [3, null],
    ] as const
    const parts = ['user', 'client-id', 'ip', 'team'].flatMap((entityType) =>
      matches.map(([matchType, match]) => ({ entityType, matchType, match })),
    )
    for (const components of [[], ...parts.flatMap((part) => [[part], [parts[3], part]])]) {
      for (const strict of [false, true]) {
        await expectSame({ components, strict }, async (root) => {
          const { errorCode, entries } = await root.ask('DescribeClientQuotas', { components, strict }, Number(strict))
          return [errorCode, entries?.map(quotaText).sort()]
        })
      }
    }
  })

  it('stores, lists and refuses the same passwords', async () => {
    const one = upsertionOf('app', 'secret')
    const variants = [{ name: '' }, { mechanism: 0 }, { iterations: 4095 }, { iterations: 16_385 }, {}]
    const requests = [
      { deletions: [one] },
      { upsertions: [one, one] },
      ...variants.map((variant) => ({ upsertions: [{ ...one, ...variant }] })),
      { deletions: [{ ...one, mechanism: 2 }] },
    ]
    for (const request of requests)
      await expectSame(request, async (root) => codesOf((await root.ask('AlterUserScramCredentials', request)).results))
    await settle()
    for (const asked of [['app'], ['app', 'app'], ['shop']]) {
      const users = asked.map((name) => ({ name }))
      await expectSame(users, async (root) =>
        codesOf((await root.ask('DescribeUserScramCredentials', { users })).results),
      )
    }
  })

  it('prints the same with kafka-acls and kafka-configs, whose password and ACLs then apply', async () => {
    const [acls, configs] = ['org.apache.kafka.tools.AclCommand', 'kafka.admin.ConfigCommand']
    const steps = [
      [acls, '--add --allow-principal User:app --producer --idempotent --topic shop --transactional-id shop'],
      [
        acls,
        '--add --allow-principal User:app --consumer --topic shop. --group shop. --resource-pattern-type prefixed',
      ],
      [acls, '--add --deny-principal User:* --operation All --topic shop.orders'],
      [acls, '--list --topic shop.orders --resource-pattern-type match'],
      [acls, '--remove --force --allow-principal User:app --operation Write --topic shop'],
      [acls, '--list --principal User:app'],
      [configs, '--alter --user app --add-config producer_byte_rate=1048576,request_percentage=50'],
      [configs, '--alter --user app --client-defaults --add-config consumer_byte_rate=2048'],
      [configs, '--alter --user app --delete-config request_percentage'],
      [configs, '--alter --user app --add-config SCRAM-SHA-512=[iterations=8192,password=sesame]'],
      [configs, '--alter --user app --delete-config SCRAM-SHA-256'],
      [configs, '--describe --entity-type users'],
      [configs, '--describe --entity-type users --entity-type clients'],
    ] as const
    await replaceAcls([])
    for (const [name, options] of steps) {
      const linesAt = async (address: string) =>
        (await tool(name, address, options))
          .split('\n')
          .map((line) => line.trim())
          .sort()
      expect(await linesAt(addresses[1]), options)
        .to.deep.equal(await linesAt(addresses[0]))
        .and.include('tool ended with 0')
      await settle()
    }
    expect(await tool(acls, addresses[1], '--add --allow-principal User:app --allow-host ::1 --topic shop')).to.include(
      'apply to every host',
    )
    const list = (password: string) =>
      tool('org.apache.kafka.tools.TopicCommand', addresses[1], '--list', configOf('app', password, 'SCRAM-SHA-512'))
    expect(await list('sesame')).to.equal('shop\n\ntool ended with 0\n')
    expect(await list('wrong')).to.include('tool ended with 1')
  })

  it("is edited and read back by Sarama's admin client", async function () {
    skipWithout(this, 'go')
    const before = await stateOf(roots[1])
    const printed = await run([...(await adminInSarama.build()), addresses[1], rootToken])
    expect(printed).to.equal('true 1\nmap[producer_byte_rate:4096]\n{SCRAM-SHA-512 4096}\n')
    expect(await stateOf(roots[1])).to.deep.equal(before)
  })

  describe('in a migration', () => {
    const migrate = (words: string, user = 'root') =>
      streambus(`migrate ${words} --from ${addresses[0]} --kafka-config ${configOf(user)}`)
    const ofMover = ['allow User:shop describeConfigs on topic new.*', 'allow User:shop read on topic new.*']
    const ofApp = ['allow User:app write on topic new.*', 'deny User:app write on topic new.three']
    const guarded = ['allow User:bank read on topic new.*', 'deny User:bank all on topic * from 10.0.0.7']

    before(async () => {
      const [source] = roots
      await replaceAcls([])
      const entries = [
        quotaEntry({ user: 'moved' }, { producer_byte_rate: 5000 }),
        quotaEntry({ user: 'a' }, { producer_byte_rate: 7 }),
        quotaEntry({ ip: '127.0.0.9' }, { connection_creation_rate: 5 }),
      ]
      await source.ask('AlterClientQuotas', { entries })
      await source.ask('AlterUserScramCredentials', { upsertions: [upsertionOf('moved', 'secret')] })
      await addAcls(source, [...ofMover, ...ofApp, ...guarded, 'allow User:app read on topic bank.cards'])
      for (const name of ['new.one', 'new.two', 'new.three']) {
        await source.createTopic(name)
        await until(async () => (await source.produce(name, batchOf(['a']))).errorCode === 0)
      }
    })

    it('gets a refusal, and no timeout, if it may not list passwords', async () => {
      const cluster = new KafkaCluster([addressOf(addresses[0])], accessOf(configOf('shop')))
      const outcome = await usersWithPasswords(cluster).catch(({ name }) => name)
      cluster.close()
      expect(outcome).to.equal('CLUSTER_AUTHORIZATION_FAILED')
    })

    it('moves records for a user who may not list ACLs and quotas, and leaves them out with --no-access', async () => {
      await migrate('copy --until-caught-up --topics new.one --no-access')
      expect(await migrate('copy --until-caught-up --topics new.one', 'shop')).to.include('ACLs and quotas: not copied')
      expect(await migrate('finish --idle 0s --topics new.one', 'shop')).to.include('Finished 1 topic')
      expect(await listAcls(roots[1])).to.deep.equal([])
    })

    it("previews and copies the ACLs of its topics and the quotas, and names what it can't copy", async () => {
      const plan = await migrate('plan --topics new.two')
      for (const text of ['4 ACLs and 1 quota', ...guarded, 'ip 127.0.0.9', 'password of moved', 'has its own'])
        expect(plan).to.include(text)
      expect(await listAcls(roots[1])).to.deep.equal([])
      expect(await migrate('copy --until-caught-up --topics new.two')).to.include('Copied 4 ACLs.')
      expect(await listAcls(roots[1])).to.have.members([...ofMover, ...ofApp])
      expect(await migrate('finish --idle 0s --topics new.two')).to.include('Copied 1 quota.')
      expect(await listQuotas(roots[1])).to.include('user=moved producer_byte_rate=5000')
    })

    it('brings back nothing that was deleted on StreamBus, and warns of what was deleted on Kafka', async () => {
      await roots[1].ask('DeleteAcls', { filters: [{ ...everyAcl, principalFilter: 'User:app' }] })
      await roots[1].ask('AlterClientQuotas', {
        entries: [quotaEntry({ user: 'moved' }, { producer_byte_rate: null })],
      })
      await roots[0].ask('DeleteAcls', { filters: [{ ...everyAcl, principalFilter: 'User:shop' }] })
      await until(async () => !(await listAcls(roots[0])).includes(ofMover[0]))
      await migrate('copy --until-caught-up --topics new.three')
      expect(await migrate('finish --idle 0s --topics new.three'))
        .to.include('was deleted on Kafka')
        .and.not.include('Copied')
      expect(await listAcls(roots[1])).to.deep.equal(ofMover)
    })
  })
})
