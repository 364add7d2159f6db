/**
 * Everything that a client can make grow, and the limit that holds it. `npm run docs` writes docs/reference/limits.md
 * from it.
 * Runs on: documentation tool and tests. Touches: nothing.
 * To add a limit, add a row to the section it belongs to. Its `test` must reach the limit; test/tidy/limits.test.ts
 * checks that the test exists and that every setting named max... has a row.
 */
import { maxPins, maxRestoredByName } from '#core/archive/check-request.js'
import { maxDeletedTopics } from '#core/archive/next-catalog.js'
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { maxRowsPerRequest, maxSecretsPerRequest } from '#core/frontend/access/row-schemas.js'
import { maxUntrustedResets, resetOptions } from '#src/broker/gateway/stream-resets.js'
import { maxOpenQueries } from '#core/frontend/figures/other-brokers.js'
import { quotaLimits } from '#core/frontend/quotas/quota-limits.js'
import { maxCopiedOffsets } from '#core/storage/log/copied-batch.js'
import { maxRecordHeaders } from '#core/storage/log/record-batch.js'
import { maxCommandBytes, maxPartitionsPerTopic } from '#core/cluster/metadata/metadata-command.js'
import { maxRowBytes, maxTokensPerUser } from '#core/cluster/metadata/row-checks.js'
import { maxRows } from '#core/cluster/metadata/row-commands.js'
import { maxTopicNameLength } from '#core/cluster/metadata/topic-name.js'
import { maxTicketCharacters, maxTicketLifeMs } from '#core/wire/protocol/ticket-claims.js'
import { maxAccounts } from '#core/frontend/fair/accounts.js'
import { type BrokerConfigKey, brokerConfigTable } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { maxPatternLength, maxPatternStates } from '#core/coordinators/group/topic-pattern.js'
import { inputLimits } from '#core/base/config/input-limits.js'
import { migrationLimits } from '#core/base/config/migration-limits.js'
import { oidcLimits } from '#core/base/config/oidc-limits.js'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { streamLimits } from '#core/base/config/stream-limits.js'
import { formatQuantity } from '#core/base/config/quantity.js'
import type { TopicConfigKey } from '#core/base/config/topic-config.js'
import { recentLogLimits } from '#src/broker/process/recent-log.js'
import { tracingLimits } from '#core/base/config/tracing-limits.js'
import { maxRefusedNames } from '#core/frontend/auth/audit.js'
import { maxListedRights } from '#core/frontend/operations/describe-session.js'
import { ecosystemLimits } from './ecosystem-limits.js'
import { queueLimitRows } from './queue-limit-rows.js'

export interface LimitRow {
  /** What grows. */
  readonly what: string
  /** The setting of the broker or topic that holds the limit; its default is shown. */
  readonly setting?: BrokerConfigKey | TopicConfigKey
  /** The limit in words, where no setting changes it, or where its default needs explaining. */
  readonly limit?: string
  /** What happens to the request or connection that reaches the limit. */
  readonly effect: string
  /** The test that reaches the limit: its file below test/, `>`, and part of its title. */
  readonly test: string
}

const bytes = (count: number): string => formatQuantity(count, 'bytes')
const ms = (count: number): string => formatQuantity(count, 'ms')
const count = (value: number): string => value.toLocaleString('en')
const producersPerShard = brokerConfigTable.shardHeapBytes.defaultValue / fixedLimits.heapBytesPerProducer

export const limitTable: Readonly<Record<string, readonly LimitRow[]>> = {
  'Users and rights': [
    {
      what: 'Users, ACLs and quotas of a cluster',
      limit: `${count(maxRows.users)}, ${count(maxRows.acls)} and ${count(maxRows.quotas)}`,
      effect: 'The change is refused with `INVALID_REQUEST`.',
      test: 'unit/metadata/rows.test.ts > refuses more rows than a table holds',
    },
    {
      what: 'Entries that wait for the audit topic',
      limit: `${bytes(fixedLimits.auditBacklogBytes)} on each broker, once they are late`,
      effect: "Further entries are only in the broker's log, and `streambus_audit_missed_total` counts them.",
      test: 'unit/frontend/audit-topic.test.ts > drops entries beyond its backlog',
    },
    {
      what: 'Names whose first refusal is audited',
      limit: `${maxRefusedNames} for each principal and operation`,
      effect: 'Only the 32nd, 64th and so on of its refusals get an entry.',
      test: 'unit/frontend/audit-topic.test.ts > keeps the first refusal of each name',
    },
    {
      what: "A caller's own ACLs in DescribeSession",
      limit: count(maxListedRights),
      effect: 'The list ends with `more-rights`, and the console may offer actions that the broker refuses.',
      test: 'scenario/sharing.test.ts > lists 500 of its own ACLs',
    },
    {
      what: 'One change of users, ACLs, quotas or settings',
      limit: `${count(maxRowsPerRequest)} rows, 63 KiB, and ${maxSecretsPerRequest} new tokens or passwords`,
      effect: 'The change is refused with `INVALID_REQUEST`.',
      test: 'scenario/users.test.ts > refuses a wrong or oversized change whole',
    },
    {
      what: 'One user',
      limit: `${maxTokensPerUser} tokens, and ${bytes(maxRowBytes)} in all`,
      effect: 'The change is refused with `INVALID_REQUEST`.',
      test: 'unit/metadata/rows.test.ts > names the field and the remedy',
    },
  ],
  'Connections': [
    {
      what: 'Open connections',
      setting: 'maxConnections',
      effect: 'The broker refuses the new connection with `TOO_MANY_CONNECTIONS` (close code 4503).',
      test: 'slow/gateway/origin-policy.test.ts > turns away connections beyond maxConnections',
    },
    {
      what: 'Connections with the tickets of one user',
      limit: count(fixedLimits.connectionsPerTicketUser),
      effect: 'The broker refuses the new one with `TOO_MANY_CONNECTIONS`.',
      test: 'unit/tickets/tickets.test.ts > limit the connections of one user',
    },
    {
      what: "A user's WebSocket requests that wait for a quota",
      limit: `${count(quotaLimits.heldBytes)} bytes`,
      effect: 'More get `THROTTLING_QUOTA_EXCEEDED`. With JSON or acks 0, the broker stops reading instead.',
      test: 'unit/quotas/quotas.test.ts > limit the memory of held requests',
    },
    {
      what: "A user's batches with acks 0 that wait for a quota when a WebSocket ends",
      limit: `${count(2 * quotaLimits.heldBytes)} bytes`,
      effect: "The broker drops that connection's batches, and counts them in `streambus_dropped_batches_total`.",
      test: 'unit/quotas/quotas.test.ts > count the batches that a closed connection has no room for',
    },
    {
      what: 'Rates of quotas in use on a broker',
      limit: count(quotaLimits.buckets),
      effect: 'Further client ids under one default share a single quota.',
      test: 'unit/quotas/quotas.test.ts > give new client ids one bucket',
    },
    {
      what: 'Open requests on a WebSocket for streams',
      limit: count(fixedLimits.tunnelRequests),
      effect: 'The next request gets `THROTTLING_QUOTA_EXCEEDED`. The others continue.',
      test: 'scenario/stream-client.test.ts > limits the open requests',
    },
    {
      what: 'Path and headers of such a request',
      limit: `${count(fixedLimits.tunnelLineBytes)} bytes`,
      effect: 'The broker closes the connection with `MALFORMED_FRAME`.',
      test: 'scenario/stream-client.test.ts > closes on malformed frames',
    },
    {
      what: 'Bad tokens on such a WebSocket before its first good one',
      limit: count(fixedLimits.tunnelRefusedTokens),
      effect: 'The broker ignores further tokens until the time to authenticate is over.',
      test: 'scenario/stream-client.test.ts > stops looking at tokens',
    },
    {
      what: 'Connections to a broker that is waiting to join its cluster',
      limit: '64',
      effect: 'The broker closes the oldest connection.',
      test: 'unit/quorum/cluster-start.test.ts > however many idle connections there are',
    },
    {
      what: 'Connections and other sockets, by the open files that the system allows',
      limit: `half of the files, less ${fixedLimits.ownFiles}`,
      effect:
        'The broker refuses the new connection with `TOO_MANY_CONNECTIONS`. If no file can be opened, writes wait ' +
        'until one can. With `frontEnd: uws` the broker can\'t count sockets that have not sent a whole request; ' +
        'they end after about ten seconds.',
      test: 'unit/gateway/connection-limits.test.ts > leave file descriptors for everything else',
    },
    {
      what: 'Connections of admins beyond `maxConnections`',
      limit: count(fixedLimits.adminConnections),
      effect: 'The broker refuses the new connection with `TOO_MANY_CONNECTIONS`.',
      test: 'unit/gateway/connection-limits.test.ts > some for admins when all are taken',
    },
    {
      what: 'Connections of one principal, unless it is an admin',
      setting: 'maxConnectionsPerPrincipal',
      limit: 'half of `maxConnections`',
      effect: 'The broker refuses the new connection with `TOO_MANY_CONNECTIONS`.',
      test: 'unit/gateway/connection-limits.test.ts > leave half of the connections to others',
    },
    {
      what: 'Connections from one address or IPv6 /64 network, unless from this machine or of an admin',
      setting: 'maxConnectionsPerAddress',
      limit: 'half of `maxConnections`',
      effect: 'The broker refuses the new connection with `TOO_MANY_CONNECTIONS`.',
      test: 'unit/gateway/connection-limits.test.ts > limit an address, and an IPv6 network as one',
    },
    {
      what: 'Time without contact with the metadata, for users and ACLs',
      setting: 'maxAccessAgeMs',
      effect: 'The broker refuses all but the admins of its tokens file with `NO_MAJORITY`, until it has caught up.',
      test: 'cluster/stale-access.test.ts > refuses all but the admins of its tokens file',
    },
    {
      what: 'Connections that have not authenticated',
      setting: 'maxUnauthenticatedConnections',
      effect:
        'The broker closes one from the address with the most, with `TOO_MANY_CONNECTIONS`: the oldest if it has ' +
        `waited for ${ms(fixedLimits.unauthenticatedGraceMs)}, else the newest.`,
      test: 'unit/gateway/connection-limits.test.ts > close the newcomers of a flood',
    },
    {
      what: 'Unfinished frames of connections that have not authenticated, with `frontEnd: uws`',
      limit: `${bytes(fixedLimits.uwsUnauthenticatedBytes)} together`,
      effect: 'As above: the broker lets in as many at a time as fit, with `maxFrameBytes` each.',
      test: 'unit/gateway/connection-limits.test.ts > let only so many frames of newcomers lie in memory',
    },
    {
      what: 'Everything that a connection sends before it has authenticated, with `frontEnd: ws`',
      limit: bytes(fixedLimits.unauthenticatedBytes),
      effect: "The broker cuts the connection. While it checks a provider's token, it first stops reading and waits.",
      test: 'unit/gateway/authentication.test.ts > cuts off who sends more than 64 KiB',
    },
    {
      what: 'Sockets in a handshake or before login, with `frontEnd: ws`',
      limit: `\`maxUnauthenticatedConnections\` and ${fixedLimits.untrustedSockets} more`,
      effect: 'The broker cuts one from the address with the most: the same as above.',
      test: 'unit/gateway/connection-limits.test.ts > close the idle sockets of a flood',
    },
    {
      what: "An OpenID provider's token",
      limit: `${count(oidcLimits.tokenCharacters)} characters, ${oidcLimits.groups} groups in a claim`,
      effect: 'The broker refuses it with `SASL_AUTHENTICATION_FAILED`.',
      test: 'unit/oidc/oidc-provider.test.ts > refuses what is wrong or too large',
    },
    {
      what: 'Such tokens that need no second check',
      limit: `${count(oidcLimits.rememberedTokens)}, and ${bytes(oidcLimits.rememberedCharacters)} together`,
      effect: 'The broker forgets the oldest, and checks it again when it returns.',
      test: 'unit/oidc/oidc-provider.test.ts > remembers fewer tokens',
    },
    {
      what: 'Headers of an HTTP request or a gRPC call',
      limit: `${bytes(fixedLimits.httpHeaderBytes)}; with \`frontEnd: uws\`, 4KiB unless they arrive in one piece`,
      effect: 'The broker answers with 431, or ends the stream or the connection.',
      test: 'slow/oidc/long-tokens.test.ts > works over HTTP',
    },
    {
      what: 'Logins that wait for the check of such a token',
      limit: `${oidcLimits.waitingTokensPerAddress} for each address, ${oidcLimits.waitingTokens} in all`,
      effect: 'Further ones get `NETWORK_EXCEPTION`, and clients try again.',
      test: 'unit/oidc/oidc-provider.test.ts > bounds the tokens that wait',
    },
    {
      what: "Fetches of a provider's keys for tokens with an unknown key",
      limit: `one in ${ms(oidcLimits.unknownKeyIntervalMs)}`,
      effect: 'A token that is newer than the last fetch gets `NETWORK_EXCEPTION`, and clients try again.',
      test: 'unit/oidc/oidc-provider.test.ts > fetches unknown keys twice a minute',
    },
    {
      what: 'Time until a client has sent Hello and its token',
      limit: ms(fixedLimits.authenticationTimeoutMs),
      effect: 'The broker closes the connection with `HANDSHAKE_REQUIRED` or `AUTHENTICATION_REQUIRED`.',
      test: 'unit/gateway/authentication.test.ts > gives everybody ten seconds',
    },
    {
      what: 'Frame of a connection that has not authenticated',
      limit: bytes(fixedLimits.unauthenticatedFrameBytes),
      effect: 'The broker closes the connection with `FRAME_TOO_LARGE` (close code 4413).',
      test: 'unit/gateway/authentication.test.ts > survives tokens that are huge',
    },
    {
      what: 'Ticket',
      limit: `${count(maxTicketCharacters)} characters, valid for ${ms(maxTicketLifeMs)}`,
      effect: 'The broker refuses it with `SASL_AUTHENTICATION_FAILED`.',
      test: 'unit/tickets/tickets.test.ts > are refused when forged, too long, or valid for too long',
    },
    {
      what: 'Token',
      limit: `${count(fixedLimits.tokenCharacters)} characters`,
      effect: 'The broker refuses it with `SASL_AUTHENTICATION_FAILED`.',
      test: 'unit/gateway/authentication.test.ts > survives tokens that are huge',
    },
    {
      what: 'Silence of a client',
      setting: 'idleTimeoutMs',
      effect: 'The broker closes the connection with `IDLE_TIMEOUT` (close code 4408).',
      test: 'slow/gateway/origin-policy.test.ts > closes a connection that says nothing',
    },
    {
      what: 'Failed logins that the broker remembers',
      limit: `${count(fixedLimits.rememberedAddresses)} addresses`,
      effect: 'The broker forgets the address that failed longest ago.',
      test: 'unit/gateway/authentication.test.ts > remembers a bounded number of addresses',
    },
    {
      what: 'Topic names whose rights the broker remembers for one principal',
      limit: count(fixedLimits.rememberedTopicNames),
      effect: 'The broker forgets all of them, and checks each again at its next use.',
      test: 'unit/gateway/authorize.test.ts > keep a bounded number of names',
    },
    {
      what: 'Log entries for refused requests, failures and logins',
      limit: 'the 1st, 2nd, 4th, 8th ... of each principal and operation',
      effect: 'The broker logs the next one with the number so far.',
      test: 'unit/gateway/authentication.test.ts > logs a flood of refused requests as a few entries',
    },
    {
      what: 'Log entries for refused connections',
      limit: 'the same of each address and reason, and one a second',
      effect: 'The broker logs the next one with the number so far.',
      test: 'unit/gateway/connection-limits.test.ts > has a few lines for each address and reason',
    },
  ],
  'The input of `streambus produce`': [
    {
      what: 'One line, or all input with `--raw`',
      limit: bytes(inputLimits.lineBytes),
      effect: 'The command stops with `MESSAGE_TOO_LARGE`. The records before it are sent.',
      test: 'unit/cli/records/saved-input.test.ts > are refused above the limit',
    },
    {
      what: 'One row of CSV',
      limit: bytes(inputLimits.csvRowBytes),
      effect: 'The command stops with `MESSAGE_TOO_LARGE`. The records before it are sent.',
      test: 'unit/cli/records/saved-input.test.ts > refuses a row above the limit',
    },
    {
      what: 'Refused lines in the summary of `--json`',
      limit: count(inputLimits.listedRefusals),
      effect: '`failed` counts the others, and `--rejects` writes them all.',
      test: 'slow/produce-schemas.test.ts > names each refused line',
    },
  ],
  'Migrations': [
    {
      what: 'The offsets that one copied batch takes',
      limit: count(maxCopiedOffsets),
      effect: 'The broker refuses the batch with `INVALID_RECORD`. `streambus migrate` splits longer gaps.',
      test: 'unit/migrate/batches.test.ts > of too many offsets',
    },
    {
      what: "One gap between a source's offsets, or its log start",
      limit: count(migrationLimits.gapOffsets),
      effect: '`streambus migrate` reports the partition, and goes on with the others.',
      test: 'unit/migrate/batches.test.ts > an absurd gap',
    },
    {
      what: 'One answer of a broker to `streambus migrate`',
      limit: `${bytes(migrationLimits.responseBytes)}, and ${count(migrationLimits.responseElements)} elements`,
      effect: 'It reports the broker, and tries again.',
      test: 'unit/migrate/strange-answers.test.ts > refuses answers that are too large',
    },
    {
      what: 'Gaps between offsets that are remembered on the way to Kafka, in all topics together',
      limit: count(migrationLimits.gaps),
      effect: 'Partitions stop at their next gap. Move fewer topics at a time.',
      test: 'unit/migrate/strange-answers.test.ts > remembers only so many gaps',
    },
    {
      what: 'Committed offsets that are remembered as copied: one for each group and partition',
      limit: count(migrationLimits.arrivals),
      effect: 'Further ones are copied too. If their group moves before the finish, it is reported as too early.',
      test: 'unit/migrate/strange-answers.test.ts > remembers only so many copied offsets',
    },
    {
      what: 'Keys that `migrate verify` follows in a compacted partition, while one side lacks their latest value',
      limit: count(migrationLimits.openKeys),
      effect: 'A missed deletion of a further key goes unnoticed.',
      test: 'unit/migrate/strange-answers.test.ts > follows only so many keys',
    },
  ],
  'Kafka clients': [
    {
      what: 'Open connections, counted apart from the others',
      setting: 'maxConnections',
      effect: 'The broker closes the new connection.',
      test: 'cluster/kafka-endurance.test.ts > turns away connections',
    },
    {
      what: 'A request before the login',
      limit: bytes(fixedLimits.unauthenticatedFrameBytes),
      effect: 'The broker closes the connection.',
      test: 'unit/kafka/security.test.ts > only small requests',
    },
    {
      what: 'A Produce request',
      setting: 'maxKafkaRequestBytes',
      effect: 'The broker closes the connection.',
      test: 'cluster/kafka-endurance.test.ts > announces too many',
    },
    {
      what: 'Any other request',
      limit: bytes(fixedLimits.kafkaRequestBytes),
      effect: 'The broker closes the connection.',
      test: 'cluster/kafka-endurance.test.ts > announces too many',
    },
    {
      what: 'ACLs that the filters of one DeleteAcls match, counted once for each filter',
      limit: count(maxRows.acls),
      effect: '`INVALID_REQUEST`. Nothing is deleted.',
      test: 'unit/kafka/access.test.ts > limit what filters match',
    },
    {
      what: 'Topics, partitions and other elements in one request',
      limit: count(fixedLimits.kafkaRequestElements),
      effect: 'The broker closes the connection.',
      test: 'cluster/kafka-endurance.test.ts > announces too many',
    },
    {
      what: 'Partitions in all fetch sessions',
      limit: count(fixedLimits.kafkaSessionPartitions),
      effect: 'The next consumer fetches without a session.',
      test: 'slow/kafka/fetch-sessions.test.ts > get none while the sessions hold too many partitions',
    },
    {
      what: 'Share sessions, and their partitions together',
      limit: `${count(fixedLimits.kafkaShareSessions)} and ${count(fixedLimits.kafkaSharePartitions)}`,
      effect: 'One principal may have half. The next consumer gets `SHARE_SESSION_LIMIT_REACHED`, and tries again.',
      test: 'slow/kafka/share-sessions.test.ts > give one principal half of the sessions',
    },
    {
      what: "Ranges with one outcome in a request's acknowledgements of a partition",
      limit: count(fixedLimits.kafkaShareRanges),
      effect: 'They get `INVALID_REQUEST`, and the records stay locked.',
      test: 'slow/kafka/share-sessions.test.ts > take the most ranges',
    },
    {
      what: 'Batches that wait for a shard',
      setting: 'maxInFlightBytes',
      effect: 'The broker stops reading from producers until there is room.',
      test: 'cluster/kafka-endurance.test.ts > slows down a flood',
    },
    {
      what: 'Connections of busy producers that one shard reads',
      setting: 'maxSocketsPerShard',
      effect: 'It counts for each protocol. A network thread or the main thread reads the others.',
      test: 'slow/kafka/shard-sockets.test.ts > is one of no more than maxSocketsPerShard',
    },
    {
      what: 'Records in a response',
      setting: 'maxFetchBytes',
      effect: 'The rest comes with the next fetch. The first batch is sent whatever its size.',
      test: 'unit/kafka/records.test.ts > asks for gigabytes',
    },
    {
      what: 'Unfinished requests and unread responses of all connections',
      setting: 'maxKafkaBufferBytes',
      effect: 'Fetches return less. At the limit, the connections that have held the most for the longest are closed.',
      test: 'cluster/kafka-endurance.test.ts > hoard memory',
    },
    {
      what: 'Pace of a request above 4MiB while others wait for its memory',
      limit: 'at least 1MiB in 5s',
      effect: 'The broker closes the connection.',
      test: 'unit/kafka/large-requests.test.ts > lose their turn if they stall',
    },
    {
      what: 'Time to finish sending a request or reading a response',
      setting: 'idleTimeoutMs',
      effect: 'The broker closes the connection.',
      test: 'cluster/kafka-endurance.test.ts > closes stalled',
    },
    {
      what: 'Time without a request',
      limit: ms(fixedLimits.kafkaIdleMs),
      effect: 'The broker closes the connection.',
      test: 'cluster/kafka-endurance.test.ts > later idle ones',
    },
    {
      what: 'Members on one connection that are guarded against late commits',
      limit: count(fixedLimits.kafkaMembersPerConnection),
      effect: 'The one that committed least recently is not guarded until its next commit.',
      test: 'unit/kafka/commit-connections.test.ts > most recent members only',
    },
  ],
  'Requests and answers': [
    {
      what: 'WebSocket frame',
      setting: 'maxFrameBytes',
      effect: 'The broker closes the connection with `FRAME_TOO_LARGE` (close code 4413).',
      test: 'slow/gateway/origin-policy.test.ts > refuses a frame that is too large by name',
    },
    {
      what: 'Request other than Produce and PutKey',
      limit: bytes(fixedLimits.requestBytes),
      effect: 'The broker refuses the request with `INVALID_REQUEST`.',
      test: 'unit/gateway/json-session.test.ts > expected at most 1048576',
    },
    {
      what: 'Names or keys in one request',
      limit: count(fixedLimits.requestElements),
      effect: 'The broker refuses the request with `INVALID_REQUEST`.',
      test: 'unit/gateway/amplification.test.ts > refuses more than 10,000 names',
    },
    {
      what: 'Partitions in one answer to Metadata',
      limit: count(fixedLimits.metadataPartitions),
      effect: 'The broker refuses the request with `INVALID_REQUEST`; ask for fewer topics by name.',
      test: 'unit/gateway/amplification.test.ts > refuses an answer with more than 100,000 partitions',
    },
    {
      what: 'Accounts of principals on one thread; as many of ticket users, and of addresses',
      limit: count(maxAccounts),
      effect: 'The broker forgets what the least recent one has used.',
      test: 'unit/frontend/fair/gate.test.ts > forget the one that was used longest ago',
    },
    {
      what: 'Waiting requests of one connection, with `frontEnd: ws`',
      limit: '32KiB, and what was read with them',
      effect: 'The broker stops reading from the socket.',
      test: 'unit/frontend/fair/thread-gate.test.ts > pauses a socket whose frames pile up',
    },
    {
      what: 'Requests of one connection that wait for their turn on the main thread',
      limit: '100,000 frames; with `frontEnd: uws`, also twice `maxFrameBytes`',
      effect: 'The broker closes the connection with `THROTTLING_QUOTA_EXCEEDED` (close code 4429).',
      test: 'unit/gateway/amplification.test.ts > closes it on uws',
    },
    {
      what: 'Record batch',
      setting: 'max.message.bytes',
      effect: 'The broker refuses the batch with `MESSAGE_TOO_LARGE`.',
      test: 'scenario/start-points.test.ts > max.message.bytes is 2048',
    },
    {
      what: 'Age of a record that waits for compaction',
      setting: 'max.compaction.lag.ms',
      effect: 'The broker compacts the partition, however little of it is new.',
      test: 'slow/jobs/compaction.test.ts > no longer than the maximum lag',
    },
    {
      what: 'Bad records that one refusal names',
      limit: count(fixedLimits.refusedRecords),
      effect: 'The next attempt without them finds the others.',
      test: 'slow/bad-records.test.ts > more bad records than one refusal names',
    },
    {
      what: 'Headers of one record',
      limit: count(maxRecordHeaders),
      effect:
        'The broker refuses the batch with `INVALID_RECORD`. Consumers report a stored record with more as unreadable.',
      test: 'unit/log/record-check.test.ts > passes 10,000 headers',
    },
    {
      what: 'Compressed record batch when it is unpacked',
      limit: bytes(defaultMaxDecompressedBytes),
      effect: 'The broker refuses the batch with `MESSAGE_TOO_LARGE`.',
      test: 'unit/gateway/packed-batches.test.ts > are refused with what is wrong',
    },
    {
      what: 'Compressed batches that the broker unpacks at a time to check them',
      limit: bytes(defaultMaxDecompressedBytes),
      effect: 'The other batches wait. Next is that of the principal for whom the broker unpacked least.',
      test: 'unit/gateway/packed-batches.test.ts > unpacks no more than 64 MiB at a time',
    },
    {
      what: 'Produced bytes of one connection that are not acknowledged yet',
      setting: 'maxInFlightBytesPerConnection',
      effect: 'The broker refuses the batch with `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'slow/gateway/parity.test.ts > throttles one connection beyond its bytes in flight',
    },
    {
      what: 'Unanswered requests of one connection',
      setting: 'maxInFlightRequestsPerConnection',
      effect: 'The broker refuses the request with `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'slow/live-config.test.ts > async maxInFlightRequestsPerConnection()',
    },
    {
      what: 'Requests of all connections that wait for a shard',
      setting: 'maxInFlightBytes',
      effect: 'The broker refuses the batch with `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'slow/gateway/parity.test.ts > lets requests wait outside a full ring',
    },
    {
      what: 'Answers and records that wait until one client reads them',
      setting: 'maxSendBufferBytes',
      effect:
        'Deliveries and fetches pause until the client reads. Other answers may add `maxFrameBytes`; after that, the ' +
        'broker closes the connection (close code 4429).',
      test: 'scenario/every-error.test.ts > SLOW_CONSUMER: slowReader',
    },
    {
      what: 'Answer to one fetch',
      setting: 'maxFetchBytes',
      effect: 'The answer ends with the last batch that fits. A first batch that is larger is returned anyway.',
      test: 'slow/live-config.test.ts > async maxFetchBytes()',
    },
    {
      what: 'Unanswered fetches of all connections',
      setting: 'maxFetches',
      effect: 'The broker refuses the fetch with `THROTTLING_QUOTA_EXCEEDED`. One principal may have half.',
      test: 'unit/gateway/shared-limits.test.ts > leave half of all fetches to other principals',
    },
    {
      what: 'Time that a fetch waits for records',
      setting: 'maxFetchWaitMs',
      effect: 'The broker answers with the records that it has.',
      test: 'slow/live-config.test.ts > async maxFetchWaitMs()',
    },
  ],
  'The JSON subprotocol': [
    {
      what: 'Frame from a client',
      limit: `${bytes(fixedLimits.jsonFrameBytes)} or 1.5 times the ` +
        `highest \`max.message.bytes\`; at most \`maxFrameBytes\``,
      effect: 'The broker closes the connection with `FRAME_TOO_LARGE` (close code 4413).',
      test: 'unit/gateway/json-session.test.ts > ends a connection that sends a frame above 4 MiB',
    },
    {
      what: 'Records of one produce request',
      limit: count(fixedLimits.jsonRecords),
      effect: 'The broker refuses the request with `INVALID_REQUEST`.',
      test: 'unit/gateway/json-session.test.ts > more than 100000 records',
    },
    {
      what: 'Arrays and objects that lie in each other in a value',
      limit: `${fixedLimits.jsonValueLevels}`,
      effect: 'The broker refuses the request. A reader receives such a value as text.',
      test: 'unit/gateway/json-session.test.ts > gives a value with too many levels as text',
    },
    {
      what: 'Records in one answer to fetch',
      limit: `${bytes(fixedLimits.jsonFrameBytes)}, or \`maxFrameBytes\` if that is less`,
      effect: 'The answer ends with the last record that fits; `nextOffset` says where to go on. ' +
        'A larger record comes alone, if its topic allows it.',
      test: 'unit/gateway/json-session.test.ts > puts as many records into an answer as a frame may hold',
    },
    {
      what: 'Unpacked batches of all JSON readers',
      limit: bytes(fixedLimits.jsonUnpackedBytes),
      effect: 'Readers wait for each other. A slow one gives its place to others.',
      test: 'unit/gateway/json-records.test.ts > hold a bounded amount of unpacked batches',
    },
    {
      what: 'What a compressed batch unpacks to',
      setting: 'maxFrameBytes',
      effect: 'A reader receives an error in place of its records.',
      test: 'unit/gateway/json-session.test.ts > , within a bound',
    },
  ],
  'Keys': [
    {
      what: 'Requests by key that one connection has in flight',
      limit: count(fixedLimits.keyRequestsPerConnection),
      effect: 'The broker answers `THROTTLING_QUOTA_EXCEEDED`. They also count toward `maxFetches`.',
      test: 'scenario/keys.test.ts > limits the key requests of one connection',
    },
    {
      what: 'Requests that wait for the key index, each with 1KiB added',
      limit: bytes(fixedLimits.keyQueryBytes),
      effect: 'The broker answers `THROTTLING_QUOTA_EXCEEDED`. Large requests get half.',
      test: 'unit/keys/keys-proxy.test.ts > limits the size of a query and of all that wait',
    },
    {
      what: 'Record that is written by key',
      setting: 'max.message.bytes',
      effect: 'The broker answers `MESSAGE_TOO_LARGE`.',
      test: 'unit/keys/keys-proxy.test.ts > limits the size of a query and of all that wait',
    },
    {
      what: 'Record that is read by key, uncompressed',
      limit: bytes(fixedLimits.keyRecordBytes),
      effect: 'The broker answers `MESSAGE_TOO_LARGE`, also for a list that would include it.',
      test: 'unit/keys/keys-thread.test.ts > refuses a record that is too large',
    },
    {
      what: 'Page of keys',
      limit: `${count(fixedLimits.keyPageRecords)} records, ${bytes(fixedLimits.keyPageBytes)}`,
      effect: 'The list continues on the next page. A larger record comes alone.',
      test: 'unit/keys/keys-thread.test.ts > ends a page at its limits',
    },
    {
      what: 'Prefix of keys',
      limit: bytes(fixedLimits.sortedKeyBytes),
      effect: 'The broker answers `INVALID_REQUEST`.',
      test: 'unit/keys/keys-thread.test.ts > ends a page at its limits',
    },
    {
      what: 'Wait for the key index to catch up',
      limit: ms(fixedLimits.keyIndexWaitMs),
      effect: 'The broker answers `KEY_INDEX_BUILDING`.',
      test: 'unit/keys/keys-thread.test.ts > when a query has waited too long',
    },
    {
      what: 'Entries of the key index in memory',
      limit: bytes(fixedLimits.keyMemoryBytes),
      effect: 'The partitions with the most entries write them to disk.',
      test: 'unit/keys/keys-thread.test.ts > bounds memory and descriptors',
    },
  ],
  'gRPC': [
    {
      what: 'One message, compressed or inflated',
      limit: `${bytes(fixedLimits.grpcMessageBytes)}; ${bytes(fixedLimits.grpcPublicMessageBytes)} for health and `
        + 'reflection',
      effect: '`MESSAGE_TOO_LARGE` ends the call, before the message is read.',
      test: 'slow/grpc/limits.test.ts > refuses oversized and malformed messages',
    },
    {
      what: 'The content of one message',
      limit: `${count(fixedLimits.grpcRecords)} records with ${count(fixedLimits.grpcRecordFields)} fields; otherwise `
        + `${count(fixedLimits.grpcFields)} fields; ${count(fixedLimits.grpcTextBytes)} bytes in a string`,
      effect: '`MESSAGE_TOO_LARGE` ends the call.',
      test: 'slow/grpc/limits.test.ts > refuses oversized and malformed messages',
    },
    {
      what: 'Open calls of one connection',
      limit: count(fixedLimits.grpcCallsPerSocket),
      effect: 'Another call fails with `RESOURCE_EXHAUSTED`.',
      test: 'slow/grpc/limits.test.ts > refuses one call too many',
    },
    {
      what: 'Cancelled calls of one connection, also in HTTP/2',
      limit: `${count(resetOptions.streamResetRate)} a second`,
      effect: 'The broker closes the connection.',
      test: 'unit/grpc/connections.test.ts > lets a client cancel many calls',
    },
    {
      what: 'Records that wait for a reader',
      limit: 'about 3 MiB, or three larger batches',
      effect: 'The broker stops reading for that call.',
      test: 'slow/grpc/limits.test.ts > holds little for a reader that has stopped',
    },
    {
      what: 'Queues of stalled readers and messages being received, of all calls together',
      limit: bytes(fixedLimits.httpBacklogBytes),
      effect: 'The broker cuts the oldest call of the principal that holds the most.',
      test: 'slow/grpc/limits.test.ts > queue against the budget of all calls',
    },
    {
      what: 'Other messages that wait for a client',
      limit: count(fixedLimits.grpcUnreadMessages),
      effect: 'The broker cuts the call.',
      test: 'slow/grpc/limits.test.ts > cuts off a client that sends, but never reads',
    },
    {
      what: "A consumer's records without an ack",
      limit: 'its buffer, by default 8 MiB, and two more deliveries for each partition',
      effect: 'The broker waits for acks.',
      test: 'unit/grpc/consume.test.ts > sends little more than the buffer',
    },
  ],
  'HTTP': [
    {
      what: 'Open requests, and with `frontEnd: ws` idle sockets that have authenticated',
      limit: 'each counts as a connection',
      effect: 'The broker answers 503 with `TOO_MANY_CONNECTIONS`.',
      test: 'unit/http/http-api.test.ts > counts requests as connections',
    },
    {
      what: 'Streams of one HTTP/2 connection',
      limit: count(fixedLimits.httpRequestsPerSocket),
      effect: 'Further requests wait in the client.',
      test: 'unit/http/http2.test.ts > carries many live reads',
    },
    {
      what: 'Pipelined requests on one HTTP/1.1 connection',
      limit: `${fixedLimits.httpRequestsPerSocket}; none with \`frontEnd: uws\``,
      effect: 'The broker cuts the connection.',
      test: 'unit/http/http-api.test.ts > takes no request out of a body',
    },
    {
      what: 'Streams of one HTTP/2 connection outside `/v1`',
      limit: count(fixedLimits.http2PageRequests),
      effect: 'The broker refuses the stream.',
      test: 'unit/http/http2.test.ts > limits what waits without a token',
    },
    {
      what: 'HTTP/2 streams that a client resets before it has authenticated, also in gRPC',
      limit: count(maxUntrustedResets),
      effect: 'The broker takes no more requests on that connection.',
      test: 'unit/http/http2.test.ts > resets streams in a flood',
    },
    {
      what: 'Requests of one connection that wait for their turn, cancelled ones included, also in gRPC',
      limit: count(fixedLimits.httpWaitingRequests),
      effect: 'The broker cuts the connection.',
      test: 'unit/frontend/fair/thread-gate.test.ts > cancelled requests pile up',
    },
    {
      what: 'Requests with a wrong token whose answer is being delayed',
      limit: count(fixedLimits.httpDelayedRefusals),
      effect: 'The broker refuses further ones at once.',
      test: 'unit/http/http2.test.ts > limits what waits without a token',
    },
    {
      what: 'Requests that wait for their turn, and will be refused or need no token',
      limit: count(fixedLimits.httpWaitingRequests),
      effect: 'The broker closes connections that have 16 waiting. From twice the limit, others no longer wait.',
      test: 'unit/frontend/fair/thread-gate.test.ts > closes a connection that floods it',
    },
    {
      what: 'Open requests that were refused or need no token',
      limit: count(fixedLimits.httpUnadmittedRequests),
      effect: 'The broker cuts the oldest.',
      test: 'unit/http/http2.test.ts > limits what waits without a token',
    },
    {
      what: 'A JSON body with records, or one line of NDJSON',
      limit: `${bytes(fixedLimits.jsonFrameBytes)}, or 1.5 times \`max.message.bytes\` if that is more`,
      effect: 'The broker answers 413, and cuts a client that is still sending a second later.',
      test: 'scenario/http.test.ts > stores lines as they arrive',
    },
    {
      what: 'The part of a streamed body that waits to be stored',
      limit: bytes(fixedLimits.httpUnreadBytes),
      effect: 'The broker stops reading from the socket.',
      test: 'unit/http/request-body.test.ts > pauses the transport',
    },
    {
      what: 'Bodies and NDJSON lines over 16KiB that are being collected, together',
limit: bytes(fixedLimits.httpBacklogBytes),
effect: 'The broker cuts the oldest of the principal or ticket user that holds the most.',
test: 'unit/http/http-api.test.ts > cuts the unfinished bodies',
},
{
      what: 'Unread frames of all WebSockets for streams; with `frontEnd: ws`, unfinished ones too',
limit: bytes(fixedLimits.httpBacklogBytes),
effect: 'The broker cuts the oldest of the principal or ticket user that holds the most.',
test: 'unit/http/http-api.test.ts > cuts a WebSocket for streams',
},
{
      what: 'Unanswered writes to streams, with 128 bytes added for each message',
limit: `${bytes(streamLimits.writeBytes)}; ${bytes(streamLimits.writeBytesPerTicketUser)} for the tickets of one user`,
effect: 'The broker answers 429 with `THROTTLING_QUOTA_EXCEEDED`.',
test: 'unit/tickets/tickets.test.ts > give each user a share',
},
{
      what: 'Time that a socket counts as a connection after its last authenticated request',
limit: '2m',
effect: 'The broker asks the client to close it after half that time, and then cuts it.',
test: 'unit/http/http-api.test.ts > frees the seat',
},
{
      what: 'Time for a body to arrive',
      limit: `${ms(fixedLimits.httpStallMs)}; for a streamed one, ${ms(fixedLimits.httpQuietBodyMs)} per piece`,
      effect: 'The broker answers 408 with `IDLE_TIMEOUT`.',
      test: 'unit/http/http-api.test.ts > ends bodies that stall',
    },
    {
      what: 'Time for a client to take the next piece of an answer',
      limit: `${ms(fixedLimits.httpStallMs)}; about 10 s with \`frontEnd: uws\``,
      effect: 'The broker cuts the connection.',
      test: 'unit/http/http-api.test.ts > cuts one that never reads',
    },
    {
      what: 'Time between two requests on a socket; about 10 s with `frontEnd: uws`',
      setting: 'idleTimeoutMs',
      effect: 'The broker closes the socket.',
      test: 'unit/http/http-api.test.ts > keeps an idle socket',
    },
    {
      what: 'One page of records',
      limit:
        `${count(fixedLimits.httpPageRecords)} records, about ${bytes(fixedLimits.httpPageBytes)}, ` +
        `${fixedLimits.httpPagePartitions} partitions`,
      effect: 'The rest follows on the next pages.',
      test: 'scenario/http.test.ts > keeps pages small',
    },
    {
      what: 'Batches that are kept for the next pages',
      limit: `${bytes(fixedLimits.httpKeptBatchBytes)}, for up to a second`,
      effect: 'The oldest are read again when they are needed.',
      test: 'unit/http/recent-fetches.test.ts > keeps a bounded amount',
    },
  ],
  'Subscriptions': [
    {
      what: 'Subscriptions of one connection',
      setting: 'maxSubscriptionsPerConnection',
      effect: 'The broker refuses the subscription with `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'slow/live-config.test.ts > async maxSubscriptionsPerConnection()',
    },
    {
      what: 'Subscriptions on one data socket',
      setting: 'maxSubscriptionsPerConnection',
      effect: 'The broker closes the socket, and the client subscribes again on its connection.',
      test: 'slow/produce-sockets/data-terms.test.ts > more subscriptions than a connection may have',
    },
    {
      what: 'Subscriptions of all connections',
      setting: 'maxSubscriptions',
      effect: 'The broker refuses the subscription with `THROTTLING_QUOTA_EXCEEDED`. One principal may have half.',
      test: 'unit/gateway/shared-limits.test.ts > hold for subscriptions that are asked for at the same time',
    },
    {
      what: 'Filtered subscriptions of all connections',
      limit: count(fixedLimits.filteredSubscriptions),
      effect:
        'The broker refuses the subscription with `THROTTLING_QUOTA_EXCEEDED`. One principal may have half; without ' +
        'tokens, one connection.',
      test: 'unit/frontend/filters.test.ts > are limited, for each principal to half',
    },
    {
      what: 'Filter of a subscription',
      limit: `${count(fixedLimits.filterCharacters)} characters`,
      effect: 'The broker refuses the subscription with `INVALID_FILTER`.',
      test: 'scenario/filters.test.ts > is told what is wrong with its filter',
    },
    {
      what: 'Regular expressions of one filter',
      limit: '2,000 instructions, 20 Unicode classes, and 50,000 characters in ranges that ignore case',
      effect: 'The broker refuses the subscription with `INVALID_FILTER`.',
      test: 'unit/filter/expressions.test.ts > refuse regular expressions that take long to compile',
    },
    {
      what: 'Steps that a filter takes for one record',
      limit: '100,000, and 100 for each byte of the record; at most 2,500,000',
      effect: 'The broker ends the subscription with `INVALID_FILTER`.',
      test: 'unit/filter/expressions.test.ts > end when they take too long for one record',
    },
    {
      what: 'Record that a filter looks into, uncompressed',
      limit: bytes(16 << 20),
      effect: 'The broker ends the subscription with `INVALID_FILTER`.',
      test: 'unit/filter/expressions.test.ts > look into no record of more than 16 MiB',
    },
    {
      what: 'Credit of one subscription',
      setting: 'maxCreditBytes',
      effect: 'The broker refuses or ends the subscription with `INVALID_CREDIT`.',
      test: 'slow/gateway/parity.test.ts > refuses too much credit',
    },
  ],
  'Reading streams': [
    {
      what: 'Data in one answer or event',
      limit: `${bytes(streamLimits.chunkBytes)}, plus the rest of the last append`,
      effect: 'The answer lacks `Stream-Up-To-Date`. Continue from its `Stream-Next-Offset`.',
      test: 'slow/stream-routes.test.ts > sends a long stream in chunks',
    },
    {
      what: 'Reads from storage at once, for each partition',
      limit: count(streamLimits.readsPerPartition),
      effect: 'The others wait. Tokens and ticket holders take turns.',
      test: 'unit/frontend/streams/read-slots.test.ts > run a few reads of a partition at once',
    },
    {
      what: 'HTTP answers that wait for slow clients, together',
      limit: bytes(fixedLimits.httpBacklogBytes),
      effect: 'The broker cuts the oldest of the principal or ticket user that holds the most. It can be resumed.',
      test: 'unit/http/backlog.test.ts > cuts off those that have waited longest',
    },
  ],
  'Producers': [
    {
      what: 'Producers that a shard remembers',
      setting: 'shardHeapBytes',
      limit: `one for each ${bytes(fixedLimits.heapBytesPerProducer)} of its heap: ${count(producersPerShard)}`,
      effect:
        'The shard forgets the producers that were silent longest. While all were active within the last ' +
        `${ms(fixedLimits.activeProducerMs)}, it refuses new ones with \`TOO_MANY_PRODUCERS\`.`,
      test: 'unit/shard/producer-limits.test.ts > refuses new producers until some were silent for minutes',
    },
    {
      what: 'Producers that one partition remembers',
      setting: 'shardHeapBytes',
      limit: `an eighth of its shard's: ${count(producersPerShard * fixedLimits.producersOfPartition)}`,
      effect:
        'The same, for this partition alone. It may also have no more than the shard has places left, so that nobody ' +
        'can take all of them.',
      test: 'unit/shard/producer-limits.test.ts > are limited: new ones are refused while all are active',
    },
  ],
  'Topics and disk': [
    {
      what: 'Partitions of one topic',
      limit: count(maxPartitionsPerTopic),
      effect: 'The broker refuses to create the topic with `INVALID_PARTITIONS`.',
      test: 'unit/metadata/metadata-state.test.ts > 10,001 partitions',
    },
    {
      what: 'Topics or connections in one answer of a list',
      limit: count(fixedLimits.listItems),
      effect: 'The broker refuses the request with `INVALID_REQUEST`.',
      test: 'unit/gateway/lists.test.ts > at most 500 at a time',
    },
    {
      what: 'Searches through lists of topics and connections that wait, for one principal',
      limit: count(fixedLimits.waitingSearches),
      effect: 'The broker refuses the request with `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'unit/frontend/figures/searches.test.ts > refuse a principal that has too many waiting',
    },
    {
      what: 'Connections that admins are attached to',
      limit: count(fixedLimits.attachments),
      effect: 'The broker refuses the request with `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'unit/gateway/connections.test.ts > are watched by a limited number of admins',
    },
    {
      what: 'Topics whose traffic of the last hour the broker remembers',
      limit: count(fixedLimits.historyTopics),
      effect: 'The broker forgets the topic that was quiet for longest, and new ones with little traffic.',
      test: 'unit/frontend/figures/history.test.ts > remembers the busiest topics',
    },
    {
      what: 'Connections that the console lists',
      limit: count(fixedLimits.foundConnections),
      effect: 'The list ends there and says so. The search finds the others.',
      test: 'unit/gateway/connections.test.ts > are listed up to a limit',
    },
    {
      what: "Queues in a broker's metrics, of those that it coordinates",
      limit: `${fixedLimits.queuesInMetrics}, with 14 series each`,
      effect: 'Queues that need a look come first. `streambus_queues_left_out` counts the others.',
      test: 'unit/frontend/queue-figures.test.ts > has a limited number of queues',
    },
    {
      what: 'Groups whose lag a broker samples for the history, of those that it coordinates',
      limit: count(fixedLimits.sampledGroups),
      effect: 'The others have no history. Groups with members come first.',
      test: 'scenario/lag-history.test.ts > is sampled for a limited number of groups',
    },
    {
      what: 'Groups whose lag of the last hour a broker remembers',
      limit: count(fixedLimits.historyGroups),
      effect: 'The broker forgets the group that was sampled longest ago.',
      test: 'unit/frontend/figures/lag-history.test.ts > forgets the group that was sampled longest ago',
    },
    {
      what: 'Events of the last hour that the broker remembers',
      limit: count(fixedLimits.historyEvents),
      effect: 'The broker forgets the oldest. Of many changes by one principal it keeps the number.',
      test: 'unit/frontend/figures/history.test.ts > counts the events of somebody who changes very much',
    },
    {
      what: 'Topics',
      limit: count(fixedLimits.topics),
      effect: 'The broker refuses to create the topic with `TOO_MANY_PARTITIONS`.',
      test: 'unit/broker/partition-limit.test.ts > refuses a topic when there are very many',
    },
    {
      what: 'Partitions of all topics',
      setting: 'shardHeapBytes',
      limit:
        `${count(fixedLimits.partitions)}. Less if the shards have less heap than ` +
        `${bytes(fixedLimits.heapBytesPerPartition)} for each`,
      effect: 'The broker refuses to create the topic with `TOO_MANY_PARTITIONS`.',
      test: 'unit/broker/partition-limit.test.ts > refuses a topic whose partitions have no room',
    },
    {
      what: 'Deleted topics that are still being removed',
      limit: count(fixedLimits.topics),
      effect: 'The broker refuses to create topics with `THROTTLING_QUOTA_EXCEEDED`, for about a minute.',
      test: 'unit/broker/partition-limit.test.ts > waits for the removal of very many deleted topics',
    },
    {
      what: 'Folders of deleted partitions',
      limit: count(fixedLimits.deletedFolders),
      effect: 'The shard removes older ones before it deletes the next partition.',
      test: 'unit/shard/many-partitions.test.ts > leaves a limited number of folders',
    },
    {
      what: 'Name of a topic',
      limit: `${maxTopicNameLength} characters`,
      effect: 'The broker refuses to create the topic with `INVALID_TOPIC_EXCEPTION`.',
      test: 'unit/metadata/metadata-state.test.ts > a name of 250 characters',
    },
    {
      what: 'Request that creates or changes a topic',
      limit: bytes(maxCommandBytes),
      effect: 'The broker refuses the request with `INVALID_REQUEST`.',
      test: 'unit/metadata/metadata-state.test.ts > more bytes than fit',
    },
    {
      what: 'Records of one partition, by size',
      setting: 'retention.bytes',
      limit: 'none; `retention.ms` limits their age to 7d',
      effect: 'The broker deletes the oldest segments.',
      test: 'unit/shard/retention.test.ts > frees the space of what it removes',
    },
    {
      what: 'Disk space',
      setting: 'diskReserveBytes',
      limit: 'the smaller of 5 % of the disk and 1GiB stays free, besides the journals',
      effect: 'The broker refuses every produce request until there is room again.',
      test: 'slow/live-config.test.ts > async diskReserveBytes()',
    },
    {
      what: 'Hold on expiry after the time has leapt ahead',
      setting: 'maxExpiryHoldMs',
      effect: 'The broker believes its clock, and expires what is old by it.',
      test: 'unit/clock/clock-file.test.ts > lasts an eighth of the leap, and a day at most',
    },
  ],
  'Consumer groups': [
    {
      what: 'Members of a group',
      limit: count(fixedLimits.membersPerGroup),
      effect: 'The broker refuses the new member with `GROUP_MAX_SIZE_REACHED`.',
      test: 'slow/group/group-limits.test.ts > members of a group',
    },
    {
      what: 'Name of a group; member id, instance id, transactional id',
      limit: `${count(fixedLimits.nameBytes)} bytes`,
      effect: 'The broker refuses the request with `INVALID_GROUP_ID` or `INVALID_REQUEST`.',
      test: 'unit/group/group-coordinator.test.ts > names of 1 to 32,767 bytes',
    },
    {
      what: 'Long ids of members, counted for each record that holds them',
      limit: `${bytes(fixedLimits.classicGroupBytes)} in a group, or half of the largest batch that a shard can store`,
      effect: 'The broker refuses the member with `GROUP_MAX_SIZE_REACHED`.',
      test: 'unit/group/long-names.test.ts > long member ids',
    },
    {
      what: "Offsets in one commit, each with the group's name",
      limit: 'the largest batch that a shard can store',
      effect: "The broker refuses them with `GROUP_MAX_SIZE_REACHED`. It stores a Kafka client's commit in parts.",
      test: 'unit/group/long-names.test.ts > more offsets at once',
    },
    {
      what: 'Names in one page of groups',
      limit: `${count(fixedLimits.groupPageCharacters)} characters, and one more group`,
      effect: 'The page ends early.',
      test: 'unit/group/long-names.test.ts > shorter pages',
    },
    {
      what: 'Session timeout of a member',
      limit: ms(fixedLimits.longestSessionMs),
      effect: 'The broker refuses the member with `INVALID_REQUEST`, or a Kafka client with `INVALID_SESSION_TIMEOUT`.',
      test: 'unit/group/kafka-members.test.ts > sessions',
    },
    {
      what: 'Time that a rebalance waits for a Kafka client',
      limit: `its max.poll.interval.ms, up to ${ms(fixedLimits.longestRebalanceMs)}`,
      effect: 'The group goes on without the member.',
      test: 'unit/group/kafka-members.test.ts > the wait for a member',
    },
    {
      what: 'Protocols that a classic Kafka member offers',
      limit: count(fixedLimits.protocolsPerMember),
      effect: 'The broker refuses the member with `INCONSISTENT_GROUP_PROTOCOL`.',
      test: 'unit/group/kafka-members.test.ts > protocols of a member',
    },
    {
      what: 'Metadata and assignments of a classic Kafka group',
      limit: `${bytes(fixedLimits.classicGroupBytes)}, or half of the largest batch that a shard can store`,
      effect: 'The broker refuses the join or the assignment with `GROUP_MAX_SIZE_REACHED`.',
      test: 'unit/group/kafka-members.test.ts > bytes of a classic group',
    },
    {
      what: 'One answer to a Kafka client about many groups',
      limit: `${bytes(fixedLimits.groupAnswerBytes)}, and one more group`,
      effect: 'The remaining groups get `COORDINATOR_NOT_AVAILABLE`, so that the client asks again.',
      test: 'unit/kafka/groups.test.ts > limit the answer about many groups',
    },
    {
      what: 'Partitions that one member reads',
      limit: count(fixedLimits.partitionsPerMember),
      effect: 'The others wait until the group has more members; `DescribeGroup` lists them under `waitingFor`.',
      test: 'slow/group/group-limits.test.ts > partitions of a member',
    },
    {
      what: 'Topics that a member names',
      limit: `${count(fixedLimits.topicsPerMember)}; a pattern may match more`,
      effect: 'The broker refuses the member with `GROUP_MAX_SIZE_REACHED`.',
      test: 'slow/group/group-limits.test.ts > topics and texts of a member',
    },
    {
      what: 'Characters that describe a member: names of topics, pattern, labels, client name',
      limit: count(fixedLimits.memberTextLength),
      effect: 'The broker refuses the member with `GROUP_MAX_SIZE_REACHED`.',
      test: 'slow/group/group-limits.test.ts > topics and texts of a member',
    },
    {
      what: 'Pattern of topic names',
      limit: 
        `${count(maxPatternLength)} characters, and ` +
        `${count(maxPatternStates)} steps once repetitions are written out`,
      effect: 'The broker refuses the member with `INVALID_REGULAR_EXPRESSION`.',
      test: 'unit/group/topic-pattern.test.ts > with a reason',
    },
    {
      what: 'Different patterns in the groups of one partition of `__consumer_offsets`',
      limit:
        `${count(fixedLimits.patternsPerCoordinator)}, and ` +
        `${count(fixedLimits.patternsPerPrincipal)} of one principal`,
      effect: 'The broker refuses the new member with `GROUP_MAX_SIZE_REACHED`.',
      test: 'slow/group/group-limits.test.ts > different patterns of a principal',
    },
    {
      what: 'Timeout of a transaction',
      setting: 'maxTransactionTimeoutMs',
      effect: 'The broker refuses the producer with `INVALID_TRANSACTION_TIMEOUT`.',
      test: 'unit/transaction/coordinator.test.ts > a timeout or an id that is too long',
    },
    {
      what: 'Partitions of a transaction',
      limit: count(fixedLimits.partitionsPerTransaction),
      effect: 'The next write fails with `TRANSACTION_ABORTABLE`.',
      test: 'unit/transaction/coordinator.test.ts > limits the partitions of a transaction',
    },
    {
      what: "Offsets that a transaction commits for a group, with their names and texts",
      limit: `${bytes(fixedLimits.transactionOffsetsBytes)}, or less with a small journal`,
      effect: 'The commit of the offsets fails with `TRANSACTION_ABORTABLE`.',
      test: 'unit/transaction/partition-limits.test.ts > bytes of offsets pending',
    },
    {
      what: 'Transactions in a partition that are open, or were aborted since the oldest open one began',
      limit: count(fixedLimits.transactionsPerPartition),
      effect: 'New transactions wait, with `CONCURRENT_TRANSACTIONS`.',
      test: 'unit/transaction/partition-limits.test.ts > keeps aborted ones ahead of readers',
    },
    {
      what: 'A list of transactions',
      limit: '1,000; those that hold up readers come first',
      effect: 'It says that it is incomplete. You can still ask for one id, and abort it.',
      test: 'scenario/transactions-operated.test.ts > among more than a list holds',
    },
    {
      what: "Offsets for a partition that a Kafka client's commit has named already",
      limit: count(fixedLimits.kafkaRepeatedOffsets),
      effect: 'Further ones get `INVALID_REQUEST`.',
      test: 'unit/kafka/groups.test.ts > names a partition again and again',
    },
    {
      what: 'Idle transactional ids on one shard',
      setting: 'shardHeapBytes',
      limit: 'an eighth of the heap: about 90,000 by default',
      effect: 'The longest-idle ids expire early, and the broker logs a warning.',
      test: 'unit/transaction/coordinator.test.ts > makes room for new ids',
    },
    {
      what: 'Unfinished transactions on one shard',
      setting: 'shardHeapBytes',
      limit: 'an eighth of the heap; about 1 KB each. One principal gets half of it.',
      effect: 'The broker refuses new ids with `TOO_MANY_PRODUCERS`; Kafka clients get `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'unit/transaction/coordinator.test.ts > half of the room for open transactions',
    },
    {
      what: 'A transactional id without transactions',
      setting: 'transactionalIdExpirationMs',
      effect: 'The broker forgets it. Its producer gets `INVALID_PRODUCER_ID_MAPPING`, and has to be made again.',
      test: 'unit/transaction/coordinator.test.ts > idle for a week',
    },
    {
      what: 'Text with a committed offset',
      limit: 
        `${bytes(fixedLimits.offsetMetadataBytes)}, and ` +
        `${count(fixedLimits.groupMetadataLength)} characters in a group`,
      effect: 'The broker refuses that offset with `OFFSET_METADATA_TOO_LARGE`.',
      test: 'slow/group/group-limits.test.ts > texts with the offsets of a group',
    },
    {
      what: 'Groups, members and offsets on one shard',
      setting: 'shardHeapBytes',
      limit: 'a quarter of the heap, roughly: 800,000 offsets by default',
      effect: 'The broker refuses new members, and offsets of further partitions, with `GROUP_MAX_SIZE_REACHED`.',
      test: 'slow/group/group-limits.test.ts > everything together',
    },
    {
      what: 'The same of one principal',
      limit: 'half of that; all of it where the broker asks for no token',
      effect: 'The broker refuses them with `GROUP_MAX_SIZE_REACHED`, and those of others go on.',
      test: 'slow/group/group-limits.test.ts > what one principal takes',
    },
  ],
  'Injected faults': [
    {
      what: 'The duration of a fault',
      limit: `${fixedLimits.faultMs / 60_000} minutes`,
      effect: 'The broker refuses the fault with `INVALID_REQUEST`.',
      test: 'unit/chaos/faults.test.ts > refuses what is beyond the limits',
    },
  ],
  'Between brokers': [
    {
      what: 'Log lines that a broker keeps for `support-bundle`',
      limit: `${recentLogLimits.linesPerLevel} of each level, up to ${count(recentLogLimits.lineBytes)} bytes each`,
      effect: 'The bundle lacks older lines. The log itself has them all.',
      test: 'unit/broker/recent-log.test.ts > keeps a limited number of lines of each level',
    },
    {
      what: 'Connections to peerPort that have not proved the secret',
      limit: `${peerLimits.pendingConnections}; ${peerLimits.pendingConnectionsPerAddress} from one address`,
      effect: 'The broker closes the oldest.',
      test: 'cluster/peer-links.test.ts > closes the oldest of too many strangers',
    },
    {
      what: 'Time to prove the secret',
      limit: ms(peerLimits.handshakeMs),
      effect: 'The broker closes the connection.',
      test: 'cluster/peer-links.test.ts > closes a connection that never proves anything',
    },
    {
      what: 'Admitted connections of one other broker, directly or through one third broker',
      limit: `${peerLimits.connectionsPerBroker}, a quarter for each kind of traffic`,
      effect: 'The broker closes the oldest of that kind.',
      test: 'unit/peer/connection.test.ts > gives way to newer ones',
    },
    {
      what: 'Connections that a broker passes on between two others',
      limit: `${peerLimits.relayedConnections}; a broken link takes eight`,
      effect: 'The broker refuses further ones, and their brokers try another.',
      test: 'unit/peer/connection.test.ts > passes only so many connections on',
    },
    {
      what: 'Bytes that wait in each direction of such a connection',
      limit: `about ${bytes(peerLimits.relayQueueBytes)}, and as many in the write under way`,
      effect: 'The broker stops reading from the sender.',
      test: 'unit/peer/connection.test.ts > stops reading while the other end takes nothing',
    },
    {
      what: 'Links from one shard to one other broker',
      limit: `${peerLimits.linksPerBroker}, each with ${bytes(peerLimits.queueBytes)} that wait`,
      effect: "Further shards use the brokers' shared connection. Further messages are dropped, and sent again later.",
      test: 'unit/peer/shard-links.test.ts > are limited in number, and in the bytes that wait',
    },
    {
      what: 'A frame from another broker',
      limit: `${bytes(peerLimits.frameBytes)}; ${bytes(peerLimits.handshakeFrameBytes)} before it is admitted`,
      effect: 'The broker closes the connection.',
      test: 'unit/peer/connection.test.ts > refuses a frame that is too long',
    },
    {
      what: 'Frames that wait for one socket to another broker',
      limit: `${bytes(peerLimits.queueBytes)}; ${bytes(peerLimits.forwardQueueBytes)} for forwarded requests`,
      effect: 'The broker drops newer ones. Raft sends them again.',
      test: 'unit/peer/connection.test.ts > drops frames while',
    },
    {
      what: 'Writes of one thread that wait in a shard for their replica set, or for a conditional write',
      limit: `${bytes(fixedLimits.linedUpBytes)}, and one more request`,
      effect: 'The next such write stays in the ring, and holds up the requests behind it, except fetches.',
      test: 'unit/shard/ring-turns.test.ts > keep what exceeds the memory',
    },
    {
      what: 'Requests on their way to one other broker',
      limit: `${bytes(peerLimits.forwardedBytes)}; ${count(peerLimits.forwardedRequests)} without an answer, and `
        + `${count(peerLimits.forwardedFetches)} fetches`,
      effect: 'Further requests to that broker are held.',
      test: 'unit/forwarding/channel.test.ts > is full',
    },
    {
      what: 'Requests that are held for a leader, or for room on the way to it',
      limit: `${bytes(peerLimits.heldBytes)}, for three election timeouts`,
      effect: 'Further ones get `THROTTLING_QUOTA_EXCEEDED`, and older ones `NOT_LEADER_OR_FOLLOWER`.',
      test: 'unit/forwarding/dispatcher.test.ts > holds only so much',
    },
    {
      what: 'Requests of one principal that may still wait when others have used up the bytes of the last two limits',
      limit: `${bytes(peerLimits.accountBytes)}, and ${bytes(peerLimits.allAccountsBytes)} for all principals`,
      effect: 'The same as for those limits.',
      test: 'unit/forwarding/dispatcher.test.ts > holds a little for each other account',
    },
    {
      what: 'Long answers of coordinators and the key index that wait for one other broker',
      limit: bytes(peerLimits.allAccountsBytes),
      effect: 'Further ones become `THROTTLING_QUOTA_EXCEEDED`, first for the principal that has the most.',
      test: 'unit/forwarding/channel.test.ts > keeps long answers off a slow link',
    },
    {
      what: 'Connections and principals of another broker that take turns of their own',
      limit: `${count(peerLimits.forwardedSenders)}, and those whose requests wait`,
      effect: 'The broker forgets silent ones until their next request.',
      test: 'unit/forwarding/channel.test.ts > forgets silent senders',
    },
    {
      what: 'Time for the answer to a forwarded request',
      limit: `about ${ms(peerLimits.answerMs)}`,
      effect: 'The broker answers with `REQUEST_TIMED_OUT`.',
      test: 'unit/forwarding/dispatcher.test.ts > gives up on a leader that never answers',
    },
    {
      what: 'Unanswered questions for figures to one other broker',
      limit: count(maxOpenQueries),
      effect: 'The console and `top` show that broker as missing from their totals and lists.',
      test: 'unit/frontend/figures/totals.test.ts > limits the open questions to a broker',
    },
    {
      what: 'Connections of one other broker that get changes of groups from this one',
      limit: count(peerLimits.forwardedMembers),
      effect: 'Those that were silent longest learn of changes with their next heartbeat.',
      test: 'unit/forwarding/channel.test.ts > forgets the connection',
    },
    {
      what: 'New copies of replica sets that catch up at once',
      limit: count(fixedLimits.joiningCopies),
      effect: 'The others wait for their turn.',
      test: 'unit/planner/planner.test.ts > lets only a few copies catch up at once',
    },
    {
      what: 'Moves for [balancing by load](../operating/balancing.md)',
      limit: 'one at a time, `balanceIntervalMs` apart',
      effect: 'The next one waits.',
      test: 'unit/planner/load.test.ts > makes one move at a time',
    },
    {
      what: 'Partitions that move at once',
      limit: count(fixedLimits.movingPartitions),
      effect: 'The others wait for their turn.',
      test: 'unit/planner/planner.test.ts > moves only so many partitions at once',
    },
    {
      what: "Replica sets for partitions that are assigned with Kafka's tools: " +
        "one for each slot, leader and group of brokers",
      limit: count(fixedLimits.pinnedSets),
      effect: 'The broker refuses the assignment with `POLICY_VIOLATION`.',
      test: 'unit/planner/assignments.test.ts > need only so many replica sets',
    },
    {
      what: 'Events that `cluster status` remembers',
      limit: count(fixedLimits.clusterEvents),
      effect: 'The broker forgets the oldest.',
      test: 'unit/planner/reports.test.ts > tell the story of a failure',
    },
  ],
  'Stored streams': [
    {
      what: 'Streams of one token and its tickets, in each partition',
      setting: 'max.streams.per.principal',
      effect:
        'The broker refuses the new stream with `TOO_MANY_STREAMS`. Expired streams count until the next sweep. ' +
        'After a restart or a change of leader, older streams count only from the first sweep on.',
      test: 'unit/streams/stream-machine.test.ts > streams, also under the next leader',
    },
    {
      what: 'Streams in the memory of a shard',
      limit: 'an eighth of `shardHeapBytes`; about 1KiB each',
      effect: 'Those that were used least recently leave memory. The key index finds them again.',
      test: 'unit/streams/stream-machine.test.ts > keeps its memory bounded',
    },
    {
      what: 'Requests that wait for streams which this broker leads',
      limit: bytes(streamLimits.heldBytes),
      effect: 'The broker refuses the request with `THROTTLING_QUOTA_EXCEEDED`.',
      test: 'unit/streams/stream-machine.test.ts > holds only so many bytes',
    },
    {
      what: 'The path of a stream; its content type, a producer id, or a `Stream-Seq`',
      limit: `${bytes(streamLimits.keyBytes)}; ${streamLimits.textBytes} bytes each`,
      effect: 'The broker refuses the request with `INVALID_REQUEST`.',
      test: 'unit/streams/stream-machine.test.ts > refuses long names',
    },
    {
      what: 'JSON messages in one append',
      limit: `${count(streamLimits.messages)}; each adds the path and 16 bytes towards \`max.message.bytes\``,
      effect: 'The broker refuses the whole append.',
      test: 'unit/streams/stream-machine.test.ts > large appends',
    },
    {
      what: 'Producers that one stream remembers',
      limit: `${bytes(streamLimits.listBytes)}: each takes its id and ${streamLimits.entryBytes} bytes`,
      effect:
        'The stream forgets producers that have been silent for five minutes; they must start again at sequence 0. ' +
        'If there are none, the broker refuses the new one with `TOO_MANY_STREAM_PRODUCERS`.',
      test: 'unit/streams/stream-machine.test.ts > forgets only silent ones',
    },
    {
      what: 'Forks of one stream',
      limit: `${bytes(streamLimits.listBytes)}: each takes its path and ${streamLimits.entryBytes} bytes`,
      effect: 'The broker refuses the fork with `TOO_MANY_FORKS`.',
      test: 'unit/streams/fork-steps.test.ts > limit the forks of one source',
    },
    {
      what: 'The length of a chain of forks',
      limit: count(streamLimits.forkDepth),
      effect: 'The broker refuses the fork with `TOO_MANY_FORKS`.',
      test: 'unit/streams/fork-steps.test.ts > keep a chain of sources',
    },
    {
      what: 'Forks that are being created in one partition',
      limit: count(streamLimits.reservations),
      effect: 'The oldest creation fails with `NOT_LEADER_OR_FOLLOWER`, and can be repeated.',
      test: 'unit/streams/fork-steps.test.ts > give up the oldest reservation',
    },
  ],
  'Coordinators of consumer groups': [
    {
      what: 'Requests that wait while a coordinator loads, for each of its 16 partitions',
      limit: `${count(fixedLimits.waitingGroupRequests)}, and ${bytes(fixedLimits.waitingGroupBytes)}`,
      effect: 'The broker refuses the request with `COORDINATOR_NOT_AVAILABLE`.',
      test: 'unit/shard/coordinator-host.test.ts > refuses more requests than may wait',
    },
    {
      what: 'Answers above 1KiB that wait on a shard to be sent',
      limit: `${bytes(fixedLimits.longAnswerBytes)}; half of that for one principal`,
      effect: 'The broker answers with `COORDINATOR_NOT_AVAILABLE`. Shorter answers are sent.',
      test: 'unit/shard/member-events.test.ts > are refused while too many of the same principal wait',
    },
    {
      what: 'Texts of members in the answer to DescribeGroup',
      limit: bytes(fixedLimits.describedTextBytes),
      effect: 'Further members are shown without their labels, topics, pattern and client name (`isShortened`).',
      test: 'slow/group/group-limits.test.ts > texts in the description of a group',
    },
    {
      what: 'Changes of groups that wait on a shard until their members are told',
      limit: count(fixedLimits.memberEvents),
      effect: 'The broker drops newer ones. The members learn of the change with their next heartbeat.',
      test: 'unit/shard/member-events.test.ts > are dropped when very many wait',
    },
  ],
  Tracing: [
    {
      what: 'Spans of a broker in one second',
      setting: 'tracingSpansPerSecond',
      effect: 'Further records get no span. On each listener, one principal gets nine tenths of what the others leave.',
      test: 'unit/tracing/broker-tracing.test.ts > are limited per second for all threads',
    },
    {
      what: 'Spans that wait for the collector',
      limit: count(tracingLimits.waitingSpans),
      effect: 'The broker drops newer ones.',
      test: 'unit/tracing/broker-tracing.test.ts > wait in a limited queue',
    },
    {
      what: 'A `traceparent` or `tracestate`',
      limit: bytes(tracingLimits.headerBytes),
      effect: 'The broker ignores a longer one.',
      test: 'unit/tracing/broker-tracing.test.ts > are not copied from a request if they are malformed or too long',
    },
    {
      what: 'The wait for the collector at a shutdown',
      limit: `${formatQuantity(tracingLimits.flushMs, 'ms')}, and at most a tenth of \`shutdownTimeoutMs\``,
      effect: 'The broker drops the remaining spans.',
      test: 'tracing/failing-collector.test.ts > holds up neither writes nor the shutdown while it hangs',
    },
  ],
  'The archive': [
    {
      what: 'Tiered records that readers have made a broker download',
      setting: 'archiveCacheBytes',
      effect: 'The broker deletes the chunks that were read least recently.',
      test: 'archive/tiering.test.ts > keeps its cache within archiveCacheBytes',
    },
    {
      what: 'Topics that one restore names',
      limit: count(maxRestoredByName),
      effect: 'The broker answers with `INVALID_REQUEST`. `--all` restores any number.',
      test: 'archive/restore.test.ts > names what is wrong with a request',
    },
    {
      what: 'Points with a name',
      limit: count(maxPins),
      effect: 'The broker answers with `ARCHIVE_REFUSED`.',
      test: 'archive/restore.test.ts > keeps a limited number of points by name',
    },
    {
      what: 'Deleted topics that `topic undelete` finds',
      limit: count(maxDeletedTopics),
      effect: 'Those deleted earliest need `restore --at`.',
      test: 'unit/archive/catalog.test.ts > remembers a limited number of deleted topics',
    },
  ],
  'Work queues': queueLimitRows,
  ...ecosystemLimits,
}
