/**
 * The actions to run when the broker is asked to reload (SIGHUP): rereading its configuration and externally managed
 * files.
 * Runs on: main. Touches: nothing itself.
 */
import { beforeReloadDetails } from '../inspection/redaction.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Log } from '../process/log-sink.js'

export type Reload = () => void | Promise<void>

export class ReloadList {
  private readonly entries: { readonly name: string; readonly reload: Reload }[] = []
  private running: Promise<boolean> = Promise.resolve(true)

  /** `name` appears in the log, such as "certificates". If `reload` throws, the old values stay in effect. */
  add(name: string, reload: Reload): void {
    this.entries.push({ name, reload })
  }

  /**
   * Runs all entries in order, after any earlier run. A failure is logged and doesn't stop the rest. Resolves to false
   * if any failed.
   */
  run(log: Log): Promise<boolean> {
    this.running = this.running.then(() => this.runOnce(log))
    return this.running
  }

  private async runOnce(log: Log): Promise<boolean> {
    let isWell = true
    for (const { name, reload } of this.entries) {
      try {
        await reload()
      } catch (error) {
        isWell = false
        const { message, remedy } = StreamBusError.from(error)
        log.error(`reload: the ${name} can't be read; ${beforeReloadDetails.ofAny}: ${message}. ${remedy}`)
      }
    }
    return isWell
  }
}
