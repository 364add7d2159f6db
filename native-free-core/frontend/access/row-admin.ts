/**
 * Changes users, ACLs, quotas and settings for every protocol: checks the right and the rows, proposes the command,
 * and writes the audit log.
 * Runs on: front-end threads. Touches: metadata through TopicAccess, the audit log.
 */
import { checkRegionOfAccessChanges } from '#core/archive/access-entries.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { effectiveChanges, inCommands } from '#core/cluster/metadata/row-commands.js'
import type { RowChange, TableName } from '#core/cluster/metadata/rows.js'
import { audited, type Requester } from '../auth/audit.js'
import type { Rights } from '../admission/rights.js'
import { auditedValue, requireSettingRight } from '../admission/setting-rights.js'
import { invalid } from '../validation/problem.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { stopping } from '../requests/operation-texts.js'
import type { RowEdit } from './row-documents.js'
import { changesOf, targetOf } from './row-edits.js'
import { checkCredentials, checkName, checkRoles } from './user-rules.js'

const ofAccess = { describe: 'describe', change: 'alter' } as const
const ofConfigs = { describe: 'describeConfigs', change: 'alterConfigs' } as const
/** The rights on the cluster that each table needs, as in Kafka. */
export const tableRights = { users: ofAccess, acls: ofAccess, quotas: ofConfigs, settings: ofConfigs } as const

/** An attempt fails only if another thread's change of the same row succeeded. */
const maxAttempts = 100

export class RowAdmin {
  private readonly context: BaseOperationContext
  private readonly rights: Rights
  /** The latest request for each row that is being edited. */
  private readonly editing = new Map<string, Promise<unknown>>()

  constructor(context: BaseOperationContext, rights: Rights) {
    this.rights = rights
    this.context = context
  }

  get hasLogins(): boolean {
    return this.context.authenticator.isRequired
  }

  requireLogins(): void {
    if (this.hasLogins) return
    throw new StreamBusError('SECURITY_DISABLED', 'this broker has no logins, so it can have no users or ACLs')
  }

  /** Throws CLUSTER_AUTHORIZATION_FAILED. `operation` names the request in the audit log. */
  requireRight(requester: Requester, table: TableName, use: 'describe' | 'change', operation: string): void {
    this.rights.requireToAdminister(requester, tableRights[table][use], operation)
  }

  /** Applies all edits or none. Resolves with the number of rows that changed, once this thread's image has them. */
  async change(
    requester: Requester,
    edits: readonly RowEdit[],
    operation: string,
    { validateOnly = false }: { readonly validateOnly?: boolean } = {},
  ): Promise<number> {
    const tables = [...new Set(edits.map(({ table }) => table))]
    for (const table of tables) this.requireRight(requester, table, 'change', operation)
    if (edits.length === 0) return 0
    // This check comes before the audit log, which should hold only well-formed rows.
    const { count } = this.plan(requester, edits)
    if (validateOnly) return count
    const details = { changes: edits.map(withoutSecrets) }
    const what = { operation, resource: 'cluster', resourceName: tables.join(', '), details, isAllowed: true } as const
    return audited(this.context.audit, requester, what, () => this.inOrder(requester, edits))
  }

  /** Edits of one row wait for each other, because all but one would have to be repeated. */
  private async inOrder(requester: Requester, edits: readonly RowEdit[]): Promise<number> {
    const targets = edits.filter(({ action }) => action === 'edit').map(targetOf)
    const earlier = targets.flatMap((target) => this.editing.get(target) ?? [])
    const done = Promise.allSettled(earlier).then(() => this.propose(requester, edits))
    for (const target of targets) this.editing.set(target, done)
    try {
      return await done
    } finally {
      for (const target of targets) if (this.editing.get(target) === done) this.editing.delete(target)
    }
  }

  private async propose(requester: Requester, edits: readonly RowEdit[]): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      if (this.context.isStopping()) throw stopping()
      const current = this.rights.current(requester)
      for (const { table } of edits) this.requireRight(current, table, 'change', 'ChangeRows')
      // A version that the caller itself expects fails here, and isn't tried again.
      const { command, count } = this.plan(current, edits)
      try {
        await this.context.cluster.change(command)
        return count
      } catch (error) {
        if (StreamBusError.from(error).name !== 'INVALID_UPDATE_VERSION' || attempt === maxAttempts) throw error
      }
    }
  }

  private plan(requester: Requester, edits: readonly RowEdit[]) {
    const { cluster, authenticator } = this.context
    const image = cluster.image()
    if (edits.some(({ table, action }) => tableRights[table] === ofAccess && action !== 'delete')) this.requireLogins()
    const changes = changesOf(edits, image.rows, authenticator)
    for (const change of changes) this.check(requester, change)
    const users = changes.flatMap((change) => (change.table === 'users' && change.action === 'set' ? change.row : []))
    checkCredentials(users, authenticator)
    const [command, surplus] = inCommands(changes)
    if (surplus !== undefined) throw invalid(`${edits.length} changes take more than 63 KiB. Send fewer at a time.`)
    checkRegionOfAccessChanges(image, changes)
    return { command: command!, count: effectiveChanges(image.rows, changes).length }
  }

  private check(requester: Requester, change: RowChange): void {
    if (change.table === 'settings') requireSettingRight(this.context.audit, requester, change.row.name)
    if (change.table !== 'users' || change.action !== 'set') return
    checkName(change.row.name, this.context.authenticator)
    checkRoles(change.row)
  }
}

/** Lists the fields to show, so that a new secret field is left out by default. */
function withoutSecrets(edit: RowEdit): object {
  const { table, action } = edit
  if (edit.table === 'settings')
    return {
      table,
      action,
      name: edit.row.name,
      value: action === 'set' ? auditedValue(edit.row.name, edit.row.value) : undefined,
    }
  if (edit.table !== 'users') return { table, action, ...edit.row }
  const user = edit.action === 'edit' ? { ...edit, tokens: edit.addTokens, passwords: edit.setPasswords } : edit.row
  const { name, roles, topics, groups, certificateNames, disabled } = user
  const tokenIds = user.tokens?.map(({ id }) => id)
  const mechanisms = user.passwords?.map(({ mechanism }) => mechanism)
  const ofEdit = edit.action === 'edit' && {
    revokeTokens: edit.revokeTokens,
    deletePasswords: edit.deletePasswords,
    ...(edit.expect === 'new' && { isNew: true }),
  }
  return { table, action, name, roles, topics, groups, certificateNames, disabled, tokenIds, mechanisms, ...ofEdit }
}
