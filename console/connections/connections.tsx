/**
 * Lists the connections of every protocol and broker, their state, and why some are slow.
 * Runs on: browsers. Touches: the broker.
 */
import type { ComponentChildren } from 'preact'
import { connectionName } from '#core/frontend/figures/connection-name.js'
import type { FindConnectionsResponse, FoundConnection } from '#core/wire/protocol/codecs.generated.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { address, hrefOf, keep, replace } from '../frame/address.js'
import { isInCluster } from '../frame/session.js'
import { Button } from '../parts/button.js'
import { Fact, Notice, Title } from '../parts/notice.js'
import { ServerTable } from '../parts/server-table.js'
import { Meter } from '../parts/table.js'
import { useServerList } from '../store/server-list.js'
import { exactText, none, rateText, sizeText, spanText } from '../words.js'
import { ConnectionPane } from './connection-pane.js'
import { anonymous, findConnections, nameOf, whoIs } from './found.js'
import { ConnectionTabs, showsTransactions, showsUsage } from './tabs.js'
import { Transactions } from './transactions.js'
import { Usage } from './usage.js'

/** `extra` columns are hidden when space is tight. */
const columns: readonly (readonly [head: string, look?: string])[] = [
  ['Who'],
  ['Protocol', 'low'],
  ['Broker', 'num low broker'],
  ['From', 'low extra'],
  ['Sent to it', 'num'],
  ['Written by it', 'num low'],
  ['Traffic', 'num low extra'],
  ['Credit', 'low extra'],
  ['Behind', 'num low extra'],
  ['How it goes', 'words'],
]

/** A shorter lag is just the normal delivery time. */
const minBehindMs = 1000

/** Opens a connection's pane in place of the current one. An empty name closes the pane. */
function choose(name: string): void {
  replace(hrefOf(name === '' ? ['connections'] : ['connections', name], Object.fromEntries(address.peek().query)))
}

function cellsOf(found: FoundConnection, isChosen: boolean): ComponentChildren[] {
  const { connection: one, protocol, brokerId, request } = found
  const bytesPerS = Math.round(one.sentBytesPerS + one.writtenBytesPerS)
  return [
    <>
      <button type="button" class="plain name" aria-expanded={isChosen}>
        {whoIs(one)}
      </button>{' '}
      <span class="faint low">{connectionName(protocol, one.connectionId)}</span>
      <small>
        {protocol}
        {isInCluster.value && `, broker ${brokerId}`}
      </small>
    </>,
    protocol,
    brokerId,
    <>
      {one.principal === anonymous ? '' : `${visibleInLine(one.clientName)} `}
      <span class="faint">{one.address}</span>
    </>,
    // Streams are sent as bytes, and their records aren't counted.
    protocol === 'HTTP' && one.subscriptions === 0 ? none : rateText(one.sentPerS),
    one.writtenPerS > 0 ? rateText(one.writtenPerS) : none,
    `${sizeText(bytesPerS)}/s`,
    one.creditShare < 0 ? none : <Meter share={one.creditShare} />,
    one.behindMs >= minBehindMs ? spanText(one.behindMs) : none,
    one.why === '' ? (
      // Whether a Kafka client keeps up is known only for its group.
      <span class="faint">
        {protocol !== 'WebSocket' ? visibleInLine(request) : one.subscriptions > 0 ? one.state : 'reads nothing'}
      </span>
    ) : (
      <>
        <b class="warn">{one.state}</b> {one.why}
      </>
    ),
  ]
}

function Caveats({ found: { missingBrokers, found, total } }: { found: FindConnectionsResponse }) {
  const brokers = `${missingBrokers.length === 1 ? 'broker' : 'brokers'} ${missingBrokers.join(', ')}`
  return (
    <>
      {missingBrokers.length > 0 && <p class="caveat">Connections are missing: {brokers} did not answer.</p>}
      {total < found && (
        <p class="note">
          The first {exactText(total)} of {exactText(found)} are listed. The search finds the others.
        </p>
      )}
    </>
  )
}

function ConnectionList() {
  const { path, query } = address.value
  const text = query.get('q') ?? ''
  const onlySlow = query.get('slow') === 'yes'
  const chosen = path[1] ?? ''
  const listKey = `${onlySlow} ${text}`
  const list = useServerList<FoundConnection, FindConnectionsResponse>(
    (client, skip, limit, signal) => findConnections(client, { query: text.trim(), onlySlow, skip, limit }, signal),
    listKey,
  )
  const found = list.newest.value
  const facts = found !== undefined && (
    <>
      <span>{exactText(found.open)} open</span>
      {found.slow > 0 && <Fact value={exactText(found.slow)}>slow</Fact>}
    </>
  )
  const showAll = () => {
    keep('q', '')
    keep('slow', '')
  }
  return (
    <>
      <Title text="Connections" facts={facts}>
        <input
          type="search"
          id="filter"
          class="search"
          placeholder="Name, address, protocol  /"
          aria-label="Find connections"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onInput={(event) => keep('q', event.currentTarget.value)}
        />
        <label class="check">
          <input
            type="checkbox"
            checked={onlySlow}
            onChange={(event) => keep('slow', event.currentTarget.checked ? 'yes' : '')}
          />
          Only slow ones
        </label>
      </Title>
      <ConnectionTabs />
      {found !== undefined && <Caveats found={found} />}
      <div class={`split ${chosen === '' ? '' : 'open'}`}>
        <ServerTable
          list={list}
          label="Connections"
          look={`connections ${isInCluster.value ? '' : 'alone'}`}
          head={columns.map(([head, look]) => (
            <span key={head} role="columnheader" class={look}>
              {head}
            </span>
          ))}
          looks={columns.map(([, look]) => look)}
          cells={(one) => cellsOf(one, nameOf(one) === chosen)}
          keyOf={nameOf}
          rowProps={(one) => ({
            class: nameOf(one) === chosen ? 'chosen' : '',
            onClick: () => choose(nameOf(one) === chosen ? '' : nameOf(one)),
          })}
          listKey={listKey}
          empty={
            onlySlow && text.trim() === '' ? (
              <Notice title="No connection is slow" text="All of them get their records as fast as they ask for them.">
                <Button onClick={showAll}>Show all</Button>
              </Notice>
            ) : (
              <Notice
                title={`No connection fits “${text}”`}
                text="Names, addresses, clients and protocols are searched."
              >
                <Button onClick={showAll}>Show all</Button>
              </Notice>
            )
          }
        />
        {chosen !== '' && <ConnectionPane key={chosen} name={chosen} close={() => choose('')} />}
      </div>
    </>
  )
}

export function Connections() {
  if (showsUsage()) return <Usage />
  return showsTransactions() ? <Transactions /> : <ConnectionList />
}
