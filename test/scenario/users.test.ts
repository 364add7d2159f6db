/**
 * Users and ACLs on one broker, through the command line, HTTP and both subprotocols.
 * Runs on: the test process, with a broker in it.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { aclKeyOf } from '#core/cluster/metadata/rows.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { describeRows } from '#src/client/row-requests.js'
import { changeInParts } from '#src/cli/access/row-requests.js'
import { type Broker, connect, startBroker } from '#src/index.js'
import { addUser, root, rootEntry, topicAcl } from '../support/access-fixture.js'
import { HttpClient } from '../support/http-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { KafkaClient } from '../support/kafka-client.js'
import { runCli } from '../support/run-cli.js'
import { scram } from '../support/scram-client.js'
import { temporaryFolder } from '../support/temporary-folder.js'

describe('users and ACLs', () => {
  const small = { port: 0, shards: 1, journalMemoryBytes: 4 << 20, temporary: true }
  const entryOf = (name: string, { tokenHash } = createToken(), rights = 'roles: [consume], topics: [a]') =>
    `- {name: ${name}, ${rights}, tokenHash: "sha256:${tokenHash}"}\n`
  const scraper = createToken()
  const logged: string[] = []
  let folder: string
  let broker: Broker
  let admin: HttpClient
  let socket: JsonSocket

  before(async () => {
    folder = temporaryFolder()
    const keep = (entry: unknown) => void logged.push(JSON.stringify(entry))
    const log = { debug: keep, info: keep, warn: keep, error: keep, audit: keep }
    const tokenEntries = rootEntry + entryOf('scraper', scraper, 'roles: [metrics]')
    broker = await startBroker({ ...small, kafkaPort: 0, tokenEntries, log })
    admin = new HttpClient(broker.port, root.token)
    socket = await JsonSocket.open(`127.0.0.1:${broker.port}`)
    await socket.ask({ op: 'hello', token: root.token })
  })
  after(async () => {
    socket.close()
    await broker.close()
  })

  /** Returns the exit code, stdout and stderr as one text. */
  async function cli(line: string, stdin = ''): Promise<string> {
    const env = { STREAMBUS_SERVER: broker.url, STREAMBUS_TOKEN: root.token }
    const { exitCode, stdout, stderr } = await runCli(line.split(' '), { env, stdin, cwd: folder })
    return `${exitCode} ${stdout}${stderr}`
  }
  const change = async (...changes: unknown[]) => JSON.stringify(await socket.ask({ op: 'changeRows', changes }))
  const edit = { table: 'users', action: 'edit' }

  it('gives a team its prefix, applies a denial, and explains both', async () => {
    const shop = new HttpClient(broker.port, /^0 (sbt_\S+)\n/.exec(await cli('user create shop'))![1])
    expect(await cli('acl add shop --team shop.')).to.contain('added 3 ACLs')
    await shop.ok('POST /v1/topics', { name: 'shop.pay' })
    expect(await shop.problem('POST /v1/topics', { name: 'hr' })).to.contain('403')
    await cli('acl add User:* --deny --producer --topic shop.p --prefix')
    expect(await shop.problem('POST /v1/topics/shop.pay/records', 'x')).to.contain('403')
    expect(await cli('acl explain shop write topic shop.pay')).to.contain('denied: an ACL of User:* denies write')
    expect(await cli('acl list --topic shop.x'))
      .to.contain('User:shop')
      .and.not.contain('deny')
    expect(await cli('acl delete User:* --producer --topic shop.p --prefix')).to.match(/^1 .*no such ACL/)
    expect(await cli('acl delete User:* --all --yes')).to.match(/^0 /)
    await shop.ok('POST /v1/topics/shop.pay/records', 'x')
    await cli('acl add Group:ops --consumer --topic a --group g')
    const question = 'user=oidc:ana&operation=read&resource=group&name=g&memberOf=x,ops'
    expect((await admin.ok(`GET /v1/acls/explain?${question}`)).answers[0]).to.include({ isAllowed: true })
    expect(await cli('acl add shop --deny --consumer --topic shop.*')).to.match(/^2 .*is not a wildcard/)
    await cli('acl add shop --deny --consumer --topic secret')
    expect(await cli('user delete shop --yes')).to.contain('the ACLs of shop remain')
    const heir = new HttpClient(shop.port, (await addUser(admin, 'shop')).token)
    expect(await heir.problem('POST /v1/topics/shop.pay/records', 'x')).to.contain('403')
    expect(await cli('acl list shop'))
      .to.contain('deny')
      .and.not.contain('allow')
    await cli('user delete shop --yes')
  })

  it('imports a file of ACLs whole, denials first, and only once', async () => {
    const rows = Array.from({ length: 600 }, (_, index) => `loader,allow,read,topic,imported-${index}`)
    const lines = ['principal,permission,operation,resource,name', 'chief,allow,alter,cluster,', ...rows]
    writeFileSync(join(folder, 'bad.csv'), [...lines, 'loader,denied,all,topic,pay'].join('\n'))
    writeFileSync(join(folder, 'acls.csv'), [...lines, 'loader,deny,all,topic,pay'].join('\n'))
    expect(await cli('acl import bad.csv')).to.match(/^2 error: bad.csv:603: permission is "denied"/)
    expect(await cli('acl import missing.csv')).to.match(/^2 error: missing.csv can't be read/)
    expect(await cli('acl import acls.csv --dry-run')).to.contain('would add 602 ACLs')
    const tooMany = Array.from({ length: 50_001 }, (_, index) => `loader,allow,read,topic,${index}`)
    expect(await cli('acl import -', [lines[0], ...tooMany].join('\n'))).to.match(/^2 .*holds at most 50,000/)
    expect(await cli('acl list loader')).to.contain('found no ACLs')

    const output = await cli('acl import acls.csv')
    expect(output).to.match(/^0 PRINCIPAL.*\nUser:loader +deny/)
    expect(output).to.contain('added 602 ACLs').and.contain('this lets User:chief change users and ACLs')
    expect(output.match(/there is no user loader/g)).to.have.length(1)
    expect(await cli('acl import acls.csv')).to.equal('0 added 0 ACLs; 602 existed\n')

    const listed = await cli('acl list --json')
    for (const name of ['loader', 'chief']) await cli(`acl delete ${name} --all`)
    expect(await cli('acl import - --json', listed.slice('0 '.length))).to.contain('"changed": 602')
    expect(await cli('acl list --json')).to.equal(listed)
    for (const name of ['loader', 'chief']) await cli(`acl delete ${name} --all`)
  })

  it('takes passwords for SCRAM, and never returns or logs a secret', async () => {
    const { token } = await addUser(admin, 'app')
    expect(await cli('user password set app', '\ufeffhunter2 ü\r\n \r\n')).to.match(/^0 /)
    const kafka = await KafkaClient.connect(broker.kafkaAddress)
    expect(await scram(kafka, 512, 'app', 'hunter2 ü')).to.equal(0)
    await admin.ok('PUT /v1/users/app/password', { password: 'hunter2' })
    await kafka.closed
    const { tokens, passwords } = broker.image().rows.users.get('app')!
    const { tokenHash, scramKeys, ticketKey } = tokens![0]!
    const shown = [
      await cli('user describe app --json'),
      await cli('user password set app hunter2'),
      await cli(`user token revoke app ${token}`),
      await admin.problem('PUT /v1/users/app/password', '{"password":"hunter2"'),
      await admin.problem('PUT /v1/users/app/password', { password: 'hunter2'.repeat(200) }),
      await change({ ...edit, name: 'copy', addTokens: tokens }),
      await change({ ...edit, name: 'copy', addTokens: [tokenHash] }),
      ...logged,
    ].join('\n')
    expect(shown).to.contain('already belongs to').and.contain('ChangeRows').and.contain('SCRAM-SHA-512')
    const keys = passwords!.flatMap(({ salt, storedKey, serverKey }) => [salt, storedKey, serverKey])
    for (const secret of ['hunter2', token, tokenHash, scramKeys!, ticketKey!, ...keys]) {
      expect(shown).not.to.contain(secret.slice(0, 20))
    }
  })

  it('imports a tokens file without widening a right', async () => {
    const old = createToken()
    const text = rootEntry + entryOf('old', old) + entryOf('two') + entryOf('two', undefined, 'roles: [metrics]')
    writeFileSync(join(folder, 'tokens.yaml'), `\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le')
    expect(await cli('user import tokens.yaml')).to.match(/^1 skipped root.*\nskipped two: .*differ.*\nimported 1 user/)
    await new HttpClient(broker.port, old.token).ok('GET /v1/topics')
    await cli('user set old --roles none')
    expect(await cli('user import tokens.yaml')).to.contain('imported 0 users')
    expect(await cli('user list OL')).to.match(/\nold +active +- +- +1 token\n$/)
  })

  it('hides users from the role metrics, and disables names from the file or a provider', async () => {
    const client = new HttpClient(broker.port, scraper.token)
    expect(await client.problem('GET /v1/users')).to.contain('403')
    for (const name of ['scraper', 'oidc:ana']) await admin.ok(`PATCH /v1/users/${name}`, { disabled: true })
    expect(await client.problem('GET /v1/cluster')).to.contain('the user scraper is disabled')
    expect(await admin.problem('PATCH /v1/users/typo', { disabled: true })).to.contain('404')
    await cli('user enable scraper')
    await client.ok('GET /v1/cluster')
  })

  it('imports an entry that was disabled and enabled again', async () => {
    for (const disabled of [true, false, false]) await admin.ok('PATCH /v1/users/scraper', { disabled })
    writeFileSync(join(folder, 'tokens.yaml'), entryOf('scraper', scraper, 'roles: [metrics]'))
    expect(await cli('user import tokens.yaml --dry-run')).to.contain('would import 1 user')
  })

  it('keeps every token of concurrent requests, up to the limit', async () => {
    await admin.ok('POST /v1/users', { name: 'busy' })
    const answers = await Promise.all([1, 2, 3, 4, 5].map(() => admin.send('POST /v1/users/busy/tokens')))
    expect(answers.map(({ status }) => status)).to.have.members([201, 201, 201, 201, 400])
    expect((await admin.ok('GET /v1/users/busy')).tokens).to.have.length(4)
  })

  it('refuses a wrong or oversized change whole, and says why', async () => {
    const refused: [string, ...unknown[]][] = [
      ["admin in the broker's tokens file", { ...edit, name: 'root', disabled: true }],
      ['is reserved', { ...edit, name: 'anonymous' }],
      ['has a colon', { ...edit, name: 'oidc:a', certificateNames: ['a'] }],
      ['but no topics', { ...edit, name: 'a', roles: ['consume'] }],
      ['INVALID_UPDATE_VERSION', { table: 'users', action: 'set', row: { name: 'a' }, expectedVersion: 1 }],
      ['RESOURCE_NOT_FOUND', { ...edit, name: 'good', revokeTokens: ['none'] }],
      ['DUPLICATE_RESOURCE', { ...edit, name: 'good', expect: 'new' }],
      ['unknown field', { ...edit, name: 'a', role: 'admin' }],
      ['expected an object', null],
      ['principal is missing', { table: 'acls', action: 'set', row: {} }],
      ['tokens is not valid', { table: 'users', action: 'set', row: { name: 'a', tokens: 1 } }, { ...edit, name: 'a' }],
      ['name is', { table: 'users', action: 'set', row: { name: { toString: 1 } } }],
      ['Send 16 at a time', ...Array(17).fill({ ...edit, name: 'a', newToken: {} })],
      ['at most 1000', ...Array(1000).fill({})],
      ['more than 63 KiB', ...Array(900).fill({ ...edit, name: 'a', disabled: true })],
    ]
    for (const [why, ...rest] of refused) expect(await change({ ...edit, name: 'good' }, ...rest)).to.contain(why)
    expect(await admin.problem('GET /v1/users/good')).to.contain('404')
  })

  it('lists thousands of ACLs in pages, each once and in order', async () => {
    await admin.ok('POST /v1/users', { name: 'many' })
    const acls = Array.from({ length: 2500 }, (_, index) => topicAcl('many', `t${(index * 7) % 2500}`))
    const client = await connect({ server: broker.url, token: root.token })
    await changeInParts(
      client,
      acls.map((row) => ({ table: 'acls', action: 'set', row })),
      { isJson: false },
    )
    const listed = await describeRows(client, 'acls', { principal: 'User:many' })
    await client.close()
    expect(listed.map(aclKeyOf)).to.deep.equal(acls.map(aclKeyOf).sort())
    const { next } = await admin.ok('GET /v1/acls?search=T249&limit=10')
    const last = await admin.ok(`GET /v1/acls?search=T249&after=${encodeURIComponent(next)}`)
    expect(last).to.deep.equal({ items: [topicAcl('many', 't2499')], total: 11, next: null })
  })

  it('takes quotas and settings on a broker without logins, but no users or ACLs', async () => {
    const open = await startBroker(small)
    const client = new HttpClient(open.port)
    try {
      expect(await cli(`user create a --server ${open.url}`))
        .to.contain('no logins')
        .and.contain('--tokens-file')
      expect(await client.problem('POST /v1/acls', { acls: [topicAcl('a', 'b')] })).to.contain('SECURITY_DISABLED')
      for (const value of [5000, null]) {
        await client.ok('PATCH /v1/quotas', { clientId: 'a', values: { producer_byte_rate: value } })
        await client.ok('PATCH /v1/cluster/config', { configs: { maxConnections: value } })
        for (const path of ['quotas', 'cluster/config']) {
          expect((await client.ok(`GET /v1/${path}`)).total).to.equal(value === null ? 0 : 1)
        }
      }
    } finally {
      await open.close()
    }
  })
})
