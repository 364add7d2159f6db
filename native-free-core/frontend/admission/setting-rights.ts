/**
 * The broker settings that only the role admin may change, and what the audit log may show of a setting.
 * Runs on: front-end threads. Touches: the audit log.
 */
import { type BrokerConfigKey, brokerConfigTable } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { auditTopicName } from '#core/cluster/metadata/internal-topics.js'
import { type Audited, auditRefusal, type AuditSink, type Requester } from '../auth/audit.js'
import { roleNames } from '../auth/principal.js'
import { issuerDefaults } from '../oidc/issuer-settings.js'

const maxCharacters = 16_384

/** These can grant any role, keep an admin out, silence the audit log, or expire backups. */
const adminSettings = [
  'oidcIssuers',
  'ignoredClusterSettings',
  'allowedHosts',
  'allowedOrigins',
  'logLevel',
  'backupRetentionMs',
]

/** Call it for each setting that is set or unset. Throws CLUSTER_AUTHORIZATION_FAILED. */
export function requireSettingRight(audit: AuditSink, requester: Requester, name: string): void {
  if (requester.principal.isAdmin || !adminSettings.includes(name)) return
  refuse(audit, requester, name, { operation: 'AlterBrokerConfig', resource: 'cluster', resourceName: name })
}

/** A shorter retention deletes entries, so no ACL grants it. Throws CLUSTER_AUTHORIZATION_FAILED. */
export function requireAuditRight(audit: AuditSink, requester: Requester): void {
  if (requester.principal.isAdmin) return
  const what = { operation: 'AlterTopicConfig', resource: 'topic', resourceName: auditTopicName } as const
  refuse(audit, requester, `the retention of ${auditTopicName}`, what)
}

function refuse(audit: AuditSink, requester: Requester, subject: string, what: Omit<Audited, 'details'>): never {
  const error = new StreamBusError('CLUSTER_AUTHORIZATION_FAILED', `only the role admin may change ${subject}`, {
    remedy: 'Use a token with that role.',
  })
  auditRefusal(audit, requester, { ...what, details: {} }, error)
  throw error
}

/** The value isn't validated yet. A misspelt key may be meant for a secret, and an issuer may come with one. */
export function auditedValue(name: string, value: string): string {
  const row = Object.hasOwn(brokerConfigTable, name) ? brokerConfigTable[name as BrokerConfigKey] : undefined
  if (row === undefined || row.secret === true) return '(hidden)'
  return name === 'oidcIssuers' ? auditedIssuers(value) : withoutLogin(value.slice(0, maxCharacters)).slice(0, 2000)
}

function auditedIssuers(value: string): string {
  const cleaned = (key: string, one: unknown): unknown =>
    key === 'issuer' ? withoutLogin(String(one).slice(0, maxCharacters)).split(/[?#]/)[0] : one
  if (value.length > 4 * maxCharacters) return '(too long)'
  try {
    const issuers: unknown[] = JSON.parse(value || '[]', cleaned)
    const entries = issuers.filter((one) => typeof one === 'object')
    const known = ['issuer', 'roles', ...roleNames, 'audience', ...Object.keys(issuerDefaults)]
    return JSON.stringify(entries, known).slice(0, maxCharacters)
  } catch {
    return '(hidden)'
  }
}

function withoutLogin(text: string): string {
  return text.replace(/\/\/[^/]*@/g, '//')
}
