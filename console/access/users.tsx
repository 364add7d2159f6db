/**
 * The list of users, and one user with its tokens.
 * Runs on: browsers. Touches: the broker.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import { deletionWarning, loginsText } from '#core/frontend/access/logins-text.js'
import type { UserRequest, UserView } from '#core/frontend/access/row-documents.js'
import { describePage } from '#src/client/row-requests.js'
import { address, hrefOf } from '../frame/address.js'
import { mayAdminister } from '../frame/session.js'
import { Answered, Notice } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { dayText, none, timeText } from '../words.js'
import { ChangeButton, changeCount, type Field, listIn, type Values } from './form.js'
import { RowList } from './row-list.js'

const listFields = [
  ['roles', 'Roles', 'None, or any of admin, produce, consume, metrics'],
  ['topics', 'Topics', 'Prefixes that the roles apply to, or *'],
  ['groups', 'Groups', 'The same as the topics'],
  ['certificateNames', 'Certificates', 'Common names of client certificates'],
] as const
const expiry: Field = ['expiry', 'Token expires', ['never', 'in 1 day', 'in 30 days', 'in 90 days', 'in 365 days']]

function tokenOf(values: Values): UserRequest['newToken'] {
  return { expiresInMs: Number(values['expiry']!.split(' ')[1]) * 86_400_000 || undefined }
}

/** Returns only the changed fields, so that somebody else's change of another field survives. */
function listsOf(values: Values, initial: Values = {}): Partial<UserRequest> {
  const changed = listFields.filter(([key]) => values[key] !== initial[key])
  return Object.fromEntries(changed.map(([key]) => [key, listIn(values[key])]))
}

function edit(name: string, fields: Partial<UserRequest>): UserRequest[] {
  return [{ table: 'users', action: 'edit', name, expect: 'existing', ...fields }]
}

const dateText = (timeMs: number) => `${dayText(timeMs)} ${timeText(timeMs, 'm')}`
const stateOf = ({ disabled }: UserView) => (disabled ? <b class="warn">disabled</b> : 'active')

export function Users() {
  const chosen = address.value.query.get('user')
  if (chosen !== null) return <User key={chosen} name={chosen} />
  return (
    <RowList
      table="users"
      noun="user"
      about="A user can log in at every broker. The entries of the tokens file aren’t listed here."
      columns={[['User'], ['State'], ['Logins'], ['Roles', 'low'], ['Topics', 'low']]}
      cellsOf={(user) => [
        <a class="name" href={hrefOf(['access'], { user: user.name })}>
          {visibleInLine(user.name)}
        </a>,
        stateOf(user),
        loginsText(user, Date.now()) || none,
        user.roles.join(', ') || none,
        user.topics.join(', ') || none,
      ]}
    >
      {mayAdminister('alter') && (
        <ChangeButton
          look="main"
          title="Create a user"
          note="A user without roles gets its permissions from ACLs."
          fields={() => [['name', 'Name', 'shop'], expiry, ...listFields]}
          edits={(values) => edit(values['name']!, { ...listsOf(values), expect: 'new', newToken: tokenOf(values) })}
        />
      )}
    </RowList>
  )
}

function User({ name }: { name: string }) {
  const request = { table: 'users', filter: { name } } as const
  const asked = useAnswer((client) => describePage(client, request), String(changeCount.value), 5000, true)
  return (
    <Answered of={asked} what="The user">
      {({ items: [user] }) =>
        user ? (
          <Details user={user} />
        ) : (
          <Notice title={`There is no user ${visibleInLine(name)}`}>
            <a href="/access">All users</a>
          </Notice>
        )
      }
    </Answered>
  )
}

function Details({ user }: { user: UserView }) {
  const { name } = user
  const facts = [
    ['State', stateOf(user)],
    ['Logins', loginsText(user, Date.now())],
    ...listFields.map(([key, label]) => [label, visibleInLine(user[key].join(', '))]),
  ]
  const tokens = user.tokens.map(({ id, createdAtMs, expiresAtMs }) => [
    <code>{id}</code>,
    dateText(createdAtMs),
    expiresAtMs === undefined ? 'never' : dateText(expiresAtMs),
    mayAdminister('alter') && (
      <ChangeButton
        title={`Revoke token ${id}`}
        note="Its connections and tickets end at once."
        edits={() => edit(name, { revokeTokens: [id] })}
      />
    ),
  ])
  return (
    <section>
      <h2>
        {visibleInLine(name)}
        <a href={hrefOf(['access', 'acls'], { q: `User:${name}` })}>Its ACLs</a>
        <a href={hrefOf(['access', 'explain'], { user: name })}>Explain a right</a>
      </h2>
      <dl class="pairs">{facts.map(([label, value]) => value && [<dt>{label}</dt>, <dd>{value}</dd>])}</dl>
      {mayAdminister('alter') && <Actions user={user} />}
      {tokens.length > 0 && (
        <Table
          label="Tokens"
          columns={[['Token id'], ['Created', 'low'], ['Expires'], ['Action', 'num']]}
          rows={tokens}
        />
      )}
    </section>
  )
}

function Actions({ user }: { user: UserView }) {
  const { name, disabled } = user
  const effect = deletionWarning(user) ?? 'Its connections end at once.'
  const initial = Object.fromEntries(listFields.map(([key]) => [key, user[key].join(', ')]))
  return (
    <div class="actions">
      <ChangeButton
        look="main"
        title="Add a token"
        fields={() => [expiry]}
        edits={(values) => edit(name, { newToken: tokenOf(values) })}
      />
      <ChangeButton
        look=""
        title={`Change ${name}`}
        initial={initial}
        fields={() => listFields}
        edits={(values) => edit(name, listsOf(values, initial))}
      />
      <ChangeButton
        look=""
        title={`${disabled ? 'Enable' : 'Disable'} ${name}`}
        note={disabled ? 'Its credentials will work again.' : 'Its connections end at once. It keeps its credentials.'}
        edits={() => edit(name, { disabled: !disabled })}
      />
      <ChangeButton
        look="bad"
        title={`Delete ${name}`}
        note={`${effect} Its stored credentials are lost. Unless the name can still log in, so are its rights.`}
        edits={() => [{ table: 'users', action: 'delete', row: { name } }]}
      />
    </div>
  )
}
