/**
 * Changes users, ACLs, quotas and settings for commands.
 * Runs on: main. Touches: the client, stderr.
 */
import { inCommands } from '#core/cluster/metadata/row-commands.js'
import type { RowChange } from '#core/cluster/metadata/rows.js'
import type { RequestedEdit, RowsChanged } from '#core/frontend/access/row-documents.js'
import type { Client } from '#src/client/index.js'
import { sendChanges, warningsIn } from '#src/client/row-requests.js'
import type { Invocation } from '../environment.js'
import { notice } from '../output.js'

type Format = Pick<Invocation, 'isJson'>

/** Applies all edits or none. Prints the broker's warnings, and the brokers that haven't confirmed the change. */
export async function changeRows(
  client: Client,
  edits: readonly RequestedEdit[],
  format: Format = { isJson: false },
): Promise<RowsChanged> {
  const result = await sendChanges(client, edits)
  for (const warning of warningsIn(result)) notice(format, `warning: ${warning}`)
  return result
}

/** Applies any number of changes in order, and prints warnings. A broker that confirms the last part has them all. */
export async function changeInParts(
  client: Client,
  changes: readonly RowChange[],
  format: Format,
): Promise<RowsChanged['unconfirmed']> {
  const printed = new Set<string>()
  const parts = inCommands(changes)
  let unconfirmed: RowsChanged['unconfirmed'] = []
  for (const part of parts) {
    const result = await sendChanges(client, part.changes)
    if (part === parts.at(-1)) unconfirmed = result.unconfirmed
    for (const warning of warningsIn({ ...result, unconfirmed })) {
      if (!printed.has(warning)) notice(format, `warning: ${warning}`)
      printed.add(warning)
    }
  }
  return unconfirmed
}
