/**
 * `acl add | import | list | delete | explain`.
 * Runs on: main. Touches: nothing until one is run.
 */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { aclOperations, aclResources } from '#core/cluster/metadata/rows.js'
import { explainedOperations } from '#core/frontend/access/row-documents.js'
import { collectList, collectNames, listOf } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'
import { needlessYes } from './yes-option.js'

const principalHelp = "a user's name, User:* for all users, or Group:NAME"
const load = () => import('../commands/acl.js')

/** Also accepts the spellings of Kafka's tools, such as DESCRIBE_CONFIGS and TransactionalId. */
function oneOf(choices: readonly string[]): (text: string) => string {
  return (text) => {
    const plain = text.toLowerCase().replace(/[-_]/g, '').replace('transactionalid', 'transaction')
    const found = choices.find((choice) => choice.toLowerCase() === plain)
    if (found !== undefined) return found
    throw new InvalidArgumentError(`Expected one of ${choices.join(', ')}.`)
  }
}

function collectOperations(text: string, before: readonly string[] = []): string[] {
  return [...before, ...listOf(text).map(oneOf(aclOperations))]
}

const ruleOptions = ['producer', 'consumer', 'operations', 'topic', 'group', 'transactionalId', 'cluster', 'prefix']

function withRule(command: Command): Command {
  const team = 'everything on the topics, groups and transactional ids that begin with PREFIX'
  return command
    .argument('<PRINCIPAL>', principalHelp)
    .optionsGroup('What:')
    .addOption(new Option('--team <PREFIX>', team).argParser(collectNames).conflicts(ruleOptions))
    .option('--producer', 'write the topics, and use the transactional ids')
    .option('--consumer', 'read the topics, and use the groups')
    .option('--operations <LIST>', aclOperations.join(', '), collectOperations)
    .option('--deny', 'a denial, which wins over other ACLs and over all roles but admin')
    .optionsGroup('Where (repeat an option for several names; * means all):')
    .option('--topic <NAME>', 'a topic', collectNames)
    .option('--group <NAME>', 'a consumer group', collectNames)
    .option('--transactional-id <NAME>', 'a transactional id', collectNames)
    .option('--cluster', 'the cluster')
    .option('--prefix', 'the names are prefixes')
}

export function addAcl(program: Command, environment: CliEnvironment): void {
  const of = (command: Command) => invocationOf(command, environment)
  const acl = program.command('acl').description('allow and deny access to topics, groups and the cluster')
  const add = withRule(acl.command('add'))
    .description('allow or deny something')
    .action(async (principal, options, command) => (await load()).addAcls(of(command), principal, options))
  examples(add, environment, [
    ['acl add shop --team shop.'],
    ['acl add billing --consumer --topic shop.orders --group billing'],
    ['acl add Group:interns --deny --operations all --topic hr. --prefix'],
  ])
  const copy = acl
    .command('import')
    .argument('<FILE>', 'JSON, YAML, CSV, or a list from kafka-acls or rpk; - is standard input')
    .summary('add the ACLs of a file')
    .description('check a whole file, and then add the ACLs that are missing; nothing is deleted')
    .option('--dry-run', 'only show what would be added')
    .action(async (file, options, command) => (await load()).importAcls(of(command), file, options))
  examples(copy, environment, [['acl import acls.csv --dry-run'], ['acl import acls.json']])
  const list = acl
    .command('list')
    .argument('[PRINCIPAL]', principalHelp)
    .description('show the ACLs')
    .option('--topic <NAME>', 'only those that match this topic')
    .option('--group <NAME>', 'only those that match this consumer group')
    .action(async (principal, options, command) => (await load()).listAcls(of(command), principal, options))
  examples(list, environment, [['acl list shop'], ['acl list --topic shop.orders']])
  const all = new Option('--all', 'every ACL of the principal, also its denials')
  const remove = withRule(acl.command('delete').addOption(all.conflicts([...ruleOptions, 'team', 'deny'])))
    .summary('delete ACLs')
    .description('delete what `acl add` with the same options adds')
    .optionsGroup('Options:')
    .option(...needlessYes)
    .action(async (principal, options, command) => (await load()).deleteAcls(of(command), principal, options))
  examples(remove, environment, [['acl delete shop --team shop.'], ['acl delete billing --all']])
  const explain = acl
    .command('explain')
    .argument('<USER>', "a user's name")
    .argument('<OPERATION>', explainedOperations.join(', '), oneOf(explainedOperations))
    .argument('<RESOURCE>', aclResources.join(', '), oneOf(aclResources))
    .argument('[NAME]', "the resource's name; the cluster has none")
    .summary('show the rule that decides a request')
    .description('show whether a user may do something, and which rule decides')
    .option('--member-of <GROUPS>', "the user's groups at its OpenID provider, separated by commas", collectList)
  explain.action(async (user, operation, resource, name, { memberOf }) =>
    (await load()).explainAcl(of(explain), { user, operation, resource, name, memberOf }),
  )
  examples(explain, environment, [
    ['acl explain billing read topic shop.orders'],
    ['acl explain oidc:ana write topic hr.pay --member-of interns'],
  ])
}
