/**
 * Checks the Secrets, the service account and the claim that spec.backup names, so that no broker stops for a pod that
 * can't start.
 * Runs on: the operator. Touches: the API server (reads).
 */
import { createHash } from 'node:crypto'
import type { Kubernetes } from '../kubernetes.js'
import type { Cluster } from '../resources.js'
import { filesOf } from '../secrets.js'

export interface BackupNeeds {
  readonly fault?: string
  /** Changes with the Secrets and the role. Brokers get them only when they start, so the pods roll then. */
  readonly digest?: string
}

const entries = [
  ['credentialsSecretName', ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']],
  ['keySecretName', ['key']],
] as const

export async function checkBackupNeeds(kubernetes: Kubernetes, { metadata, spec }: Cluster): Promise<BackupNeeds> {
  const { backup } = spec
  if (backup === undefined) return {}
  const missing = (field: keyof typeof backup, what: string): BackupNeeds => ({
    fault: `spec.backup.${field} is ${backup[field]}, but ${what}. Add it, or correct the name.`,
  })
  if (backup.claimName !== undefined) {
    const claim = await kubernetes.get('PersistentVolumeClaim', metadata.namespace, backup.claimName)
    if (claim === undefined) return missing('claimName', 'there is no such claim')
  }
  const hash = createHash('sha256').update(metadata.uid)
  if (backup.serviceAccountName !== undefined) {
    const account = await kubernetes.get('ServiceAccount', metadata.namespace, backup.serviceAccountName)
    if (account === undefined) return missing('serviceAccountName', 'there is no such service account')
    const annotations = Object.entries(account.metadata.annotations ?? {}).map((entry) => entry.join('='))
    hash.update(JSON.stringify(annotations.filter((one) => one.startsWith('eks.amazonaws.com/')).sort()))
  }
  for (const [field, keys] of entries) {
    if (backup[field] === undefined) continue
    const secret = await kubernetes.get('Secret', metadata.namespace, backup[field])
    if (secret === undefined) return missing(field, 'there is no such Secret')
    const absent = keys.find((key) => !filesOf(secret)[key])
    if (absent !== undefined) return missing(field, `that Secret lacks the entry ${absent}`)
    hash.update(JSON.stringify(secret.data))
  }
  return { digest: hash.digest('hex').slice(0, 16) }
}
