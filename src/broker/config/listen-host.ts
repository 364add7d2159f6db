/**
 * `host: '::'` means all addresses, of IPv6 and IPv4. So it works on a kernel without IPv6, too.
 * Runs on: main, the command line. Touches: /proc.
 */
import { existsSync } from 'node:fs'

const kernelLacksIpv6 = (): boolean => existsSync('/proc/net/dev') && !existsSync('/proc/net/if_inet6')

export function listenHostOf(host: string, lacksIpv6: () => boolean = kernelLacksIpv6): string {
  return host === '::' && lacksIpv6() ? '0.0.0.0' : host
}
