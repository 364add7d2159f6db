/**
 * Serves the documents of DescribeRows and ChangeRows, which any client may have written. Loaded at its first use.
 * Runs on: main. Touches: the metadata through RowAdmin, the peers.
 */
import { inCommands } from '#core/cluster/metadata/row-commands.js'
import type { UserPassword, UserToken } from '#core/cluster/metadata/rows.js'
import { check } from '../validation/fields.js'
import { invalid } from '../validation/problem.js'
import type { Schema } from '../http/route.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import { warningsOf } from './change-warnings.js'
import { unconfirmedBrokers } from './confirmation.js'
import type {
  IssuedToken,
  RequestedEdit,
  RightAnswer,
  RightQuestion,
  RowEdit,
  RowQuery,
  RowsChanged,
} from './row-documents.js'
import { explainRight } from './explain-right.js'
import { pageOf } from './row-pages.js'
import * as schemas from './row-schemas.js'

/** The core has no cryptography of its own. The slow hashes run outside the calling thread. */
export interface UserSecrets {
  issueToken(nowMs: number, expiresInMs?: number): Promise<{ readonly token: string; readonly stored: UserToken }>
  hashPassword(password: string): Promise<UserPassword[]>
}

export class RowService {
  private readonly services: FrontEndServices
  private readonly secrets: UserSecrets

  constructor(services: FrontEndServices, secrets: UserSecrets) {
    this.services = services
    this.secrets = secrets
  }

  private explain(caller: Caller, document: object): { readonly answers: readonly RightAnswer[] } {
    const { context, rowAdmin } = this.services
    rowAdmin.requireRight(caller, 'acls', 'describe', 'DescribeRows')
    rowAdmin.requireLogins()
    const { explain } = checked<{ explain: RightQuestion }>(document, schemas.rightQuery, 'request')
    return { answers: explainRight(context, explain) }
  }

  async describe(caller: Caller, document: object): Promise<object> {
    if ('explain' in document) return this.explain(caller, document)
    const { context, rowAdmin } = this.services
    const query = checked<RowQuery>(document, schemas.rowQuery, 'request')
    rowAdmin.requireRight(caller, query.table, 'describe', 'DescribeRows')
    return pageOf(context, query, () => context.router.turns.next(caller.account, 'request'))
  }

  async change(caller: Caller, document: object): Promise<RowsChanged> {
    const { context, rowAdmin } = this.services
    const requested = editsIn(document)
    for (const { table } of requested) rowAdmin.requireRight(caller, table, 'change', 'ChangeRows')
    const tokens: IssuedToken[] = []
    const edits: RowEdit[] = []
    for (const edit of requested) edits.push(await this.hashed(edit, tokens))
    const changed = await rowAdmin.change(caller, this.withRights(edits), 'ChangeRows')
    const warnings = warningsOf(context, requested, caller.principal)
    return { changed, tokens, warnings, unconfirmed: await unconfirmedBrokers(context, caller.principal) }
  }

  /**
   * Deletes a user's rights with it, as many as fit into one command, so that no later user of that name inherits them.
   * A name that can still log in keeps them. A longer list of changes is applied as it is.
   */
  private withRights(edits: readonly RowEdit[]): readonly RowEdit[] {
    const [edit] = edits
    if (edits.length > 1 || edit?.table !== 'users' || edit.action !== 'delete') return edits
    const { authenticator, cluster } = this.services.context
    const { rows } = cluster.image()
    const { name } = edit.row
    if (rows.users.get(name) === undefined || name.includes(':') || authenticator.fileEntriesOf(name).length > 0)
      return edits
    const rights = rows.aclsOf(`User:${name}`).filter(({ permission }) => permission === 'allow')
    return inCommands([edit, ...rights.map((row) => ({ table: 'acls', action: 'delete', row }) as const)])[0]!.changes
  }

  /** Adds a new token to `issued`. */
  private async hashed(requested: RequestedEdit, issued: IssuedToken[]): Promise<RowEdit> {
    if (requested.table !== 'users' || requested.action !== 'edit') return requested
    const { newToken, password, ...edit } = requested
    if (password !== undefined) edit.setPasswords = await this.secrets.hashPassword(password)
    if (newToken === undefined) return edit
    const { token, stored } = await this.secrets.issueToken(this.services.context.loop.timeMs(), newToken.expiresInMs)
    const { id, createdAtMs, expiresAtMs } = stored
    issued.push({ user: edit.name, token, id, createdAtMs, expiresAtMs })
    return { ...edit, addTokens: [...(edit.addTokens ?? []), stored] }
  }
}

function editsIn(document: object): RequestedEdit[] {
  const { changes } = checked<{ changes: Record<string, unknown>[] }>(document, schemas.changeList, 'request')
  if (changes.length === 0) throw invalid('the list of changes is empty. Send at least one.')
  const count = changes.filter((change) => 'newToken' in change || 'password' in change).length
  if (count > schemas.maxSecretsPerRequest) {
    throw invalid(`${count} changes need a token or a password. Send ${schemas.maxSecretsPerRequest} at a time.`)
  }
  return changes.map((change, index) => checked<RequestedEdit>(change, schemaOf(change), `changes[${index}]`))
}

function schemaOf({ table, action }: Record<string, unknown>): Schema {
  if (action === 'edit' && table === 'users') return schemas.userEdit
  return action === 'edit' && table === 'quotas' ? schemas.quotaEdit : schemas.rowChange
}

/** `Document` is the type that the schema describes. */
function checked<Document>(value: unknown, schema: Schema, name: string): Document {
  check(value, schema, name)
  return value as Document
}
