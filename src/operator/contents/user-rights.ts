/**
 * Turns the ACLs and quotas of a user's spec into changes of access entries.
 * Runs on: the operator. Touches: nothing.
 */
import { isDeepStrictEqual } from 'node:util'
import { checkRow } from '#core/cluster/metadata/row-checks.js'
import {
  aclKeyOf,
  type AclRow,
  clusterResourceName,
  type QuotaKey,
  type QuotaRow,
  type RowChange,
} from '#core/cluster/metadata/rows.js'
import { checkEffect } from '#core/frontend/access/acl-shortcuts.js'
import { amountOf, type UserSpec } from '../resources.js'

/** The fields are named after the options of `streambus quota set`. */
export const quotaFields: Readonly<Record<string, QuotaKey>> = {
  produce: 'producer_byte_rate',
  consume: 'consumer_byte_rate',
  time: 'request_percentage',
  mutations: 'controller_mutation_rate',
  share: 'share',
  connections: 'connections',
  partitions: 'partitions',
  partitionBytes: 'partition_bytes',
}

export interface StoredRights {
  readonly acls: readonly AclRow[]
  readonly quotas: readonly QuotaRow[]
}

export interface RightChanges {
  /** These must be applied first, so that the user never has a right that neither spec gave it. */
  readonly narrowing: readonly RowChange[]
  readonly widening: readonly RowChange[]
}

/** Throws if the spec has a rule that the brokers would refuse, or that would match nothing. */
export function rightChangesOf(
  user: string,
  spec: Pick<UserSpec, 'acls' | 'quotas'>,
  stored: StoredRights,
): RightChanges {
  const principal = `User:${user}`
  const wanted = (spec.acls ?? []).flatMap(
    ({ resource, permission, operations, prefix, name = clusterResourceName }) => {
      const pattern = prefix === undefined ? 'literal' : 'prefixed'
      return operations.map(
        (operation): AclRow => ({ principal, permission, operation, resource, pattern, name: prefix ?? name }),
      )
    },
  )
  for (const acl of wanted) checkEffect(acl)
  const present = stored.acls.filter((acl) => acl.principal === principal)
  const changes = (action: 'set' | 'delete', permission: AclRow['permission']): RowChange[] => {
    const [rows, others] = action === 'set' ? [wanted, present] : [present, wanted]
    const keys = new Set(others.map(aclKeyOf))
    const differing = rows.filter((row) => row.permission === permission && !keys.has(aclKeyOf(row)))
    return differing.map((row) => ({ table: 'acls', action, row }))
  }
  const narrowing = [...changes('set', 'deny'), ...changes('delete', 'allow'), ...quotaChanges(user, spec, stored)]
  const widening = [...changes('set', 'allow'), ...changes('delete', 'deny')]
  for (const change of [...narrowing, ...widening]) checkRow(change)
  return { narrowing, widening }
}

function quotaChanges(user: string, { quotas = {} }: Pick<UserSpec, 'quotas'>, stored: StoredRights): RowChange[] {
  const numberOf = (value: string | number): number =>
    typeof value === 'number' ? value : Math.round(amountOf(value.replace(/B?(\/s)?$/, '')))
  const entries = Object.entries(quotas).map(([field, value]) => [quotaFields[field], numberOf(value)])
  const values: QuotaRow['values'] = Object.fromEntries(entries)
  const present = stored.quotas.find((row) => row.user === user && row.clientId === undefined)
  if (isDeepStrictEqual(present?.values ?? {}, values)) return []
  return [{ table: 'quotas', action: entries.length > 0 ? 'set' : 'delete', row: { user, values } }]
}
