/**
 * A fake broker whose archive is a script, and a way to run commands against it in this process.
 * Runs on: the test process.
 */
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import * as protocol from '#core/wire/protocol/codecs.generated.js'
import { runProgram } from '#src/cli/run-program.js'
import { FakeBroker } from '../../support/fake-broker.js'

export const point = { number: 412, timeMs: Date.parse('2027-01-08T09:14:00Z'), isWhole: true }

export const healthy: ArchiveStatus = {
  url: 'file:///mnt/backup',
  isEncrypted: false,
  intervalMs: 10_000,
  retentionMs: 7 * 86_400_000,
  nowMs: point.timeMs + 4000,
  newest: point,
  wholeMs: point.timeMs,
  oldestMs: point.timeMs - 86_400_000,
  storedBytes: 3 << 20,
  backlogBytes: 0,
  partitions: { current: 3, behind: 0, diverged: 0 },
  holdMs: 2,
  missingObjects: 0,
  problems: [],
  region: { role: 'primary', term: 1, peerUrl: '' },
}

export class FakeArchive {
  readonly broker: FakeBroker
  /** What differs from `healthy`. Each status takes the first, and the last one stays. Empty: backups are off. */
  statuses: Partial<ArchiveStatus>[] = [{}]
  answers: Record<string, (request: any) => object> = {}
  readonly requests: { action: string }[] = []

  private constructor(broker: FakeBroker) {
    this.broker = broker
    const handle = broker['handle'].bind(broker)
    broker['handle'] = (session, api, body) => {
      if (api !== protocol.Api.ClusterStatus && api !== protocol.Api.ManageArchive) return handle(session, api, body)
      const json = JSON.stringify(api === protocol.Api.ClusterStatus ? this.status() : this.manage(body))
      return (writer) => protocol.writeManageArchiveResponse(writer, { json })
    }
  }

  static async start(): Promise<FakeArchive> {
    return new FakeArchive(await FakeBroker.start())
  }

  get actions(): string[] {
    return this.requests.map(({ action }) => action)
  }

  private status(): object {
    const changes = this.statuses.length > 1 ? this.statuses.shift() : this.statuses[0]
    return { uptimeMs: 1000, archive: changes && { ...healthy, ...changes } }
  }

  private manage(body: ByteReader): object {
    const request = JSON.parse(protocol.readManageArchiveRequest(body).json)
    this.requests.push(request)
    return this.answers[request.action]?.(request) ?? {}
  }

  /** `line` is split at spaces. The command sees no terminal. */
  async run(line: string): Promise<{ code: number; stdout: string; stderr: string }> {
    const output = { stdout: '', stderr: '' }
    const undo = (['stdout', 'stderr'] as const).map((name) => {
      const { write, isTTY } = process[name]
      Object.assign(process[name], { isTTY: false, write: (text: string) => void (output[name] += text) })
      return () => Object.assign(process[name], { write, isTTY })
    })
    try {
      const words = [...line.split(' '), '--server', this.broker.address]
      return { code: await runProgram(words, { name: 'streambus', typed: 'streambus' }), ...output }
    } finally {
      for (const one of undo) one()
    }
  }
}
