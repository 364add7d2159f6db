/**
 * Renders the reference pages for the settings of queues and connectors.
 * Runs on: documentation tool. Touches: nothing.
 */
import { ownQueueEntries, queueSettingRows } from '#core/base/config/queue-config.js'
import { connectorClasses } from '#src/tools/connect/check-config.js'

/** Formats one row of a Markdown table. */
type Cells = (values: readonly string[]) => string

const code = (text: string): string => (text === '' ? '' : `\`${text}\``)

export function renderQueueSettings(cells: Cells): string {
  const own = ownQueueEntries('NAME')
  return [
    '# Queue settings',
    '',
    'Change the settings of a [work queue](../using/queues.md) with `queue.configure()`, `streambus queue set` or',
    '`kafka-configs`. Some defaults are different if a Kafka client creates the queue as a share group.',
    '',
    '| Setting | Default | Default for Kafka clients | Accepts | Meaning |',
    '|---|---|---|---|---|',
    ...Object.entries(queueSettingRows).map(([name, { defaultValue, expected, description }]) =>
      cells([code(name), code(own[name] ?? defaultValue), code(defaultValue), expected, description]),
    ),
  ].join('\n')
}

export function renderConnectorSettings(cells: Cells): string {
  return [
    '# Connector settings',
    '',
    'Each [connector](../using/connect.md) needs a `connector.class`, which is one of the following. NAME is the',
    "connector's name. If you pass a Debezium configuration to `--config`, the error says how to convert it.",
    ...[...connectorClasses].flatMap(([name, { rows }]) => [
      '',
      `## ${name}`,
      '',
      '| Setting | Default | Accepts | Meaning |',
      '|---|---|---|---|',
      // A check that refuses a value returns what it accepts.
      ...Object.entries(rows).map(([key, { defaultValue, check, description }]) =>
        cells([
          code(key),
          defaultValue === undefined ? 'required' : code(defaultValue),
          check?.('') ?? '',
          description,
        ]),
      ),
    ]),
  ].join('\n')
}
