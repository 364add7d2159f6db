/**
 * `cluster recover-set`: shows what would be lost, asks, and only then gives up copies.
 * Runs on: main. Touches: the client, stdout; asks on a terminal.
 */
import type { RecoveryList, RecoveryRisk } from '#core/cluster/status/management.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { manage } from '#src/client/manage-requests.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { countOf, printJson, printLine, printOutcome, printTable } from '../output.js'
import { withBroker } from '../with-client.js'

export interface RecoverOptions {
  readonly dryRun?: boolean
  readonly yes?: boolean
}

const consequences = `
Acknowledged records at these offsets may be lost, and new records will reuse
the offsets. A missing broker that returns later deletes its copy. If you can
bring one back now, do that instead.`

/** An empty `setIds` means all sets that need recovery. */
export function recoverSets(invocation: Invocation, setIds: readonly number[], options: RecoverOptions): Promise<void> {
  return withBroker(invocation, async (client) => {
    const risks = chosen(await manage<RecoveryList>(client, 'preview-recover'), setIds)
    if (risks.length === 0) {
      return printOutcome(invocation, 'there is nothing to recover', { recoveries: [], done: false })
    }
    if (!invocation.isJson) printRisks(risks)
    if (options.dryRun === true) return invocation.isJson ? printJson({ recoveries: risks, done: false }) : undefined
    if (options.yes !== true) await confirm(`give up the other copies of ${sizeText(risks)} for good`)
    const { recovered } = await manage<{ recovered: string[] }>(client, 'recover', {
      names: risks.map(({ key }) => key),
    })
    const recoveries = risks.filter(({ key }) => recovered.includes(key))
    const line = `\nrecovered ${sizeText(recoveries)}; see what follows: ${invocation.typed} cluster status`
    printOutcome(invocation, line, { recoveries, done: true })
  })
}

function chosen({ recoveries }: RecoveryList, setIds: readonly number[]): readonly RecoveryRisk[] {
  if (setIds.length === 0) return recoveries
  return [...new Set(setIds)].map((setId) => {
    const risk = recoveries.find((one) => one.setId === setId)
    if (risk !== undefined) return risk
    throw new StreamBusError('USAGE', `set ${setId} is not known to have lost its majority`, {
      remedy: 'If a broker is starting or has just stopped, try again in a few seconds.',
    })
  })
}

function sizeText(risks: readonly RecoveryRisk[]): string {
  return countOf(risks.flatMap(({ partitions }) => partitions).length, 'partition')
}

function printRisks(risks: readonly RecoveryRisk[]): void {
  const rows = risks.flatMap(({ setId, survivor, partitions }) =>
    partitions.map(({ topic, partition, atRiskFrom }) => [
      setId ?? '-',
      topic,
      partition,
      survivor < 0 ? 'none' : `broker ${survivor}`,
      survivor < 0 ? 'ALL: it restarts empty' : atRiskFrom === null ? 'unknown' : `${atRiskFrom} and above`,
    ]),
  )
  printTable(['SET', 'TOPIC', 'PARTITION', 'COPY TO KEEP', 'OFFSETS AT RISK'], rows)
  printLine(consequences)
}
