/**
 * Words an audit entry as a sentence: who did what to which subject, and whether it worked.
 * Runs on: browsers. Touches: nothing.
 */
import type { AclRow, QuotaEntity } from '#core/cluster/metadata/rows.js'
import type { AuditEntry } from '#core/frontend/auth/audit.js'
import { scopeText } from '../access/scope-text.js'
import { countOf, sizeText } from '../words.js'

/** A changed row of any table, as the audit topic has it. */
type StoredChange = AclRow & QuotaEntity & Readonly<Record<string, unknown>>

const maxDeeds = 3
/** Each begins with a verb's plain form. `$` stands for the resource with its kind, and `#` for its name alone. */
const deeds: Readonly<Record<string, string>> = {
  Authenticate: 'log in',
  Produce: 'write to $',
  Fetch: 'read $',
  Subscribe: 'read $',
  JoinGroup: 'join $',
  CreateTopic: 'create $',
  DeleteTopic: 'delete $',
  AddPartitions: 'add partitions to $',
  AlterTopicConfig: 'change the settings of $',
  KeepDeadLetters: 'turn off the retention of $, for its dead letters',
  DeleteRecords: 'delete records of $',
  DeleteGroup: 'delete $',
  DeleteOffsets: 'delete offsets of $',
  OpenQueue: 'set up queue #',
  ConfigureQueue: 'change the settings of queue #',
  ResetQueue: 'reset queue #',
  RedriveJobs: 'send dead letters back to queue #',
  AlterBrokerConfig: 'change the settings of the broker',
  CloseConnection: 'close a connection',
  AbortTransaction: 'abort a transaction',
  RegisterSchema: 'register a schema for $',
  DeleteSubject: 'delete $',
  DeleteSchemaVersion: 'delete a version of $',
  SetSubjectConfig: 'set the compatibility level of $',
  SetSubjectMode: 'set the mode of $',
  ChangeRows: 'change users, rights or quotas',
}
const archiveDeeds: Readonly<Record<string, string>> = {
  now: 'back up the cluster',
  list: 'list the backups',
  planRestore: 'plan a restore',
  restore: 'start a restore',
}
const irregular: Readonly<Record<string, string>> = {
  apply: 'applied',
  deny: 'denied',
  log: 'logged',
  plan: 'planned',
  reset: 'reset',
  run: 'ran',
  send: 'sent',
  set: 'set',
  stop: 'stopped',
}

const pastOf = (deed: string): string => deed.replace(/\w+/, (verb) => irregular[verb] ?? `${verb.replace(/e$/, '')}ed`)

function rightText(row: AclRow): string {
  const verb = row.operation === 'all' ? 'do anything with' : row.operation.replace('Configs', ' the settings of')
  return `${row.principal} permission to ${verb} ${scopeText(row)}`
}

function userDeeds({ action, name, isNew, roles, disabled, ...rest }: StoredChange): string[] {
  const user = `user ${name}`
  if (action === 'delete') return [`delete ${user}`]
  const withRoles = Array.isArray(roles) && roles.length > 0 ? ` with the roles ${roles.join(', ')}` : ''
  if (isNew === true) return [`create ${user}${withRoles}`]
  const found = [
    roles !== undefined && `save ${user}${withRoles || ' without roles'}`,
    disabled !== undefined && `${disabled ? 'disable' : 'enable'} ${user}`,
    rest['tokenIds'] !== undefined && `add a token for ${user}`,
    rest['revokeTokens'] !== undefined && `revoke a token of ${user}`,
    (rest['mechanisms'] ?? rest['deletePasswords']) !== undefined && `change the password of ${user}`,
  ].filter((deed) => deed !== false)
  return found.length > 0 ? found : [`change ${user}`]
}

function rowDeeds(change: StoredChange): string | string[] {
  const { table, action, permission, name, user, clientId } = change
  const isDeleted = action === 'delete'
  if (table === 'users') return userDeeds(change)
  if (table === 'settings') return `${isDeleted ? 'reset' : 'change'} the setting ${name}`
  if (table === 'quotas') {
    const whose = user === undefined ? `client ${clientId ?? '(default)'}` : `user ${user ?? '(default)'}`
    return `${isDeleted ? 'delete' : 'set'} the quota of ${whose}`
  }
  const verbs = permission === 'deny' ? ['deny', 'stop denying'] : ['grant', 'revoke from']
  return `${verbs[Number(isDeleted)]} ${rightText(change)}`
}

function deedsOf({ operation, resource, resourceName: name, details }: AuditEntry): string[] {
  const { changes } = details
  if (Array.isArray(changes) && changes[0]?.table) return changes.flatMap(rowDeeds)
  if (operation === 'ManageArchive') {
    // The request may be cut off, so it can't be parsed.
    const request = String(details['request'])
    const action = /"action":\s*"(\w+)"/.exec(request)?.[1] ?? ''
    const topics = /"topics?":\s*(\[[^\]]+|"[^"]+)/.exec(request)?.[1]!.replace(/["[]/g, '')
    const deed = Object.hasOwn(archiveDeeds, action) ? archiveDeeds[action] : `run the backup step “${action}”`
    return [action === '' ? 'manage backups' : `${deed}${topics ? ` of ${topics.replace(/, */g, ', ')}` : ''}`]
  }
  if (operation === 'ManageCluster' && 'action' in details) return [`run the cluster step “${details['action']}”`]
  const { subject: schemas } = details
  const named = typeof schemas === 'string' && schemas !== '' ? `subject ${schemas}` : name && `${resource} ${name}`
  const subject = named || 'the cluster'
  return [(deeds[operation] ?? `call ${operation} on $`).replace(/[$#]/, (mark) => (mark === '$' ? subject : name))]
}

export function sentenceOf(entry: AuditEntry): string {
  const { principal, operation, outcome, error, details } = entry
  const who = principal || 'Somebody'
  if (operation === 'Traffic') {
    const [written, read] = ['writtenBytes', 'readBytes'].map((name) => sizeText(Number(details[name])))
    return `${who} wrote ${written} and read ${read}.`
  }
  const all = deedsOf(entry)
  const shown = all.length > maxDeeds ? all.slice(0, maxDeeds - 1) : all
  const rest = all.length - shown.length
  const parts = [...shown, ...(rest > 0 ? [`apply ${countOf(rest, 'more change')}`] : [])]
  const list = (texts: string[]): string => new Intl.ListFormat('en').format(texts)
  if (outcome === 'done') return `${who} ${list(parts.map(pastOf))}.`
  if (outcome === 'denied') return `${who} was not allowed to ${list(parts)}.`
  if (outcome === 'started') return `${who} asked to ${list(parts)}. No outcome is recorded.`
  const { message } = details
  return `${who} failed to ${list(parts)}: ${typeof message === 'string' ? message.replace(/\.$/, '') : error}.`
}
