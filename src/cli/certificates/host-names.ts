/**
 * Validates and normalizes the host names and addresses for a certificate.
 * Runs on: main. Touches: nothing.
 */
import { isIP } from 'node:net'
import { domainToASCII } from 'node:url'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

const label = String.raw`\w(?:[\w-]{0,61}\w)?`
const hostName = new RegExp(String.raw`^(?=.{1,253}$)(?:\*\.)?(?:${label}\.)*(?!\d+$)${label}$`)

/** Returns the name as certificates spell it. Throws USAGE. */
export function certifiableName(given: string): string {
  const text = given.trim().replace(/^\[(.*)\]$/, '$1')
  const name = isIP(text) === 6 && !text.includes('%') ? shortIpv6(text) : asciiName(text)
  if (name === '0.0.0.0' || name === '::') {
    throw new StreamBusError('USAGE', `no client connects to ${name}`, {
      remedy: "Give the name or address that clients use: the broker's advertisedHost.",
    })
  }
  if (hostName.test(name) || (isIP(name) !== 0 && !name.includes('%'))) return name
  throw new StreamBusError('USAGE', `"${given}" is neither a host name nor an IP address`, {
    remedy: 'Give it without scheme and port, such as a.example.org or 10.0.0.1.',
  })
}

/** An embedded dotted IPv4 address becomes hexadecimal. */
function shortIpv6(address: string): string {
  return new URL(`http://[${address}]`).hostname.slice(1, -1)
}

function asciiName(text: string): string {
  return (/^[ -~]*$/.test(text) ? text.toLowerCase() : domainToASCII(text)).replace(/\.$/, '')
}
