/**
 * `transaction list | abort`.
 * Runs on: main. Touches: the client, stdout; asks on a terminal before it aborts.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { aliasOf, resolveAlias } from '#core/base/text/name-alias.js'
import { spanText } from '#core/base/text/quantities.js'
import type { UnfinishedTransaction } from '#src/client/index.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { printJson, printOutcome, printTable, printStderr } from '../output.js'
import { abortCommand, ageOf, heldText, nameOf } from '../transaction-texts.js'
import { withClient } from '../with-client.js'

export async function listTransactions(invocation: Invocation): Promise<void> {
  const { typed, isJson } = invocation
  const list = await withClient(invocation, (client) => client.admin().listTransactions())
  if (isJson) return printJson(list)
  const { transactions, isComplete } = list
  if (transactions.length === 0) printStderr(isComplete ? 'no transaction is open' : 'found no open transaction')
  else printTable(['ID', 'PRODUCER', 'STATE', 'AGE', 'TIMEOUT', 'READERS WAIT IN'], transactions.map(rowOf))
  const hanging = transactions.find(({ state }) => state === 'hanging')
  if (hanging !== undefined)
    printStderr(`a hanging transaction never ends by itself; abort it: ${typed} ${abortCommand(hanging)}`)
  if (!isComplete)
    printStderr(`there may be more: some partitions did not answer, or the list is full. See ${typed} cluster status`)
}

function rowOf(transaction: UnfinishedTransaction): (string | number)[] {
  const { transactionalId, producerId, state, timeoutMs } = transaction
  const timeout = state === 'open' ? spanText(timeoutMs) : '-'
  return [aliasOf(transactionalId ?? '-'), producerId, state, ageOf(transaction), timeout, heldText(transaction) || '-']
}

export interface AbortOptions {
  readonly producer?: string
  readonly yes?: boolean
}

export async function abortTransaction(
  invocation: Invocation,
  given: string | undefined,
  options: AbortOptions,
): Promise<void> {
  const { producer, yes = false } = options
  const remedy = `See which are open: ${invocation.typed} transaction list`
  if ((given === undefined) === (producer === undefined) || (producer !== undefined && !/^\d+$/.test(producer))) {
    throw new StreamBusError('USAGE', 'name either a transactional id, or --producer with a number', { remedy })
  }
  await withClient(invocation, async (client) => {
    const openIds = async () =>
      (await client.admin().listTransactions()).transactions.flatMap((one) => one.transactionalId ?? [])
    const id = given && (await resolveAlias(given, openIds))
    const { transactions, isComplete } = await client.admin().listTransactions({ transactionalId: id })
    const found = transactions.find((one) => one.transactionalId === id || one.producerId === Number(producer))
    if (found === undefined) {
      const among = isComplete ? '' : ' among those that could be listed'
      const who = id === undefined ? `producer ${producer}` : `"${id && aliasOf(id)}"`
      const message = `${who} has no open transaction${among}`
      throw new StreamBusError('TRANSACTIONAL_ID_NOT_FOUND', message, { remedy })
    }
    if (found.state === 'committing' || found.state === 'aborting') {
      const message = `the transaction of ${nameOf(found)} is ${found.state} already, and waits for partitions`
      throw new StreamBusError('INVALID_TXN_STATE', message, {
        remedy: `See which lack a leader: ${invocation.typed} cluster status`,
      })
    }
    const what = `the transaction of ${nameOf(found)}`
    if (!yes) await confirm(`abort ${what}, open for ${ageOf(found)}`, 'Its records are dropped.')
    await client
      .admin()
      .abortTransaction(found)
      .catch((error: unknown) => {
        if (!StreamBusError.is(error) || error.name !== 'INVALID_TXN_STATE') throw error
        throw new StreamBusError(error.name, `${what} has ended meanwhile: ${error.message}`, { remedy })
      })
    printOutcome(invocation, `aborted ${what}`, { aborted: found })
  })
}
