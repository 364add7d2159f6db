/**
 * `host: '::'` means all IPv6 and IPv4 addresses, so it must also work on a kernel without IPv6.
 * Runs on: main, the command line. Touches: /proc.
 */
import { existsSync } from 'node:fs'

const kernelLacksIpv6 = (): boolean => existsSync('/proc/net/dev') && !existsSync('/proc/net/if_inet6')

export function listenHostOf(host: string, lacksIpv6: () => boolean = kernelLacksIpv6): string {
  return host === '::' && lacksIpv6() ? '0.0.0.0' : host
}
