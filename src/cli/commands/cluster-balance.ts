/**
 * `cluster rebalance --by-load`: shows the balancer's plan, or turns the balancer on.
 * Runs on: main. Touches: the client, stdout.
 */
import { percentText, sizeText, spanText } from '#core/base/text/quantities.js'
import type { Aim, Obstacle } from '#core/cluster/planner/load-spread.js'
import type { BalancePreview } from '#core/cluster/status/management.js'
import { manage } from '#src/client/manage-requests.js'
import { changeRows } from '../access/row-requests.js'
import type { Invocation } from '../environment.js'
import { printJson, printLine, printTable } from '../output.js'
import { withBroker } from '../with-client.js'

const aimTexts: Readonly<Record<Aim, string>> = { disk: 'the bytes on disk', traffic: "the leaders' traffic" }

const obstacleTexts: Readonly<Record<Obstacle, string>> = {
  racks: 'put more copies into one rack',
  space: 'leave a disk too full',
  partitions: 'give a broker too many partitions',
  speed: 'not catch up within catchUpBytesPerSecond',
}

export async function balanceByLoad(invocation: Invocation, { dryRun = false }): Promise<void> {
  const preview = await withBroker(invocation, async (client) => {
    const plan = await manage<BalancePreview>(client, 'preview-balance')
    if (dryRun) return plan
    const row = { name: 'balanceByLoad', value: 'true' }
    await changeRows(client, [{ table: 'settings', action: 'set', row }], invocation)
    return { ...plan, isOn: true }
  })
  if (invocation.isJson) return printJson(preview)
  printBrokers(preview)
  printLine('')
  if (preview.moves.length > 0) printMoves(preview)
  for (const line of [...outlookOf(preview), ...stateOf(preview, invocation.typed)]) printLine(line)
}

function printBrokers({ brokers }: BalancePreview): void {
  printTable(
    ['BROKER', 'HOLDS', 'FULL', 'WOULD HOLD', 'LEADS', 'WOULD LEAD'],
    brokers.map(({ brokerId, spaceBytes, before, after }) => [
      brokerId,
      sizeText(before.disk),
      percentText(before.disk / spaceBytes),
      sizeText(after.disk),
      `${sizeText(before.traffic)}/s`,
      `${sizeText(after.traffic)}/s`,
    ]),
  )
}

function printMoves({ moves }: BalancePreview): void {
  printTable(
    ['WOULD MOVE', 'FROM', 'TO', 'COPIES', 'BECAUSE'],
    moves.map(({ what, from, to, copiedBytes, reason }) => [
      what,
      String(from),
      String(to),
      sizeText(copiedBytes),
      reason,
    ]),
  )
  printLine('')
}

function outlookOf({ moves, hasMoreMoves, uneven, obstacles }: BalancePreview): string[] {
  if (hasMoreMoves) return [`more moves would follow these ${moves.length}`]
  if (uneven.length === 0) return moves.length === 0 ? ['the load is even enough; nothing would move'] : []
  const why =
    obstacles.length > 0
      ? `a move that helps would ${obstacles.map((obstacle) => obstacleTexts[obstacle]).join(', or ')}`
      : 'no move helps enough. Partitions may be too large, assigned or just moved, or a broker may need `cluster add`'
  return [`${uneven.map((aim) => aimTexts[aim]).join(' and ')} would stay uneven: ${why}`]
}

function stateOf({ isOn, intervalMs }: BalancePreview, typed: string): string[] {
  if (!isOn) return [`balancing by load is off; turn it on with: ${typed} cluster rebalance --by-load`]
  return [
    `balancing by load is on, with at most one move in ${spanText(intervalMs)}`,
    `turn it off with: ${typed} broker config set --cluster balanceByLoad=false`,
  ]
}
