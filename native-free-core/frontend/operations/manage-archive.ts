/**
 * The message for backups, restores and regions.
 * Runs on: front-end threads. Touches: the archive through ClusterAccess.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { audited } from '../auth/audit.js'
import type { Operation } from './operation.js'

export const manageArchive: Operation<codecs.ManageArchiveRequest, codecs.ManageArchiveResponse> = {
  name: 'ManageArchive',
  read: codecs.readManageArchiveRequest,
  write: codecs.writeManageArchiveResponse,
  run(services, caller, { json }) {
    // A URL with a password is refused, but only after this line is logged.
    const details = { request: json.slice(0, 1000).replace(/\/\/[^"]*@/g, '//') }
    const what = { operation: 'ManageArchive', resource: 'cluster', resourceName: '', details } as const
    return audited(services.context.audit, caller, what, async () => {
      services.admission.admit(caller, 'ManageArchive')
      const { archive } = services.context.cluster
      if (archive !== undefined) return { json: JSON.stringify(await archive.manage(documentOf(json))) }
      const remedy = 'Set archiveUrl to a folder or a bucket, and restart the broker; see docs/operating/backups.md'
      throw new StreamBusError('ARCHIVE_REFUSED', `backups are off. ${remedy}`)
    })
  },
}

function documentOf(json: string): object {
  try {
    return Object(JSON.parse(json))
  } catch (cause) {
    throw new StreamBusError('INVALID_REQUEST', 'the request of ManageArchive is not JSON', { cause })
  }
}
