/**
 * Refuses a topic whose name differs from another's only in case, if the file system ignores case, as those of macOS
 * and Windows usually do. Both topics would get the same folders, and the new one would delete the other's records.
 * Runs on: main. Touches: the data folder (one lookup).
 */
import { existsSync } from 'node:fs'
import { brokerMetaName } from '#core/base/config/broker-meta.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'

export class CaseCollisionCheck {
  private readonly dataFolder: string
  private readonly image: () => MetadataImage
  private ignoresCase: boolean | undefined
  /** Topics that are being created. */
  private readonly pending: string[] = []

  constructor(dataFolder: string, image: () => MetadataImage) {
    this.dataFolder = dataFolder
    this.image = image
  }

  async admit<Result>(name: string, create: () => Promise<Result>): Promise<Result> {
    this.ignoresCase ??= existsSync(`${this.dataFolder}/${brokerMetaName.toUpperCase()}`)
    if (!this.ignoresCase) return create()
    const names = [...this.image().topics.map((topic) => topic.name), ...this.pending]
    const twin = names.find((other) => other !== name && other.toLowerCase() === name.toLowerCase())
    if (twin !== undefined) {
      const what =
        `topic ${name} would share its files with ${twin}, ` + `because the file system of the data folder ignores case`
      const remedy = 'Choose a name that differs in more than case.'
      const error = new StreamBusError('INVALID_TOPIC_EXCEPTION', what, { remedy })
      throw withReason(error, { reason: 'NAME_COLLISION', subject: twin })
    }
    this.pending.push(name)
    return create().finally(() => this.pending.splice(this.pending.indexOf(name), 1))
  }
}
