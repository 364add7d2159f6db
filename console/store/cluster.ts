/**
 * Polls the cluster's brokers while any page is visible, because the header and the tape show them.
 * Runs on: browsers. Touches: the broker.
 */
import { computed, effect, signal } from '@preact/signals'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import type { GetBrokerFiguresResponse } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/browser.js'
import { isStill } from '../frame/clock.js'
import { client, isInCluster, me } from '../frame/session.js'
import { getBrokerFigures } from './broker.js'

const askMs = 1000

/** Undefined if the broker is standalone or has not answered yet. */
export const brokerFigures = signal<GetBrokerFiguresResponse | undefined>(undefined)
/** Also undefined without the right to describe the cluster. */
export const clusterDocument = signal<ClusterDocument | undefined>(undefined)

/** The brokers whose figures are missing from the totals. */
export const missingBrokers = computed(() => brokerFigures.value?.brokers.filter(({ missing }) => missing !== '') ?? [])

export const brokerCount = computed(() => {
  const isUp =
    clusterDocument.value?.brokers.map(({ state }) => state !== 'down') ??
    brokerFigures.value?.brokers.map(({ missing }) => missing !== 'down') ??
    []
  return { up: isUp.filter(Boolean).length, all: isUp.length }
})

export const isCutOff = computed(() => {
  if (clusterDocument.value !== undefined) return clusterDocument.value.isCutOff === true
  const { up, all } = brokerCount.value
  return all > 0 && 2 * up <= all
})

export function addressOf({ host, port }: { readonly host: string; readonly port: number }): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

/** Returns the URL of the current page on another broker. */
export function consoleOf(broker: { readonly host: string; readonly port: number }): string {
  return `${location.protocol}//${addressOf(broker)}${location.pathname}${location.search}`
}

export function watchCluster(): void {
  effect(() => {
    const current = client.value
    brokerFigures.value = undefined
    clusterDocument.value = undefined
    if (current === undefined || !isInCluster.value) return undefined
    const leaving = new AbortController()
    void askAgain(current, leaving.signal)
    return () => leaving.abort()
  })
}

async function askAgain(current: Client, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    // Keep the last answer on an error. A lost connection has its own alert.
    if (!document.hidden && !isStill.peek()) await ask(current, signal).catch(() => {})
    await new Promise((resolve) => setTimeout(resolve, askMs))
  }
}

async function ask(current: Client, signal: AbortSignal): Promise<void> {
  const [figures, status] = await Promise.all([
    getBrokerFigures(current, signal),
    me.peek()?.seesBroker ? current.admin().clusterStatus({ signal }) : undefined,
  ])
  if (signal.aborted) return
  brokerFigures.value = figures
  // The client has no type for this part of the status.
  clusterDocument.value = (status as { readonly cluster?: ClusterDocument } | undefined)?.cluster
}
