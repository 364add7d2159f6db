/**
 * Remembers the topics whose current backup `backup verify` has found damaged. A new archivist knows of none.
 * Runs on: the archivist. Touches: nothing.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { isTiered } from '#core/base/config/topic-config.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ArchiveHost } from './host.js'

const maxReported = 5

/** Only then do the brokers have all of its records. */
export function canUploadAgain({ configs, archive }: TopicImage): boolean {
  return !isTiered(configs) && archive?.starts === undefined
}

export class FoundDamage {
  topicIds = new Set<Uuid>()
  private readonly host: ArchiveHost

  constructor(host: ArchiveHost) {
    this.host = host
  }

  problems(): ArchiveProblem[] {
    const topics = [...this.topicIds].flatMap((topicId) => this.host.image().topicById(topicId) ?? [])
    return topics.slice(0, maxReported).map((topic) => ({
      code: 'ARCHIVE_DAMAGED',
      severity: 'error',
      what: `The backup of ${topic.name} is damaged, so a restore can't finish.`,
      remedy: canUploadAgain(topic)
        ? `Upload it again with \`streambus backup reset ${topic.name}\`.`
        : 'Put its objects back from a copy, and check them with `streambus backup verify`.',
    }))
  }
}
