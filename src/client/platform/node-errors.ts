/**
 * Explains why Node.js could not open or keep a connection, and what the program should change.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'
import type { ConnectionCause } from './platform.js'

type Cause = ConnectionCause

const startRemedy =
  "Start a broker with `npm start` or `streambus broker`, or connect to another: connect('HOST:PORT')."
const remoteRemedy =
  'Check the port, and that the broker runs on that machine. It must listen for other machines: host: 0.0.0.0.'
const trustRemedy = "Pass the certificate of the authority that signed the broker's: tls: { ca }."
const renewRemedy = "Renew the broker's certificate, and check both clocks."
const plainRemedy = 'If the broker has no TLS, write the address without wss:// and pass no tls options.'

function network(what: string, remedy: string): Cause {
  return { name: 'NETWORK_EXCEPTION', what, remedy }
}

function tls(what: string, remedy: string): Cause {
  return { name: 'TLS_HANDSHAKE_FAILED', what, remedy }
}

const untrusted = tls('its certificate is signed by an authority that is not trusted here', trustRemedy)
const selfSigned = tls('its certificate is self-signed and not trusted here', trustRemedy)
const cutShort = network(
  'the connection was reset',
  "Use the broker's port, not its kafkaPort or peerPort, and look at its log. If it has TLS, write wss://HOST:PORT.",
)
const cutShortWithTls = network(
  'the connection was reset',
  "Look at the broker's log: it may require a certificate of this client, or have refused yours.",
)

/** By the system's error code. */
const causes: Readonly<Record<string, Cause>> = {
  ECONNREFUSED: network('connection refused', startRemedy),
  ECONNRESET: cutShort,
  EPIPE: cutShort,
  ENOTFOUND: network('the host name is unknown', 'Check the host name.'),
  EAI_AGAIN: network("the host name can't be looked up now", 'Check the host name and DNS.'),
  EHOSTUNREACH: network("the host can't be reached", 'Check the address and the network.'),
  ENETUNREACH: network("the network can't be reached", 'Check the address and the network.'),
  ETIMEDOUT: network('the connection timed out', 'Check the address, the network and firewalls.'),
  DEPTH_ZERO_SELF_SIGNED_CERT: selfSigned,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
  UNABLE_TO_GET_ISSUER_CERT: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  CERT_SIGNATURE_FAILURE: untrusted,
  CERT_HAS_EXPIRED: tls('its certificate has expired', renewRemedy),
  CERT_NOT_YET_VALID: tls('its certificate is not valid yet', renewRemedy),
  CERT_REVOKED: tls('its certificate is revoked', renewRemedy),
}

/** Matched against the error's text, for errors that no code identifies. */
const patterns: readonly (readonly [RegExp, (error: Error) => Cause])[] = [
  [/ERR_OSSL_|PEM routines|X509_KEY|ERR_INVALID_ARG/, badOptions],
  [/ALTNAME_INVALID|does not match certificate's altnames/, (error) => wrongName(error)],
  [/WRONG_VERSION_NUMBER|wrong version number|packet length too long|HTTP_REQUEST/i, () => noTls],
  [
    /alert.*(certificate required|bad certificate)|ALERT_(BAD_CERTIFICATE|CERTIFICATE_REQUIRED)/i,
    () => wantsCertificate,
  ],
  [/alert.*(unknown ca|certificate (unknown|expired|revoked))/i, () => refusesCertificate],
  [/alert.*(handshake failure|protocol version)/i, (error) => tls(`no common version of TLS: ${error.message}`, '')],
  [/socket hang up/, () => cutShort],
  [/HPE_|Parse Error: Expected HTTP|Parse Error: Data after/, () => notHttp],
  [
    /^Unexpected server response: 503/,
    () => network('the server there is not ready (503)', 'A broker may be waiting for its cluster: its log says why.'),
  ],
  [/^Unexpected server response|subprotocol|Invalid Sec-WebSocket-Accept|Invalid Upgrade header/, noBroker],
]

const noTls = tls('the server there does not speak TLS', plainRemedy)
const wantsCertificate = tls('the broker asks for a certificate', 'Pass yours: tls: { cert, key }.')
const refusesCertificate = tls("the broker refuses this client's certificate", 'Pass another: tls: { cert, key }.')
const notHttp = network(
  'the server there does not speak HTTP; the port may be one for TLS',
  'If the broker has TLS, write wss://HOST:PORT. Otherwise check host and port.',
)

function wrongName(error: Error): Cause {
  const { host, cert } = error as { host?: string; cert?: { subjectaltname?: string } }
  return tls(
    `its certificate is for another name (${cert?.subjectaltname ?? 'none'}), not for ${host}`,
    "Connect to a name in the broker's certificate, or pass the name to expect: tls: { serverName }.",
  )
}

function badOptions({ message }: Error): Cause {
  const remedy = 'ca, cert and key must be PEM, and key must belong to cert.'
  return { name: 'USAGE', what: `the tls options can't be used: ${message}`, remedy }
}

function noBroker(error: Error): Cause {
  return network(`${error.message}; this is not a StreamBus broker`, 'Check host and port.')
}

/** What a system error means for the connection. */
export function nodeCauseOf(error: Error, isSecure: boolean): Cause {
  const first = error instanceof AggregateError ? ((error.errors[0] as Error | undefined) ?? error) : error
  // Errors of the system have these fields.
  const { code = '', address } = first as { code?: string; address?: string }
  if (code === 'ECONNREFUSED' && !isLoopbackAddress(address ?? '::1')) {
    return network('connection refused', remoteRemedy)
  }
  const text = `${code} ${first.message}`
  const pattern = patterns.find(([expression]) => expression.test(first.message) || expression.test(text))
  const found = causes[code] ?? pattern?.[1](first) ?? network(first.message, startRemedy)
  return found === cutShort && isSecure ? cutShortWithTls : found
}
