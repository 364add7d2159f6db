/**
 * The brokers of the cluster, each with a link to its own console, and the links between them that are broken.
 * Runs on: browsers. Touches: nothing.
 */
import type { BrokerStatus, ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { Table } from '../parts/table.js'
import { addressOf, consoleOf } from '../store/cluster.js'
import { exactText, latencyText, none, sizeText, spanText } from '../words.js'
import { clusterVerdictOf } from './verdict.js'

/** A broker that is down takes the colour of its effect on the cluster. */
export function BrokerState({ broker, cluster }: { broker: BrokerStatus; cluster: ClusterDocument }) {
  const { state, fault, forMs, catchUpBytesPerSecond, clockAheadMs } = broker
  if (state === 'down') {
    return (
      <b class={clusterVerdictOf(cluster).tone}>
        down for {spanText(forMs)}
        {fault !== undefined && `: ${fault}`}
      </b>
    )
  }
  const copying = catchUpBytesPerSecond > 0 && `, copying ${sizeText(catchUpBytesPerSecond)}/s`
  return (
    <span class={state === 'catching up' ? 'warn' : ''}>
      {state === 'up' ? `up for ${spanText(forMs)}` : state}
      {copying}
      {clockAheadMs !== undefined && (
        <b class="warn">
          , clock {spanText(Math.abs(clockAheadMs))} {clockAheadMs > 0 ? 'ahead' : 'behind'}
        </b>
      )}
    </span>
  )
}

export function BrokenLinks({ brokenLinks = [] }: ClusterDocument) {
  if (brokenLinks.length === 0) return null
  return (
    <>
      <h2>Broken links</h2>
      <Table
        label="Broken links"
        columns={[['From'], ['To'], ['Why'], ['Traffic goes', 'words grow']]}
        rows={brokenLinks.map(({ from, to, fault, via }) => [
          `Broker ${from}`,
          `Broker ${to}`,
          <span key="" class="warn">
            {fault}
          </span>,
          via === undefined ? 'nowhere' : `through broker ${via}`,
        ])}
      />
    </>
  )
}

export function Brokers({ cluster, ownId }: { cluster: ClusterDocument; ownId: number }) {
  return (
    <Table
      label="Brokers"
      look="brokers"
      columns={[
        ['Broker', 'name'],
        ['State', 'words state'],
        ['Address', 'low'],
        ['Partitions led', 'num words'],
        ['Held', 'num'],
        ['Round trip', 'num low'],
        ['Release', 'num low'],
      ]}
      rows={cluster.brokers.map((broker) => [
        <a key="" href={consoleOf(broker)}>
          Broker {broker.brokerId}
        </a>,
        <BrokerState key="" broker={broker} cluster={cluster} />,
        addressOf(broker) + (broker.rack === '' ? '' : ` in ${broker.rack}`),
        exactText(broker.leads),
        exactText(broker.holds),
        broker.brokerId === ownId ? <span class="faint">this broker</span> : latencyText(broker.roundTripMs ?? -1),
        broker.release || none,
      ])}
    />
  )
}
