/**
 * Keeps the users that have a resource, with their Secrets. It knows its own users by the ids of their tokens, so it
 * needs no finalizer to delete one whose resource went while the operator was down.
 * Runs on: the operator. Touches: the API server, the brokers.
 */
import { inCommands } from '#core/cluster/metadata/row-commands.js'
import type { RowChange } from '#core/cluster/metadata/rows.js'
import type { UserEdit, UserView } from '#core/frontend/access/row-documents.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import type { Client } from '#src/client/index.js'
import { describeRows, sendChanges } from '#src/client/row-requests.js'
import { loginFilesOf } from '../cluster/addresses.js'
import { type Context, messageOf } from '../reporter.js'
import { type Cluster, ownerReferenceTo, type User } from '../resources.js'
import { storeSecret } from '../secrets.js'
import { nameInCluster } from './owners.js'
import { rightChangesOf, type StoredRights } from './user-rights.js'
import { isOurs, isSecretOf, planTokens, storedToken } from './user-tokens.js'

export interface UserPlace {
  readonly client: Client
  readonly cluster: Cluster
  readonly credentials: { readonly authority: string }
  /** New tokens whose Secret isn't written yet, by user. A Secret that is refused then costs only one. */
  readonly unsavedTokens: Map<string, string>
}

/** Serves one round, because it reads the users, ACLs and quotas once. */
export class Users {
  private readonly context: Context
  private readonly place: UserPlace
  private readonly users: ReadonlyMap<string, UserView>
  private readonly rights: StoredRights

  static async read(context: Context, place: UserPlace): Promise<Users> {
    const { client } = place
    const rights = { acls: await describeRows(client, 'acls'), quotas: await describeRows(client, 'quotas') }
    return new Users(context, place, await describeRows(client, 'users'), rights)
  }

  private constructor(context: Context, place: UserPlace, users: readonly UserView[], rights: StoredRights) {
    this.context = context
    this.place = place
    this.users = new Map(users.map((user) => [user.name, user]))
    this.rights = rights
  }

  async sync(user: User, nowMs: number): Promise<void> {
    const { kubernetes, reporter } = this.context
    const { cluster, credentials, unsavedTokens } = this.place
    const { namespace } = user.metadata
    const { secretName = user.metadata.name, disabled } = user.spec
    const userName = nameInCluster(user)
    const stored = this.users.get(userName)
    if (stored !== undefined && !stored.tokens.some(isOurs) && user.status?.userName !== userName) {
      const remedy = `Choose another spec.userName, or run: streambus user delete ${userName}`
      throw new Error(`The cluster has a user ${userName} that was created by hand. ${remedy}`)
    }
    // No mistake elsewhere in the spec may hold up a lockout or a revocation.
    if (disabled && stored?.disabled === false) await this.edit(userName, { disabled })
    const secret = await kubernetes.get('Secret', namespace, secretName)
    if (secret !== undefined && !isSecretOf(user, secret)) {
      throw new Error(`The Secret ${secretName} belongs to something else. Delete it, or set spec.secretName.`)
    }
    const fresh = unsavedTokens.get(userName) ?? createToken().token
    const { token, isMissing, revokeTokens, annotations } = planTokens({ user, cluster, secret, stored, fresh, nowMs })
    if (token === fresh) unsavedTokens.set(userName, token)
    const addTokens = isMissing ? [await storedToken(token, nowMs)] : []
    if (isMissing || revokeTokens.length > 0) await this.edit(userName, { addTokens, revokeTokens })
    const failure = await this.syncRights(user, stored).then(() => undefined, messageOf)
    // The Secret comes last, so that a pod which waits for it starts with a login that works.
    if (failure === undefined || user.status?.secretName !== undefined) {
      const metadata = { name: secretName, namespace, annotations, ownerReferences: [ownerReferenceTo(user)] }
      await storeSecret(kubernetes, secret, metadata, loginFilesOf(cluster, credentials.authority, userName, token))
      const message = `The Secret ${secretName} has a new token.`
      if (unsavedTokens.delete(userName)) await reporter.announce(user, { reason: 'TokenIssued', message })
    }
    if (failure !== undefined) throw new Error(failure)
    await reporter.setReadiness(
      user,
      { reason: 'Ready', message: disabled ? 'The user is disabled.' : '' },
      { userName, secretName },
    )
  }

  async deleteAllBut(names: ReadonlySet<string>): Promise<void> {
    for (const name of this.place.unsavedTokens.keys()) if (!names.has(name)) this.place.unsavedTokens.delete(name)
    for (const { name, tokens } of this.users.values()) {
      if (names.has(name) || !tokens.some(isOurs)) continue
      const { narrowing, widening } = rightChangesOf(name, {}, this.rights)
      await this.change([...narrowing, { table: 'users', action: 'delete', row: { name } }, ...widening])
      const message = `Deleted the user ${name}, which has no StreamBusUser any more.`
      await this.context.reporter.announce(this.place.cluster, { reason: 'UserDeleted', message })
    }
  }

  private async syncRights(user: User, stored: UserView | undefined): Promise<void> {
    const name = nameInCluster(user)
    const { roles = [], topics = [], groups = [], disabled = false } = user.spec
    const { narrowing, widening } = rightChangesOf(name, user.spec, this.rights)
    const present = stored ? [stored.roles, stored.topics, stored.groups, stored.disabled] : [[], [], [], false]
    await this.change(narrowing)
    if (JSON.stringify(present) !== JSON.stringify([roles, topics, groups, disabled])) {
      await this.edit(name, { roles, topics, groups, disabled })
    }
    await this.change(widening)
  }

  private async edit(name: string, fields: Omit<UserEdit, 'table' | 'action' | 'name'>): Promise<void> {
    await sendChanges(this.place.client, [{ table: 'users', action: 'edit', name, ...fields }])
  }

  private async change(changes: readonly RowChange[]): Promise<void> {
    for (const part of inCommands(changes)) await sendChanges(this.place.client, part.changes)
  }
}
