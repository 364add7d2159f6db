/**
 * Remedies for command-line users, for errors whose entry in the error table addresses programmers.
 * Runs on: main. Touches: nothing.
 */
import type { ErrorReason } from '#core/base/errors/error-reasons.js'
import { type ErrorName, errorTable } from '#core/base/errors/error-table.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { auditTopicName } from '#core/cluster/metadata/internal-topics.js'

const askForRight = "Ask the broker's operator for that permission: see `streambus acl --help`."

const remedies: Partial<Record<ErrorName, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION:
    'Check the name, or create the topic with `streambus-cli topic create NAME --partitions N`.',
  AUTHENTICATION_REQUIRED: 'Pass a token with --token-file FILE, or set STREAMBUS_TOKEN.',
  SASL_AUTHENTICATION_FAILED:
    '--token-file takes a file with the token; --token and STREAMBUS_TOKEN take the token itself. For a new token, ' +
    "ask the broker's operator, who has `streambus token create`.",
  TOPIC_AUTHORIZATION_FAILED: askForRight,
  GROUP_AUTHORIZATION_FAILED: askForRight,
  CLUSTER_AUTHORIZATION_FAILED: askForRight,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: askForRight,
  RESOURCE_NOT_FOUND: 'See `streambus user list` and `streambus user describe NAME`.',
  SECURITY_DISABLED:
    'Create an admin with `streambus token create --name admin --roles admin --add-to tokens.yaml`, and restart ' +
    'every broker with --tokens-file tokens.yaml.',
  USAGE: 'See --help.',
}

/** The protocol carries no remedy, so the reason chooses among those that one error can have. */
const byReason: Partial<Record<ErrorReason, string>> = {
  USER_DISABLED: "Ask the broker's operator to enable the user.",
  PROVIDER_TOKEN_REFUSED: "Compare the token's claims with the broker's oidcIssuers; see docs/operating/oidc.md.",
  PROVIDER_TOKEN_EXPIRED: 'Get a new token from your provider.',
  INTERNAL_TOPIC: 'Only the broker changes its own topics.',
  INTERNAL_TOPIC_MISSING: 'The broker creates its own topics when it needs them.',
}

function remedyByReason({ reason, subject }: StreamBusError): string | undefined {
  if (reason === 'INTERNAL_TOPIC_MISSING' && subject === auditTopicName)
    return 'Brokers keep it when clients must log in, unless auditTopic is off.'
  // The broker chooses the reason, so it may be the name of any property.
  return reason !== undefined && Object.hasOwn(byReason, reason) ? byReason[reason] : undefined
}

/** The client options that the client's errors mention, and the flags that set them. */
const flags: readonly (readonly [string, string])[] = [
  ["connect('HOST:PORT')", '--server HOST:PORT or STREAMBUS_SERVER'],
  ['with admin().createTopic()', 'with `streambus-cli topic create NAME`'],
  ['tls: { ca }', '--tls-ca FILE'],
  ['tls: { serverName }', '--tls-server-name NAME'],
  ['tls: { cert, key }', '--tls-cert FILE --tls-key FILE'],
]

/**
 * An error with its own remedy keeps it, with flags in place of the client's options. Commands in it start with
 * `typed`, which is how the user invokes this program.
 */
export function commandLineRemedyOf(error: StreamBusError, typed: string): string {
  const { name, remedy } = error
  const text =
    remedy === errorTable[name].remedy
      ? (remedyByReason(error) ?? remedies[name] ?? remedy)
      : flags.reduce((changed, [option, flag]) => changed.replace(option, flag), remedy)
  return withTyped(text, typed)
}

/** Makes the commands in backticks reach the same broker as this one, so that they can be run as they are printed. */
export function withTyped(text: string, typed: string): string {
  // These commands contact no broker or name their own, so options such as --server would be wrong in them.
  const local = /^(broker(?! config)|certificate|config|token|acl --help|--server)\b/
  const program = /^.*?streambus(-cli)?/.exec(typed)?.[0] ?? typed
  return text.replace(
    /`streambus(?:-cli)? ([^`]*)/g,
    (_, rest: string) => `\`${local.test(rest) ? program : typed} ${rest}`,
  )
}
