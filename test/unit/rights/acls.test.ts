/**
 * What ACLs allow and deny: on a front end, in a coordinator, on another broker, and in the console.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { internalTopicNames } from '#core/cluster/metadata/internal-topics.js'
import { RowTables } from '#core/cluster/metadata/row-tables.js'
import { featureOfRight } from '#core/coordinators/common/listed-rights.js'
import { authorizeByRole as authorize, refusal, rowOf } from '#core/frontend/auth/authorize.js'
import { explain } from '#core/frontend/auth/explain.js'
import { nobody, Principal, type PrincipalFacts } from '#core/frontend/auth/principal.js'
import { type BrokerQuery, OtherBrokers } from '#core/frontend/figures/other-brokers.js'
import { OwnRights } from '#core/frontend/auth/own-rights.js'
import { GroupFixture, joinOf } from '../../support/group-fixture.js'
import { aclOf } from '../../support/rights/acls.js'

function rowsOf(rules: readonly string[], rows = new RowTables(), principal = 'User:p'): RowTables {
  for (const rule of rules)
    rows.apply({ table: 'acls', action: 'set', row: aclOf(rule, principal) }, rows.acls.version + 1)
  return rows
}

const principalOf = (rows: RowTables, facts: Partial<PrincipalFacts> = {}): Principal =>
  new Principal({ name: 'p', roles: [], topics: [], ...facts }, 'token').withAcls(rows)
const reads = (principal: Principal, topic: string): boolean => authorize(principal, 'read', 'topic', topic)

describe('ACLs', () => {
  it('of the user, its groups and all users add up, and any denial wins', () => {
    const rows = rowsOf(['allow read topic a', 'allow read topic c.x'])
    rowsOf(['allow read topic b*', 'deny read topic c.*'], rows, 'Group:g')
    rowsOf(['allow read topic c*'], rows, 'User:*')
    const readBy = (principal: Principal) =>
      ['a', 'ab', 'b', 'bb', 'c', 'c.x'].filter((one) => reads(principal, one)).join()
    expect(readBy(principalOf(rows, { memberOf: ['g'] }))).to.equal('a,b,bb,c')
    expect(readBy(principalOf(rows, { name: 'g' }))).to.equal('c,c.x')
    expect(readBy(nobody.withAcls(rows))).to.equal('')
  })

  it("allow one of the broker's own topics only by its whole name", () => {
    const broad = principalOf(rowsOf(['allow all topic *', 'allow all topic __*', 'allow all topic __streambus_*']))
    for (const topic of internalTopicNames) {
      expect(broad.topicRights(topic), topic).to.equal(0)
      expect(reads(principalOf(rowsOf([`allow read topic ${topic}`])), topic), topic).to.equal(true)
    }
  })

  it("allow connectors' configurations by a prefix, but not by the wildcard", () => {
    const allows = (name: string) => reads(principalOf(rowsOf([`allow read topic ${name}`])), '_connectors-shop')
    expect(['*', '_connector*'].map(allows)).to.deep.equal([false, true])
  })

  it('give the same verdict in the check, its explanation, a coordinator and the console', () => {
    const rules = ['allow', 'deny'].flatMap((permission) =>
      ['all', 'read', 'describe', 'create'].flatMap((operation) =>
        ['*', 'a*', 'ab'].map((name) => `${permission} ${operation} topic ${name}`),
      ),
    )
    for (const pair of rules.flatMap((one, at) => rules.slice(at).map((other) => [one, other]))) {
      for (const facts of [{}, { roles: ['consume' as const], topics: ['ab'] }]) {
        const rows = rowsOf(pair)
        const principal = principalOf(rows, facts)
        const { isAdmin, roles, topics } = principal
        const page = new OwnRights({ isAdmin, roles, topics, features: rows.aclsOf('User:p').map(featureOfRight) })
        for (const [operation, grant] of [
          ['read', principal.readable],
          ['describe', principal.topicGrant],
        ] as const) {
          const differing = ['a', 'ab', 'abc', 'b'].filter((name) =>
            [
              explain(principal, operation, 'topic', name).isAllowed,
              grant.resolvedIn({ rows }).allows(name),
              page.may(operation, 'topic', name),
            ].includes(!authorize(principal, operation, 'topic', name)),
          )
          expect(differing.join(), `${operation} with ${pair.join(', ')}`).to.equal('')
        }
      }
    }
  })

  it('keep a topic that may not be described out of subscriptions', () => {
    const rows = rowsOf(['allow read topic a*', 'deny describe topic ab'])
    const grant = principalOf(rows).readable.resolvedIn({ rows })
    expect(['a', 'ab', 'b'].filter((name) => grant.allowsAndShows(name))).to.deep.equal(['a'])
  })

  it('are matched once for each name, until those of the principal change', () => {
    const rows = rowsOf(Array.from({ length: 10_000 }, (_, index) => `allow read topic t${index}.*`))
    const principal = principalOf(rows)
    expect(reads(principal, 't7.a')).to.equal(true)
    principal.acls[0]!.matching = () => expect.fail('the name was matched again')
    expect(reads(principal.withAcls(rowsOf(['deny all topic *'], rows, 'User:other')), 't7.a')).to.equal(true)
    expect(reads(principal.withAcls(rowsOf(['deny read topic t7*'], rows)), 't7.a')).to.equal(false)
  })

  it('are named in a refusal, with a command that is safe to paste', () => {
    const principal = principalOf(rowsOf(['deny write topic a']))
    expect(refusal(principal, rowOf('AlterTopicConfig'), 'a')).to.include({
      message: 'p has no alterConfigs permission on topic "a"',
      remedy: "Ask the broker's operator to run `streambus acl add User:p --operations alterConfigs --topic a`.",
    })
    expect(refusal(principal, rowOf('Produce'), 'a').remedy).to.include('`streambus acl explain p write topic a`')
    expect(refusal(principal, rowOf('JoinGroup'), '$(x)').remedy).to.include('--group NAME`')
  })

  it('let a member leave that has lost its rights', () => {
    const fixture = new GroupFixture()
    fixture.topics.set('orders', 1)
    const { memberEpoch } = fixture.ask('JoinGroup', joinOf({}))
    fixture.readable = []
    expect(fixture.ask('LeaveGroup', { group: 'shop', memberId: 'a', memberEpoch })).to.deep.equal({})
  })

  const rules = ['allow read topic shop.*', 'deny read topic shop.b']

  it('make another broker answer only once it has them', async () => {
    const rows = rowsOf(rules.slice(0, 1), undefined, 'Group:g')
    const question: BrokerQuery<string[], string[]> = {
      subject: 'readable',
      isRequest: Array.isArray,
      isAnswer: Array.isArray,
      answer: (_, principal, topics) => topics.filter((topic) => reads(principal, topic)),
    }
    let serve: (message: unknown) => unknown
    const peers = {
      handle: (_: string, handler: typeof serve) => (serve = handler),
      ask: async (_id: number, _subject: string, message: unknown) => serve(JSON.parse(JSON.stringify(message))),
    }
    const cluster = { brokerId: 0, image: () => ({ rows, brokers: [{ brokerId: 1 }] }) }
    const others = new OtherBrokers()
    others.join({ services: { context: { cluster } }, peers, isUp: () => true } as never, [question])
    const principal = principalOf(rowsOf(rules, undefined, 'Group:g'), { memberOf: ['g'] })
    const ask = () => others.ask(question, principal, ['shop.a', 'shop.b'])
    expect((await ask()).missing).to.deep.equal([{ brokerId: 1, reason: 'no answer' }])
    rowsOf(rules.slice(1), rows, 'Group:g')
    expect((await ask()).answers.get(1)).to.deep.equal(['shop.a'])
  })

  it("decide a pattern's topics once the coordinator has them, also after a restart, and fence a member", () => {
    const fixture = new GroupFixture()
    const { rows } = Object.assign(fixture.topics, { rows: rowsOf(rules.slice(0, 1)) })
    for (const name of ['shop.a', 'shop.b', 'vault']) fixture.topics.set(name, 1)
    fixture.readable = principalOf(rowsOf(rules)).readable.toStrings()
    // Members' records store this text, so it can't change.
    expect(fixture.readable).to.deep.equal(['\t["read","topic","User:p",2]'])
    const join = () => fixture.ask('JoinGroup', joinOf({ topics: [], pattern: '.*' }))
    expect(join).to.throw("hasn't received the newest ACLs")
    rowsOf(rules.slice(1), rows)
    const { memberEpoch } = join()
    const assigned = () => {
      fixture.settle()
      const answer = fixture.ask('SyncGroup', { group: 'shop', memberId: 'a', memberEpoch, owned: [] })
      return answer.assigned.map(({ topicId }) => fixture.topics.topicById(topicId)!.name)
    }
    expect(assigned()).to.deep.equal(['shop.a'])
    fixture.checkReplay()
    fixture.restart()
    expect(assigned()).to.deep.equal(['shop.a'])
    fixture.readable = principalOf(rowsOf(['deny read topic shop.a'], rows)).readable.toStrings()
    expect(assigned).to.throw('may no longer read')
  })
})
