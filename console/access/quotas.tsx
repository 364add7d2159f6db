/**
 * The list of quotas, and the dialog that sets one.
 * Runs on: browsers. Touches: the broker.
 */
import { parseQuantity } from '#core/base/config/quantity.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { QuotaEntity, QuotaKey, QuotaRow } from '#core/cluster/metadata/rows.js'
import type { QuotaEdit } from '#core/frontend/access/row-documents.js'
import { quotaValueText } from '#core/frontend/quotas/quota-rules.js'
import { StreamBusError } from '#src/client/browser.js'
import { mayAdminister } from '../frame/session.js'
import { none } from '../words.js'
import { ChangeButton, type Values } from './form.js'
import { RowList } from './row-list.js'

const limits: readonly (readonly [key: QuotaKey, label: string, hint: string])[] = [
  ['producer_byte_rate', 'Produce', 'Bytes a second on each broker, such as 10 MB'],
  ['consumer_byte_rate', 'Consume', 'Bytes a second on each broker, such as 10 MB'],
  ['request_percentage', 'Time', 'Percent of one thread'],
  ['controller_mutation_rate', 'Mutations', 'Partitions created or deleted a second'],
  ['share', 'Share', 'Weight on a busy broker; the default is 1'],
  ['connections', 'Connections', 'Connections to each broker'],
  ['partitions', 'Partitions', 'Partitions in the topics that it may create'],
  ['partition_bytes', 'Partition size', 'Highest retention.bytes, such as 10 GiB'],
]
const entityHint = 'A name, or * for the default'

const entityOf = (text?: string) => (text === '*' ? null : text || undefined)
const entityText = (name: QuotaEntity['user']) => (name === null ? '(default)' : visibleInLine(name ?? none))

/** Sends only the changed limits, because the others are shown rounded. */
function editsOf(entity: QuotaEntity, typed: Values, initial: Values = {}): QuotaEdit[] {
  const changed = limits.filter(([key]) => typed[key] !== (initial[key] ?? ''))
  const entries = changed.map(([key, label, hint]) => {
    const text = typed[key]!.replace(/\s*(\/s|%)$/, '')
    const value = Number(text) || (key.includes('byte') && parseQuantity(text, 'bytes')) || null
    if (text === '' || (Number.isFinite(value) && value! > 0)) return [key, value]
    throw new StreamBusError('USAGE', `${label} is ${typed[key]}, but must be a number above 0`, { remedy: `${hint}.` })
  })
  return [{ table: 'quotas', action: 'edit', row: { ...entity, values: Object.fromEntries(entries) } }]
}

function cellsOf(row: QuotaRow) {
  const set = limits.filter(([key]) => key in row.values)
  const initial = Object.fromEntries(set.map(([key]) => [key, quotaValueText(key, row.values[key]!)]))
  const whose = `the quota of ${entityText(row.user === undefined ? row.clientId : row.user)}`
  return [
    entityText(row.user),
    entityText(row.clientId),
    set.map(([key, label]) => `${label.toLowerCase()} ${initial[key]}`).join(', '),
    mayAdminister('alterConfigs') && (
      <>
        <ChangeButton
          title={`Change ${whose}`}
          note="An empty field sets no limit."
          initial={initial}
          fields={() => limits}
          edits={(typed) => editsOf(row, typed, initial)}
        />{' '}
        <ChangeButton title={`Delete ${whose}`} edits={() => [{ table: 'quotas', action: 'delete', row }]} />
      </>
    ),
  ]
}

function newQuota(typed: Values): QuotaEdit[] {
  if (limits.every(([key]) => typed[key] === '')) {
    throw new StreamBusError('USAGE', 'the quota has no limit', { remedy: 'Fill in at least one, such as Produce.' })
  }
  return editsOf({ user: entityOf(typed['user']), clientId: entityOf(typed['clientId']) }, typed)
}

export function Quotas() {
  return (
    <RowList
      table="quotas"
      noun="quota"
      about="Users share a broker fairly without quotas. A quota adds a ceiling."
      columns={[['User'], ['Client id'], ['Limits'], ['Action', 'num']]}
      cellsOf={cellsOf}
    >
      {mayAdminister('alterConfigs') && (
        <ChangeButton
          look="main"
          title="Set a quota"
          note="Name a user, a client id or both, and at least one limit."
          fields={() => [['user', 'User', entityHint], ['clientId', 'Client id', entityHint], ...limits]}
          edits={newQuota}
        />
      )}
    </RowList>
  )
}
