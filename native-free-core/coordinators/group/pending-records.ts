/**
 * The records of a coordinator's last calls, until its host takes them.
 * Runs on: shard workers. Touches: itself.
 */
import type { MachineRecord } from '../common/machine.js'
import { encodeRecord, type GroupRecord } from './group-records.js'

export class PendingRecords {
  private records: MachineRecord[] = []
  private bytes = 0

  /** The size of the waiting records. */
  get sizeBytes(): number {
    return this.bytes
  }

  put(record: GroupRecord): void {
    this.putEncoded(encodeRecord(record))
  }

  putEncoded(encoded: MachineRecord): void {
    this.records.push(encoded)
    this.bytes += encoded.key.length + (encoded.value?.length ?? 0)
  }

  take(): readonly MachineRecord[] {
    const { records } = this
    this.records = []
    this.bytes = 0
    return records
  }
}
