/**
 * Decides which token a user's Secret holds, and which ones the brokers accept.
 * Runs on: the operator. Touches: nothing.
 */
import { createHash } from 'node:crypto'
import type { UserToken } from '#core/cluster/metadata/rows.js'
import type { TokenView, UserView } from '#core/frontend/access/row-documents.js'
import { scramKeysOf, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { ticketKeyOf } from '#src/client/sign-ticket.js'
import type { Stored } from '../kubernetes.js'
import type { Cluster, Texts, User } from '../resources.js'
import { filesOf } from '../secrets.js'
import { nameInCluster } from './owners.js'

const idPrefix = 'k8s-'
const previousTokenMs = 86_400_000
const notes = {
  rotation: 'streambus.io/rotation',
  /** The cluster that has accepted the token. If that one lacks it later, someone has revoked it. */
  clusterId: 'streambus.io/cluster-id',
  /** `ID TIME`: the token before the last rotation, and when it is revoked. */
  previous: 'streambus.io/previous-token',
} as const

interface Situation {
  readonly user: User
  readonly cluster: Cluster
  readonly secret: Stored<'Secret'> | undefined
  readonly stored: UserView | undefined
  /** The token to use if a new one is needed. */
  readonly fresh: string
  readonly nowMs: number
}

interface TokenPlan {
  readonly token: string
  /** The brokers don't have it yet. */
  readonly isMissing: boolean
  readonly revokeTokens: readonly string[]
  readonly annotations: Texts
}

const idOf = (token: string): string => idPrefix + createHash('sha256').update(`id ${token}`).digest('hex').slice(0, 12)
export const isOurs = ({ id }: TokenView): boolean => id.startsWith(idPrefix)

/** A saved copy without an owner counts too, so that a token can outlive the loss of Kubernetes itself. */
export function isSecretOf(user: User, secret: Stored<'Secret'>): boolean {
  const { ownerReferences = [], annotations = {} } = secret.metadata
  if (ownerReferences.length > 0) return ownerReferences.some(({ uid }) => uid === user.metadata.uid)
  return notes.rotation in annotations && filesOf(secret)['username'] === nameInCluster(user)
}

export function planTokens({ user, cluster, secret, stored, fresh, nowMs }: Situation): TokenPlan {
  const ids = stored?.tokens.filter(isOurs).map(({ id }) => id) ?? []
  const { token: before } = filesOf(secret)
  const noted = secret?.metadata.annotations ?? {}
  const rotation = String(user.spec.rotation ?? 0)
  const clusterId = cluster.status?.clusterId ?? ''
  const isUsable = before !== undefined && (ids.includes(idOf(before)) || noted[notes.clusterId] !== clusterId)
  const isRotated = isUsable && noted[notes.rotation] !== rotation
  const token = isUsable && !isRotated ? before : fresh
  const previous = isRotated
    ? `${idOf(before)} ${new Date(nowMs + previousTokenMs).toISOString()}`
    : noted[notes.previous]
  const [previousId, until = ''] = previous?.split(' ') ?? []
  const isKept = (id: string): boolean => id === idOf(token) || (id === previousId && Date.parse(until) > nowMs)
  return {
    token,
    isMissing: !ids.includes(idOf(token)),
    revokeTokens: ids.filter((id) => !isKept(id)),
    annotations: {
      [notes.rotation]: rotation,
      [notes.clusterId]: clusterId,
      ...(previous && { [notes.previous]: previous }),
    },
  }
}

export async function storedToken(token: string, createdAtMs: number): Promise<UserToken> {
  const tokenHash = Buffer.from(tokenHashing.hashOf(token)).toString('hex')
  return { id: idOf(token), tokenHash, ticketKey: await ticketKeyOf(token), scramKeys: scramKeysOf(token), createdAtMs }
}
