/**
 * The list of ACLs, and the dialog that adds some.
 * Runs on: browsers. Touches: the broker.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import { aclResources, type AclRow, type RowChange } from '#core/cluster/metadata/rows.js'
import {
  checkEffect,
  clusterScope,
  operationsOn,
  principalOf,
  teamScopes,
} from '#core/frontend/access/acl-shortcuts.js'
import { mayAdminister } from '../frame/session.js'
import { ChangeButton, type FieldsOf, type Values } from './form.js'
import { RowList } from './row-list.js'
import { scopeText } from './scope-text.js'

const team = 'a team: everything that begins with a prefix'

const fields: FieldsOf = (values) => {
  const resource = aclResources.find((one) => one === (values['resource'] ?? 'topic'))
  return [
    ['principal', 'Principal', 'A user’s name, User:* or Group:NAME'],
    ['permission', 'Permission', ['allow', 'deny']],
    ['resource', 'Resource', [...aclResources, team]],
    resource !== undefined && ['operation', 'Operation', operationsOn[resource]],
    resource !== undefined && resource !== 'cluster' && ['pattern', 'Pattern', ['literal', 'prefixed']],
    resource !== 'cluster' && ['name', 'Name or prefix', 'shop.'],
  ]
}

function editsOf(values: Values): RowChange[] {
  // The menus offer only the values of these types.
  const { principal, permission, operation, ...scope } = { operation: 'all', ...values } as AclRow
  const scopes = values['resource'] === team ? teamScopes(scope.name) : [{ ...clusterScope, ...scope }]
  return scopes.map((one) => {
    const row = { principal: principalOf(principal), permission, operation, ...one }
    checkEffect(row)
    return { table: 'acls', action: 'set', row }
  })
}

export function Acls() {
  return (
    <RowList
      table="acls"
      noun="ACL"
      about="An ACL allows or denies an operation. A denial wins over everything but the role admin."
      columns={[['Principal'], ['Rule'], ['On'], ['Action', 'num']]}
      cellsOf={(row) => [
        visibleInLine(row.principal),
        <>
          {row.permission === 'deny' ? <b class="bad">deny</b> : 'allow'} {row.operation}
        </>,
        scopeText(row),
        mayAdminister('alter') && (
          <ChangeButton
            title={`Delete an ACL of ${row.principal}`}
            note={`The rule is: ${row.permission} ${row.operation} on ${scopeText(row)}.`}
            edits={() => [{ table: 'acls', action: 'delete', row }]}
          />
        ),
      ]}
    >
      {mayAdminister('alter') && <ChangeButton look="main" title="Add an ACL" fields={fields} edits={editsOf} />}
    </RowList>
  )
}
