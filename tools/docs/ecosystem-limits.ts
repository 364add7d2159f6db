/**
 * The sections of limit-table.ts for schemas, flows, connectors and the pipeline.
 * Runs on: documentation tool and tests. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { formatQuantity } from '#core/base/config/quantity.js'
import { schemaLimits as limits } from '#core/base/config/schema-limits.js'
import type { LimitRow } from './limit-table.js'

const bytes = (count: number): string => formatQuantity(count, 'bytes')

export const ecosystemLimits: Readonly<Record<string, readonly LimitRow[]>> = {
  Schemas: [
    {
      what: 'A schema',
      limit: `${bytes(limits.schemaBytes)}; ${bytes(limits.bundleBytes)} with up to ${limits.references} references`,
      effect: 'The registry answers with 422.',
      test: 'scenario/schemas.test.ts > what is too large',
    },
    {
      what: 'Nesting of a schema or an Avro value',
      limit: `${limits.depth} levels; in Protobuf, 32 for a schema and 100 for a value`,
      effect: 'It is refused.',
      test: 'unit/schemas/avro.test.ts > nests without end',
    },
    {
      what: 'The registry',
      limit: `${bytes(limits.registryBytes)}, and a quarter for each user that is not an admin`,
      effect: 'New schemas and settings get 422, until others are deleted permanently.',
      test: 'schemas/sharing.test.ts > a quarter of its space',
    },
    {
      what: 'Versions of a subject',
      limit: limits.versions.toLocaleString('en'),
      effect: 'The registry answers with 422.',
      test: 'schemas/sharing.test.ts > limits the versions',
    },
    {
      what: 'Requests that wait for the registry',
      limit: `${limits.waitingRequests} or ${bytes(limits.waitingBytes)} for each user, and four times that in all`,
      effect: 'The registry answers with 429.',
      test: 'schemas/sharing.test.ts > limits the requests',
    },
    {
      what: 'Time to parse a schema, compare two, or check a batch',
      limit: formatQuantity(limits.workMs, 'ms'),
      effect: 'The schema is refused. The batch gets `NOT_ENOUGH_REPLICAS`, which producers retry.',
      test: 'schemas/sharing.test.ts > a check that takes too long',
    },
    {
      what: 'A value that is checked or decoded',
      limit: `${bytes(limits.valueBytes)}; a checked batch may use ${limits.schemasPerBatch} schemas`,
      effect: 'The record gets `INVALID_RECORD`. A reader gets the value as it is stored.',
      test: 'schemas/sharing.test.ts > too large to check',
    },
  ],
  Flows: [
    {
      what: 'A value in state, or one that passes `keyBy`',
      limit: '1,000,000 characters of JSON, and 200 levels',
      effect: 'Its record fails, or goes to the dead letters.',
      test: 'unit/client/flow.test.ts > stores at most 1000000',
    },
  ],
  Connectors: [
    {
      what: 'Connectors of a group of workers',
      limit: '256',
      effect: 'Another one is refused.',
      test: 'connect/rest.test.ts > keeps at most 256 connectors',
    },
    {
      what: "A connector's configuration, or a request to a worker",
      limit: '64KiB',
      effect: 'It is refused.',
      test: 'connect/rest.test.ts > refuses a body above 64 KiB',
    },
    {
      what: "Connections to a worker's API",
      limit: '64',
      effect: 'Further ones are closed.',
      test: 'connect/rest.test.ts > to at most 64 connections',
    },
    {
      what: 'Topics for events that a PostgreSQL connector opens between two starts',
      limit: '1,000',
      effect: 'Events of further types go to the topic for `unknown`.',
      test: 'connect/postgres.test.ts > writes events to at most 1,000 topics',
    },
    {
      what: "A copy's wait for its next row",
      limit: '`snapshot.timeout`, 1h',
      effect: 'The connector fails.',
      test: 'connect/postgres.test.ts > fails if a snapshot exceeds snapshot.timeout',
    },
    {
      what: "Children by inheritance of a connector's tables",
      limit: '2,000',
      effect: 'A new table is refused, and another has a gap.',
      test: 'connect/gaps.test.ts > refuses more than 2,000 children',
    },
    {
      what: "A table's row",
      limit: "the broker's `maxFrameBytes`",
      effect: 'It is skipped, and the table has a gap.',
      test: 'connect/gaps.test.ts > skips a row that no broker setting allows',
    },
    {
      what: "Gaps that a connector's status lists",
      limit: '5 for a table, 20 in all',
      effect: 'The rest is only counted.',
      test: 'connect/gaps.test.ts > lists at most 5 gaps of a table',
    },
    {
      what: "A record's headers in a webhook's request",
      limit: '64, and 4KiB together',
      effect: '`streambus-headers-omitted` counts the rest.',
      test: 'connect/webhook.test.ts > passes on',
    },
  ],
  'The pipeline in the console': [
    {
      what: 'Writers that a broker remembers, by topic, user and client',
      limit: `${fixedLimits.pipelineWriters.toLocaleString('en')}, for an hour; one answer has 2,000 of each broker`,
      effect: 'The one that has been quiet for longest is forgotten.',
      test: 'unit/frontend/pipeline.test.ts > forgets the quietest writers',
    },
    {
      what: 'Pending dead letters of all queues that a broker counts exactly',
      limit: fixedLimits.countedLetters.toLocaleString('en'),
      effect: 'Beyond that, the counts are estimates.',
      test: 'unit/frontend/letter-tally.test.ts > goes on counting when it has no room',
    },
    {
      what: 'Processes of flows that a broker remembers',
      limit: `${fixedLimits.flowProcesses}, for a week`,
      effect: 'The oldest report of the user with the most is forgotten.',
      test: 'unit/frontend/pipeline.test.ts > of the user who has the most',
    },
    {
      what: "A flow's report",
      limit: `${fixedLimits.flowReportCharacters.toLocaleString('en')} characters`,
      effect: 'The broker refuses it. Our client leaves out the steps of so large a flow.',
      test: 'scenario/pipeline.test.ts > refuses a report',
    },
    {
      what: 'Groups of workers whose connectors a broker reads',
      limit: String(fixedLimits.connectorGroups),
      effect: 'The console says so, and the others have no metric. `streambus connect list` shows all.',
      test: 'scenario/pipeline.test.ts > groups of workers',
    },
    {
      what: 'Nodes of a map',
      limit: `${fixedLimits.mapNodes}, up to 5 edges from the middle, and 10 on each side of a node`,
      effect: 'Stuck and busy edges come first. A node says how many of its neighbours are left out.',
      test: 'unit/frontend/pipeline.test.ts > among 5,000 topics',
    },
  ],
}
