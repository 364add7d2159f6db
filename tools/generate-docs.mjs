/**
 * Writes the reference pages in docs/ from the tables in native-free-core: errors, configuration, metrics and protocol
 * messages. `--check` writes nothing and fails if a page differs from its table. Needs a fresh build/ (npm run docs).
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { renderCli } from '../build/tools/docs/cli-page.js'
import { renderConnectorSettings, renderQueueSettings } from '../build/tools/docs/setting-pages.js'
import { renderHttpReference } from './docs/http-page.mjs'
import { renderKafkaApis } from './docs/kafka-apis.mjs'
import { cells, yesNo } from './docs/markdown.mjs'
import { renderBatchesJson, renderFramesJson } from './docs/protocol-examples.mjs'
import { renderErrors, renderErrorsJson, renderMessages, renderMessagesJson } from './docs/protocol-pages.mjs'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const errorTables = ['base/errors/client-actions', 'wire/protocol/message-table', 'wire/protocol/close-codes']

/** Each page, the module of its table (below native-free-core), and how it is made from it. */
export const pages = {
  'docs/reference/errors.md': { table: 'base/errors/error-table', also: errorTables, render: renderErrors },
  'docs/reference/configuration.md': {
    table: 'base/config/broker-config',
    also: ['base/config/topic-config', 'base/config/kafka-topic-settings', 'base/config/config-row'],
    render: renderConfiguration,
  },
  'docs/reference/cli.md': { table: '../src/cli/program', render: renderCli },
  'docs/reference/queue-settings.md': { table: 'base/config/queue-config', render: () => renderQueueSettings(cells) },
  'docs/reference/connector-settings.md': {
    table: '../src/tools/connect/check-config',
    render: () => renderConnectorSettings(cells),
  },
  'docs/reference/kafka-apis.md': { table: '../workers/kafka/api-table', render: renderKafkaApis },
  'docs/reference/limits.md': {
    table: '../tools/docs/limit-table',
    also: ['base/config/broker-config', 'base/config/topic-config', 'base/config/config-row'],
    render: renderLimits,
  },
  'docs/reference/http-reference.md': {
    table: 'frontend/http/route-table',
    also: ['frontend/http/openapi', 'base/errors/error-table'],
    render: renderHttpReference,
  },
  'docs/reference/metrics.md': { table: 'threads/metrics/metric-table', render: renderMetrics },
  'docs/reference/protocol-messages.md': { table: 'wire/protocol/message-table', render: renderMessages },
  'docs/protocol/messages.json': { table: 'wire/protocol/message-table', render: renderMessagesJson },
  'docs/protocol/frames.json': {
    table: 'wire/protocol/example-messages',
    also: [
      'wire/protocol/codecs.generated',
      'wire/protocol/frame',
      'wire/protocol/message-table',
      'base/errors/error-table',
    ],
    render: renderFramesJson,
  },
  'docs/protocol/batches.json': { table: 'storage/log/record-batch', render: renderBatchesJson },
  'docs/protocol/errors.json': { table: 'base/errors/error-table', also: errorTables, render: renderErrorsJson },
  'docs/reference/bench-profile.md': {
    table: '../src/tools/bench/slo/profile-table',
    also: ['../src/tools/bench/slo/profile-values'],
    render: renderProfile,
  },
  'bench/profiles/profile.schema.json': { table: '../src/tools/bench/slo/profile-schema', render: renderProfileSchema },
}

const sourceOf = (table) => `${posix.join('native-free-core', table)}.ts`

const generatedNote = (table) =>
  `<!-- Written by \`npm run docs\` from ${sourceOf(table)}. Change the table, not this page. -->`

/** @returns {Promise<string>} the text that a page should have */
export async function renderPage(path) {
  const { table, also = [], render } = pages[path]
  const tables = await Promise.all([table, ...also].map(loadTable))
  const text = render(Object.assign({}, ...tables))
  return path.endsWith('.json') ? text : `${generatedNote(table)}\n\n${text.trimEnd()}\n`
}

function loadTable(name) {
  return import(pathToFileURL(join(root, 'build/native-free-core', `${name}.js`)).href)
}

function renderConfiguration({
  brokerConfigRows,
  topicConfigRows,
  kafkaTopicSettings,
  quantityExpectationOf,
  valueText,
}) {
  const inUnits = {
    defaultOf: (row) =>
      row.defaultValue === Number.MAX_SAFE_INTEGER ? 'no limit' : `\`${valueText(row.defaultValue, row)}\``,
    rangeOf: (row) =>
      quantityExpectationOf(row)
        .replace(/^.*\((.*)\)$/, '$1')
        .replace(/(.+) to 9007199254740991$/, '$1 or more'),
  }
  return [
    '# Configuration',
    '',
    'A broker reads its settings from a file (`streambus broker --config FILE`) and from environment variables. A',
    'variable overrides the file, and an option of the command line overrides both. If a key is unknown or a value is',
    'out of range, the broker does not start. It prints every mistake with its file, line and column.',
    "Relative paths start at the broker's working folder, even if they are in a file elsewhere.",
    '',
    '```sh',
    'streambus config check config/broker.yaml      # find mistakes in a file and in the environment',
    'streambus config print config/broker.yaml      # print each value and its source',
    'streambus config print --defaults              # print a file with all keys and explanations',
    'streambus config explain maxConnections        # explain one key',
    '```',
    '',
    'Write sizes and durations with a unit: `64MiB`, `30s`. The units are `KiB`, `MiB`, `GiB`, `TiB` (powers of 1024),',
    '`kB`, `MB`, `GB`, `TB` (powers of 1000), `B`, and `ms`, `s`, `m`, `h`, `d`. Numbers without a unit are bytes or',
    'milliseconds. `64M` is an error, because it is ambiguous.',
    '',
    '## Broker',
    '',
    'Each key has an environment variable: for `dataFolder`, it is `STREAMBUS_DATA_FOLDER`. Separate the strings of a',
    'list with commas. An unknown variable that begins with `STREAMBUS_` is an error. Variables that Kubernetes sets',
    'for a service named "streambus" are ignored.',
    '',
    'The column *Restart* says whether a change needs a restart. To change the other keys, use',
    '`streambus broker config set`, or edit the file and send the broker SIGHUP.',
    '',
    ...configTable(brokerConfigRows, inUnits),
    '',
    '## Topics',
    '',
    'Set these when you create a topic, or later with `streambus topic alter`. Names, meanings and defaults are those',
    'of Apache Kafka, except for `flush` and `flush.ms`.',
    '',
    ...configTable(topicConfigRows, inUnits),
    '',
    "### Kafka's other settings",
    '',
    'So that tools can copy a topic from Kafka, a number outside these ranges is accepted if Kafka 4.3 accepts it. The',
    'broker then uses the nearest value in range, which `streambus topic describe` shows.',
    '',
    '`compression.type` applies on brokers with [`applyCompressionType`](../operating/operations.md#compression).',
    "The following settings are stored and returned to Kafka's tools, but have no effect.",
    '',
    ...Object.keys(kafkaTopicSettings)
      .filter((name) => !(name in topicConfigRows) && name !== 'compression.type')
      .map((name) => `- \`${name}\``),
  ].join('\n')
}

function configTable(rows, texts) {
  return [
    '| Key | Default | Accepts | Restart | Meaning |',
    '|---|---|---|---|---|',
    ...Object.entries(rows).map(([key, row]) =>
      cells([`\`${key}\``, defaultText(row, texts), acceptsText(row, texts), yesNo(row.restart), row.description]),
    ),
  ]
}

function defaultText(row, { defaultOf }) {
  const text = defaultOf(row)
  return text === '``' ? 'none' : text
}

function acceptsText(row, { rangeOf }) {
  if (row.type === 'boolean') return '`true` or `false`'
  if (row.type === 'choice') return row.choices.map((word) => `\`${word}\``).join(', ')
  if (row.type === 'ratio') return '0 to 1'
  if (row.type === 'strings') return 'a list of strings'
  return row.type === 'integer' ? rangeOf(row) : 'a string'
}

function renderLimits({ limitTable, brokerConfigRows, topicConfigRows, valueText }) {
  const rows = { ...brokerConfigRows, ...topicConfigRows }
  const defaultOf = (row) =>
    valueText(row.defaultValue, row).replace(/^\d+$/, (digits) => Number(digits).toLocaleString('en'))
  const limitOf = ({ setting, limit }) => limit ?? defaultOf(rows[setting])
  return [
    '# Limits',
    '',
    'Everything that a client can make grow has a limit. Where a setting is named, the limit shown is its default;',
    '[configuration.md](configuration.md) explains each setting, and [errors.md](errors.md) each error. A test reaches',
    'each limit.',
    ...Object.entries(limitTable).flatMap(([section, limits]) => [
      '',
      `## ${section}`,
      '',
      '| What grows | Limit | Setting | What happens at the limit |',
      '|---|---|---|---|',
      ...limits.map((row) => cells([row.what, limitOf(row), row.setting ? `\`${row.setting}\`` : '', row.effect])),
    ]),
  ].join('\n')
}

function renderMetrics({ metricRows }) {
  const rows = Object.entries(metricRows)
  return [
    '# Metrics',
    '',
    'The broker returns these metrics from `GET /metrics`, in the text format of Prometheus.',
    '',
    '| Name | Type | Unit | Labels | Meaning |',
    '|---|---|---|---|---|',
    ...rows.map(([key, row]) =>
      cells([
        `\`${row.name ?? key}\``,
        row.type ?? '',
        row.unit ?? '',
        (row.labels ?? []).map((label) => `\`${label}\``).join(', '),
        row.help ?? row.description ?? row.meaning ?? row.about ?? '',
      ]),
    ),
  ].join('\n')
}

function renderProfile({ loadRows, profileRows, profileParts, timingRows, plainFigures, percentileKeys, ...values }) {
  const { expectationOf, boundWords, latencyAbouts } = values
  const rowsTable = (rows) => [
    '| Key | Default | Accepts | Meaning |',
    '|---|---|---|---|',
    ...Object.entries(rows).map(([key, row]) => {
      const given = row.defaultValue === undefined || row.defaultValue === '' ? 'none' : `\`${row.defaultValue}\``
      return cells([`\`${key}\``, row.isRequired ? 'required' : given, expectationOf(row), row.about])
    }),
  ]
  return [
    '# Profiles of `bench slo`',
    '',
    'A profile is a YAML file with loads and their targets. [bench-slo.md](../operating/bench-slo.md) shows ' +
      'one. Editors complete',
    'and check a profile if it starts with `# yaml-language-server: $schema=PATH`, where PATH leads to',
    '`bench/profiles/profile.schema.json`.',
    '',
    'A time is a number in the unit below, or has its own unit: `500us`, `2ms`, `5s`, `2m`. Sizes can have `B`,',
    '`KiB`, `MiB`, `kB`, `MB` and so on.',
    '',
    '## The file',
    '',
    ...rowsTable(profileRows),
    '',
    ...Object.entries(profileParts).map(([key, about]) => `- \`${key}\`: ${about}`),
    '',
    '## A load',
    '',
    `A load also has \`objectives\`. It can replace ${Object.keys(timingRows)
      .map((key) => `\`${key}\``)
      .join(', ')} of the file.`,
    '',
    ...rowsTable(loadRows),
    '',
    '## Objectives',
    '',
    'An objective is a figure with its target. For most figures, the median of the runs counts. Every load also fails',
    'if records are lost, duplicated, out of order or refused. If no run has a figure, it is *not measured*, and its',
    'objective is not held.',
    '',
    '| Figure | Must be | Accepts | Run that counts | Meaning |',
    '|---|---|---|---|---|',
    ...plainFigures.map(({ id, wanted, unit, judgedBy, about }) =>
      cells([`\`${id}\``, wanted, boundWords(unit), judgedBy, about]),
    ),
    '',
    `Latencies are grouped by kind, for example \`produce: { p50: 1ms, p99: 5ms }\`. The keys are ${percentileKeys
      .map((key) => `\`${key}\``)
      .join(', ')}. Each is a maximum for the median of the runs.`,
    '',
    '| Kind | Loads that have it | Meaning |',
    '|---|---|---|',
    ...latencyAbouts.map(({ id, about, kinds }) =>
      cells([`\`${id}\``, kinds.map((kind) => `\`${kind}\``).join(', '), about]),
    ),
  ].join('\n')
}

function renderProfileSchema({ profileSchema }) {
  const note = 'Written by npm run docs from src/tools/bench/slo/profile-table.ts. Change the table, not this file.'
  return `${JSON.stringify({ $comment: note, ...profileSchema() }, undefined, 2)}\n`
}

async function main(isCheck) {
  for (const [path, { table }] of Object.entries(pages)) {
    if (!existsSync(join(root, 'native-free-core', `${table}.ts`))) {
      console.log(`docs: native-free-core/${table}.ts does not exist yet: ${path} is left out`)
      continue
    }
    const wanted = await renderPage(path)
    const present = existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : ''
    if (wanted === present) continue
    if (isCheck) {
      console.error(`docs: ${path} differs from its table: run npm run docs`)
      process.exitCode = 1
      continue
    }
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), wanted)
    console.log(`docs: wrote ${path}`)
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) await main(process.argv.includes('--check'))
