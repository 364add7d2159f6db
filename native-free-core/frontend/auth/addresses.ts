/**
 * What an address says about a peer: its network, and whether it is on this machine.
 * Runs on: front-end threads. Touches: nothing.
 */

/** Treats an IPv6 /64 network as one peer, because a peer can use any number of addresses in it. */
export function networkOf(address: string): string {
  if (!address.includes(':')) return address
  const [head = ''] = address.split('::')
  const groups = address.includes('::') ? [...head.split(':'), '', '', '', ''] : address.split(':')
  return groups.slice(0, 4).join(':')
}

/** Whether an address to listen on can be reached from this machine only. */
export function isLoopbackAddress(host: string): boolean {
  return isLoopbackName(host.toLowerCase())
}

/** `name` must be in lower case. */
export function isLoopbackName(name: string): boolean {
  if (name === 'localhost' || name.endsWith('.localhost') || name === '::1') return true
  return /^127\.\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(name)
}
