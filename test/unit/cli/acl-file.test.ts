/**
 * Files of ACLs, as our tools, Kafka's, Redpanda's and people write them.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { aclFileOf } from '#src/cli/access/acl-file.js'
import { topicAcl } from '../../support/access-fixture.js'
import { root } from '../../tidy/source-tree.js'

const read = (text: string, encoding: BufferEncoding = 'utf8') => aclFileOf(Buffer.from(text, encoding), 'acls')
const refusalOf = (text: string): Promise<string> =>
  read(text).then(
    () => 'accepted',
    (error: Error) => error.message,
  )

describe('a file of ACLs', () => {
  const acls = [
    topicAcl('CN=zoë, O=shop', 'shop.', { pattern: 'prefixed', operation: 'describeConfigs' }),
    topicAcl('*', '007', { resource: 'transaction', permission: 'deny', operation: 'write' }),
    topicAcl('ops', 'kafka-cluster', { resource: 'cluster', operation: 'all' }),
  ]
  const csv = `KafkaPrincipal,ResourceType,PatternType,ResourceName,Operation,PermissionType,Host
"User:CN=zoë, O=shop",Topic,PREFIXED,shop.,DescribeConfigs,Allow,*
User:*,TransactionalId,LITERAL,007,Write,Deny,*
User:ops,Cluster,LITERAL,kafka-cluster,All,Allow,*
`
  const kafka = `Current ACLs for resource \`ResourcePattern(resourceType=TOPIC, name=shop., patternType=PREFIXED)\`: 
 \t(principal=User:CN=zoë, O=shop, host=*, operation=DESCRIBE_CONFIGS, permissionType=ALLOW) 

Current ACLs for resource \`ResourcePattern(resourceType=TRANSACTIONAL_ID, name=007, patternType=LITERAL)\`:
\t(principal=User:*, host=*, operation=WRITE, permissionType=DENY)
Current ACLs for resource \`ResourcePattern(resourceType=CLUSTER, name=kafka-cluster, patternType=LITERAL)\`:
\t(principal=User:ops, host=*, operation=ALL, permissionType=ALLOW)
`
  const rpk = `
PRINCIPAL            HOST  RESOURCE-TYPE     RESOURCE-NAME  RESOURCE-PATTERN-TYPE  OPERATION         PERMISSION  ERROR
User:CN=zoë, O=shop  *     TOPIC             shop.          PREFIXED               DESCRIBE_CONFIGS  ALLOW       
User:*               *     TRANSACTIONAL_ID  007            LITERAL                WRITE             DENY
User:ops             *     CLUSTER           kafka-cluster  LITERAL                ALL               ALLOW
`
  const matches = acls.map(({ resource, name, pattern, ...rest }) => {
    return { ...rest, host: '*', resource_type: resource, resource_name: name, resource_pattern_type: pattern }
  })
  const files = {
    'acl list --json': JSON.stringify({ acls }, null, 2),
    'GET /v1/acls': JSON.stringify({ items: acls, total: 3, next: null }),
    'a JSON list with repeats': JSON.stringify([...acls, ...acls], null, '\t'),
    "rpk's JSON": JSON.stringify({ matches }),
    "rpk's table": rpk,
    'kafka-acls --list': kafka,
    CSV: csv,
    'CSV with a title, a comment and empty cells': `Our rights\n\n${csv.replaceAll('\n', ',,\r\n')}# 5" disks\n,,,\n`,
    'YAML with defaults': `# ours
- {principal: "CN=zoë, O=shop", operations: [describe-configs], resource: topic, pattern: prefix, name: shop.}
- {principal: "*", permission: deny, operation: write, resource: transaction, name: "007", comment: why not}
- {principal: ops, operation: all, resource: cluster}`,
  }
  for (const [format, text] of Object.entries(files)) {
    it(`is read from ${format}`, async () => {
      expect(await read(text)).to.deep.equal({ acls, warnings: [] })
      expect((await read(`\ufeff${text}`, 'utf16le')).acls).to.deep.equal(acls)
    })
  }

  it("is read from the guide's example", async () => {
    const guide = readFileSync(join(root, 'docs/operating/acls.md'), 'utf8')
    const found = (await read(/```yaml\n([^`]*)/.exec(guide)![1]!)).acls
    expect(found.map(({ operation }) => operation)).to.deep.equal(['read', 'read', 'write', 'all'])
  })

  const entry = (fields: string) => `acls:\n  - {principal: a, operation: read, resource: topic, ${fields}}`
  const refusals = [
    ['\n', 'acls:1: the file is empty'],
    ['hello', 'acls:1: expected JSON or YAML'],
    ['// ours\n[]', 'acls:1: delete this line; only # begins a comment'],
    ['kind: KafkaUser', 'acls:1: found no single list of ACLs'],
    ['acls: []\nitems: []', 'acls:1: found no single list of ACLs'],
    ['acls: []\n---\nacls: []', 'acls:2: invalid JSON or YAML: a second document'],
    ['{"acls": [\n{"name": "a" "b"}]}', 'acls:2: invalid JSON or YAML'],
    [JSON.stringify({ items: acls, next: 'x' }), 'acls:1: this is only one page'],
    [JSON.stringify([acls[0], { ...acls[1], operation: 'any' }]), 'acls:1: entry 2: operation is "any"; use one of'],
    [entry('name: a, permision: deny'), 'acls:2: "permision" is not a field'],
    [entry('name: a, permission: '), 'acls:2: permission is missing'],
    [entry('name: a, resource_name: b'), 'acls:2: name is given twice'],
    [entry('name: 007'), 'acls:2: name is read as 7'],
    [entry('name: *all'), 'acls:2: Unresolved alias'],
    [entry('name: shop.*, permission: deny'), 'acls:2: the * in "shop.*" is not a wildcard'],
    [csv.replace('Deny,*', 'Deny,10.0.0.7'), 'acls:3: the host is "10.0.0.7"'],
    [csv.replace('Deny', ''), 'acls:3: permission is missing'],
    [csv.replace('User:ops', 'RedpandaRole:ops'), 'acls:4: principal is "RedpandaRole:ops"'],
    [csv.replace('Topic', 'DelegationToken'), 'acls:2: resource is "DelegationToken"'],
    [csv.replaceAll('"', ''), 'acls:2: the header has 7 columns, but this row has 8'],
    [csv.replace('User:ops', '"User:ops'), 'acls: line 4: a quote is never closed'],
    [`User:a,Topic,LITERAL,a,Read,Deny,*\n${csv}`, 'acls:1: this ACL is above the header'],
    [kafka.replace('permissionType=DENY)', 'permissionTy'), 'acls:5: expected a resource or one of its ACLs'],
    [rpk.replace('DENY', 'DENY  INVALID_REQUEST'), 'acls:4: the header has 7 columns'],
    ['PRINCIPAL  PERMISSION  OPERATION  RESOURCE  PATTERN  NAME', 'use the output of acl list --json'],
  ] as const
  it('is refused with the line and the cause', async () => {
    for (const [text, message] of refusals) expect(await refusalOf(text), text).to.contain(message)
  })

  it('is refused with a space before a name, or with the column that is misspelt', async () => {
    const header = 'principal,operation,resource,name\n'
    expect(await refusalOf(`${header}User: bob,read,topic,a`)).to.contain('"User: bob" begins or ends with a space')
    expect(await refusalOf(header.replace('principal', 'principle'))).to.contain('"principle" is not a field')
  })

  it('has up to 20 problems listed', async () => {
    const lines = (await refusalOf(csv + 'a,b\n'.repeat(23))).split('\n')
    expect(lines.slice(19)).to.deep.equal(['acls:24: the header has 7 columns, but this row has 2', 'and 3 more'])
  })

  it('warns of a no-break space, which would make a denial miss', async () => {
    const { warnings } = await read(csv.replace('007', 'my\u00a0id'))
    expect(warnings).to.deep.equal(['acls:3: a name has the invisible character U+00A0'])
  })

  it('keeps an exported ACL that has no effect, with a warning', async () => {
    const useless = [topicAcl('a', ' shop.*')]
    const { acls: found, warnings } = await read(JSON.stringify({ acls: useless }))
    expect(found).to.deep.equal(useless)
    expect(warnings.join()).to.contain('acls:1: this ACL has no effect')
  })
})
