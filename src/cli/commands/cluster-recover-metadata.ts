/**
 * `cluster recover-metadata`.
 * Runs on: main. Touches: the data folder of a stopped broker, stdout.
 */
import { recoverMetadata } from '#src/broker/cluster/recover-metadata.js'
import type { Invocation } from '../environment.js'
import { countOf, printJson, printLine } from '../output.js'

interface RecoverOptions {
  readonly dataFolder: string
  readonly lost: readonly number[]
  readonly yes?: boolean
}

export async function runRecoverMetadata(invocation: Invocation, options: RecoverOptions): Promise<void> {
  const { dataFolder, lost, yes = false } = options
  const recovery = await recoverMetadata(dataFolder, { lost, isDryRun: !yes })
  if (invocation.isJson) return printJson({ ...recovery, lost, recovered: yes })
  const { brokerId, term, index, topicCount, survivors } = recovery
  const banned = `${lost.length === 1 ? 'broker' : 'brokers'} ${lost.join(', ')}`
  if (yes) {
    printLine(`Broker ${brokerId} is now the only voter on metadata. Next:`)
    printLine('  1. Start the brokers that survived.')
    printLine(`  2. Run ${invocation.typed} cluster recover-set, which lists the offsets at risk.`)
    printLine(`  3. Start ${banned} with empty data folders.`)
    return
  }
  printLine(
    `Broker ${brokerId} knows ${countOf(topicCount, 'topic')}; its metadata ends at term ${term}, entry ${index}.`,
  )
  printLine('Later changes would be lost, such as new topics with their records.')
  printLine(`The data folders of ${banned} could never return.`)
  if (survivors.length > 1)
    printLine(`Of brokers ${survivors.join(', ')}, use the one with the highest term, then entry.`)
  printLine('Nothing was changed. To go ahead, add --yes.')
}
