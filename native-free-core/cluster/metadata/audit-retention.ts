/**
 * The one change that a user may make to a topic of the broker: the audit topic's retention.
 * Runs on: front-end threads, main, the metadata worker. Touches: nothing.
 */
import { brokerConfigTable } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { auditTopicName } from './internal-topics.js'
import type { MetadataCommand } from './metadata-command.js'

const rows = new Map([
  ['retention.ms', { ...brokerConfigTable.auditRetentionMs, range: '1d to 3650d' }],
  ['retention.bytes', { ...brokerConfigTable.auditRetentionBytes, range: '64MiB to 1TiB' }],
])

/** Only version 4 of the command may change an internal topic. Older releases stop at it. */
export function isAuditRetentionChange(command: { readonly type: string; readonly version?: number }): boolean {
  return command.type === 'alterTopicConfig' && command.version === 4
}

/** The lower bounds keep anyone from erasing the entry of a change at once. Throws INVALID_CONFIG. */
export function auditRetentionChangeOf(configs: Readonly<Record<string, string>>): MetadataCommand {
  for (const [name, text] of Object.entries(configs)) {
    const row = rows.get(name)
    if (row !== undefined && Number(text) >= row.min! && Number(text) <= row.max!) continue
    const what =
      row === undefined
        ? `${name.slice(0, 100)} can't be changed; only retention.ms and retention.bytes can`
        : `${name} is ${text.slice(0, 40) || 'unset'}; use ${row.range}`
    throw new StreamBusError('INVALID_CONFIG', `topic ${auditTopicName}: ${what}`)
  }
  return { type: 'alterTopicConfig', version: 4, name: auditTopicName, configs }
}
