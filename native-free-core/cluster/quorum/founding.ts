/**
 * Founding: what a broker that belongs to no cluster does next. It founds one only when every broker of clusterPeers
 * has answered, because the one that is missing may hold the cluster's data.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Identity } from './join-policy.js'

export type FoundingStep =
  | { readonly kind: 'join'; readonly members: readonly Identity[] }
  | { readonly kind: 'found'; readonly founders: readonly Identity[] }
  | { readonly kind: 'wait'; readonly what: string }

/**
 * `listed` maps each address of clusterPeers to the broker that answers there, including this one. `linked` holds all
 * other brokers that are up. Throws DATA_FOLDER_UNUSABLE if two brokers have data.
 */
export function foundingStep(
  own: Identity,
  listed: ReadonlyMap<string, Identity | undefined>,
  linked: readonly Identity[],
): FoundingStep {
  const members = linked.filter(({ state }) => state === 'member')
  if (members.length > 0 && own.state === 'empty') return { kind: 'join', members }
  const rival = linked.find(({ state }) => state !== 'empty')
  if (rival !== undefined && own.state === 'alone') throw bothHaveData(own, rival)
  const silent = [...listed.keys()].filter((address) => listed.get(address) === undefined)
  if (silent.length > 0) return wait(`${silent.join(' and ')}: a new cluster needs every broker of clusterPeers`)
  const founders = [...listed].map(([peerAddress, one]) => ({ ...one!, peerAddress }))
  founders.sort((a, b) => a.brokerId - b.brokerId)
  const twin = founders.find(({ brokerId }, index) => brokerId === founders[index - 1]?.brokerId)
  if (twin !== undefined) return wait(`distinct brokers: broker ${twin.brokerId} answers at two of clusterPeers`)
  const odd = founders.find((one) => one.founders !== own.founders)
  if (odd !== undefined) return wait(`the same clusterPeers everywhere: broker ${odd.brokerId} has ${odd.founders}`)
  if (!founders.some(({ storageId }) => storageId === own.storageId)) return wait('clusterPeers to found the cluster')
  const founder = own.state === 'alone' ? own : (rival ?? founders[0]!)
  if (founder.brokerId === own.brokerId) return { kind: 'found', founders }
  return wait(`broker ${founder.brokerId} to found the cluster`)
}

function wait(what: string): FoundingStep {
  return { kind: 'wait', what }
}

function bothHaveData(own: Identity, other: Identity): StreamBusError {
  const what = `brokers ${own.brokerId} and ${other.brokerId} both have data, which can't be merged into one cluster`
  return new StreamBusError('DATA_FOLDER_UNUSABLE', what, {
    remedy: 'Keep the data folder of one of them, and start the other with an empty one.',
  })
}
