/**
 * Shows the cluster's health on every page: a mark in the header, and links to the other brokers' consoles.
 * Runs on: browsers. Touches: nothing.
 */
import { clusterVerdictOf } from '../cluster/verdict.js'
import { brokerCount, brokerFigures, clusterDocument, consoleOf, isCutOff } from '../store/cluster.js'
import { offlineSinceMs } from './session.js'

/** Shows "3 of 3 brokers", or nothing if the broker is standalone or the count would be stale. */
export function ClusterMark() {
  const { up, all } = brokerCount.value
  if (all === 0 || offlineSinceMs.value > 0) return null
  const verdict = clusterDocument.value && clusterVerdictOf(clusterDocument.value)
  const count = `${up} of ${all} brokers`
  if (verdict === undefined) {
    return <span class={`cluster-mark ${isCutOff.value ? 'bad' : up < all ? 'warn' : ''}`}>{count}</span>
  }
  const { trouble, tone, comfort } = verdict
  return (
    <a class={`cluster-mark ${trouble === '' ? '' : tone}`} href="/cluster" title={trouble || comfort}>
      {count}
      {trouble !== '' && up === all && <span class="low">, in trouble</span>}
    </a>
  )
}

/** Links to the other brokers' consoles: "Try broker 1 or broker 2." */
export function OtherConsoles() {
  const { brokerId: ownId, brokers = [] } = brokerFigures.value ?? {}
  const others = brokers.filter(({ brokerId }) => brokerId !== ownId).slice(0, 5)
  if (others.length === 0) return null
  return (
    <>
      {' Try '}
      {others.map((broker, index) => [
        index === 0 ? '' : index === others.length - 1 ? ' or ' : ', ',
        <a key={broker.brokerId} href={consoleOf(broker)}>
          broker {broker.brokerId}
        </a>,
      ])}
      .
    </>
  )
}

export function CutOff() {
  if (!isCutOff.value || offlineSinceMs.value > 0) return null
  return (
    <p>
      <b>Broker {brokerFigures.value?.brokerId} is cut off from its cluster.</b> It reaches too few brokers, so this
      page may be out of date.
      <OtherConsoles />
    </p>
  )
}
