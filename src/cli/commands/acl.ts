/**
 * `acl add | import | list | delete | explain`.
 * Runs on: main. Touches: the client, a file of ACLs, stdout.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { maxRows } from '#core/cluster/metadata/row-commands.js'
import { aclKeyOf, type AclRow } from '#core/cluster/metadata/rows.js'
import {
  type AclScope,
  checkEffect,
  clusterScope,
  principalOf,
  teamScopes,
} from '#core/frontend/access/acl-shortcuts.js'
import type { RightQuestion } from '#core/frontend/access/row-documents.js'
import { explainRight, describeRows } from '#src/client/row-requests.js'
import { changeInParts, changeRows } from '../access/row-requests.js'
import { quoted } from '../command-line.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, printJson, printLine, printStderr, printTable } from '../output.js'
import { withClient } from '../with-client.js'

export interface RuleOptions {
  readonly team?: readonly string[]
  readonly producer?: boolean
  readonly consumer?: boolean
  readonly operations?: readonly AclRow['operation'][]
  readonly deny?: boolean
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly cluster?: boolean
  readonly prefix?: boolean
  readonly all?: boolean
}

export async function addAcls(invocation: Invocation, principal: string, options: RuleOptions): Promise<void> {
  const acls = aclsOf(principal, options)
  for (const acl of acls) checkEffect(acl)
  const changes = acls.map((row) => ({ table: 'acls', action: 'set', row }) as const)
  const { changed, unconfirmed } = await withClient(invocation, (client) => changeRows(client, changes, invocation))
  if (invocation.isJson) return printJson({ acls, changed, unconfirmed })
  printAcls(acls)
  printStderr(`added ${countOf(changed, 'ACL')}${changed < acls.length ? `; ${acls.length - changed} existed` : ''}`)
  if (options.consumer && !options.deny && options.group === undefined) {
    printStderr('a consumer in a group needs permission for that too: add --group NAME')
  }
}

export async function importAcls(
  invocation: Invocation,
  file: string,
  { dryRun = false }: { readonly dryRun?: boolean },
): Promise<void> {
  // The other commands don't need the parsers.
  const { readAclFile } = await import('../access/acl-file.js')
  const { acls: wanted, warnings } = await readAclFile(file)
  for (const warning of warnings) notice(invocation, `warning: ${warning}`)
  await withClient(invocation, async (client) => {
    const present = new Set((await describeRows(client, 'acls')).map(aclKeyOf))
    // Denials go first, so that an import in several parts never allows more than the whole file does.
    const acls = wanted
      .filter((acl) => !present.has(aclKeyOf(acl)))
      .sort((one, other) => other.permission.localeCompare(one.permission))
    const total = present.size + acls.length
    if (total > maxRows.acls) {
      const what = `the cluster would have ${countOf(total, 'ACL')}, but holds at most ${countOf(maxRows.acls, 'ACL')}`
      throw new StreamBusError('USAGE', what, { remedy: 'Nothing was imported. Use prefixes, or delete some ACLs.' })
    }
    const changes = acls.map((row) => ({ table: 'acls', action: 'set', row }) as const)
    const unconfirmed = dryRun ? [] : await changeInParts(client, changes, invocation)
    const existed = wanted.length - acls.length
    if (invocation.isJson) return printJson({ acls, changed: dryRun ? 0 : acls.length, existed, dryRun, unconfirmed })
    if (acls.length > 0) printAcls(acls)
    const outcome = `${dryRun ? 'would add' : 'added'} ${countOf(acls.length, 'ACL')}`
    printStderr(existed > 0 ? `${outcome}; ${existed} existed` : outcome)
  })
}

export async function deleteAcls(invocation: Invocation, given: string, options: RuleOptions): Promise<void> {
  const wanted = options.all ? undefined : new Set(aclsOf(given, options).map(aclKeyOf))
  const principal = principalOf(given)
  await withClient(invocation, async (client) => {
    const acls = (await describeRows(client, 'acls', { principal })).filter((acl) => wanted?.has(aclKeyOf(acl)) ?? true)
    if (acls.length === 0) {
      const remedy = `Check --prefix and --deny. See its ACLs: ${invocation.typed} acl list ${quoted(given)}`
      throw new StreamBusError('RESOURCE_NOT_FOUND', `${principal} has no such ACL`, { remedy })
    }
    // Denials go last, so that a deletion in several parts allows nothing new in between.
    const changes = [...acls]
      .sort((one, other) => one.permission.localeCompare(other.permission))
      .map((row) => ({ table: 'acls', action: 'delete', row }) as const)
    const unconfirmed = await changeInParts(client, changes, invocation)
    if (invocation.isJson) return printJson({ acls, changed: acls.length, unconfirmed })
    printAcls(acls)
    const missing = (wanted?.size ?? 0) - acls.length
    printStderr(`deleted ${countOf(acls.length, 'ACL')}${missing > 0 ? `; ${missing} didn't exist` : ''}`)
  })
}

export async function listAcls(
  invocation: Invocation,
  principal: string | undefined,
  names: Partial<Record<AclRow['resource'], string>>,
): Promise<void> {
  const filter = principal === undefined ? {} : { principal: principalOf(principal) }
  const all = await withClient(invocation, (client) => describeRows(client, 'acls', filter))
  const acls = Object.keys(names).length === 0 ? all : all.filter((acl) => covers(acl, names[acl.resource]))
  if (invocation.isJson) printJson({ acls })
  else if (acls.length > 0) printAcls(acls)
  else printStderr(`found no ACLs; add some: ${invocation.typed} acl add NAME --team PREFIX`)
}

export async function explainAcl(invocation: Invocation, question: RightQuestion): Promise<void> {
  const { answers } = await withClient(invocation, (client) => explainRight(client, question))
  if (invocation.isJson) return printJson({ answers })
  for (const { isAllowed, reason, source } of answers) {
    const which = answers.length > 1 ? ` with a credential from the ${source}` : ''
    printLine(visibleInLine(`${isAllowed ? 'allowed' : 'denied'}${which}: ${reason}`))
    if (source !== 'unknown') continue
    printStderr(`${question.user} is neither a user nor in the tokens file, so this leaves out any roles that it has`)
    if (question.user.replace(/^User:/, '').includes(':') && !question.memberOf?.length)
      printStderr('Only its token names its groups. To include their ACLs, add --member-of GROUP.')
  }
}

export function printAcls(acls: readonly AclRow[]): void {
  const rows = acls.map(({ principal, permission, operation, resource, pattern, name }) => {
    const scope = resource === 'cluster' ? ['-', '-'] : [pattern, name]
    return [principal, permission, operation, resource, ...scope].map((cell) => visibleInLine(cell))
  })
  printTable(['PRINCIPAL', 'PERMISSION', 'OPERATION', 'RESOURCE', 'PATTERN', 'NAME'], rows)
}

function covers({ pattern, name }: AclRow, asked: string | undefined): boolean {
  if (asked === undefined) return false
  return pattern === 'prefixed' ? asked.startsWith(name) : name === asked || name === '*'
}

function aclsOf(given: string, options: RuleOptions): AclRow[] {
  const principal = principalOf(given)
  const permission = options.deny ? 'deny' : 'allow'
  const acls = scopesOf(options).flatMap((scope) =>
    operationsOf(scope, options).map((operation): AclRow => ({ principal, permission, operation, ...scope })),
  )
  return [...new Map(acls.map((acl) => [aclKeyOf(acl), acl])).values()]
}

function scopesOf({ team, topic, group, transactionalId, cluster, prefix }: RuleOptions): AclScope[] {
  if (team !== undefined) return team.flatMap(teamScopes)
  const of = (resource: AclRow['resource'], names: readonly string[] = []): AclScope[] =>
    names.map((name) => ({ resource, pattern: prefix ? 'prefixed' : 'literal', name }))
  const scopes = [...of('topic', topic), ...of('group', group), ...of('transaction', transactionalId)]
  if (cluster) scopes.push(clusterScope)
  if (scopes.length > 0) return scopes
  const remedy = 'Add --topic, --group, --transactional-id or --cluster, or use --team PREFIX.'
  throw new StreamBusError('USAGE', 'the ACL needs a resource', { remedy })
}

function operationsOf({ resource }: AclScope, options: RuleOptions): AclRow['operation'][] {
  if (options.team !== undefined) return ['all']
  const isWritten = resource === 'topic' || resource === 'transaction'
  const isRead = resource === 'topic' || resource === 'group'
  const operations = [...(options.operations ?? [])]
  if (options.producer && isWritten) operations.push('write')
  if (options.consumer && isRead) operations.push('read')
  if (operations.length > 0) return operations
  const remedy = `Add ${isWritten ? '--producer or ' : ''}${isRead ? '--consumer or ' : ''}--operations LIST.`
  throw new StreamBusError('USAGE', `the ACL for the ${resource} needs an operation`, { remedy })
}
