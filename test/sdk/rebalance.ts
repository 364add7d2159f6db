/**
 * The scenario in which busy members join and leave a group.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { expectSame, grouped, untilCommitted } from './guarantees.js'
import type { Driver, Sdk } from './sdk.js'
import { Stage, temporaryFolder } from './stage.js'

const backlog = 60

export async function rebalance(sdk: Sdk): Promise<void> {
  const stage = await Stage.broker(6)
  const file = join(temporaryFolder(), 'output')
  const members: Driver[] = []
  const workUntil = (what: string, condition: () => Promise<boolean>): Promise<void> =>
    members.at(-1)!.until(what, async () => {
      await stage.writeNumbers(backlog + (await stage.committed('workers')) - stage.written)
      return condition()
    })
  const shareWork = async (): Promise<void> => {
    await workUntil(`${members.length} owners`, async () => (await stage.owners('workers')) === members.length)
    const goal = stage.written
    await workUntil('the members do some work', async () => (await stage.committed('workers')) >= goal)
  }

  while (members.length < 3) {
    members.push(sdk.driveInto(file, `consume ${stage.grpc} workers tasks dead 15`))
    await shareWork()
  }
  while (members.length > 1) {
    await members.shift()!.finish()
    const group = await stage.client.admin().describeGroup('workers')
    expect(group.members, 'a member that stops leaves at once').to.have.length(members.length)
    await shareWork()
  }
  await untilCommitted(stage, members[0]!, 'workers', stage.written)
  await members[0]!.finish()

  // A repeat, a gap or a second owner would each break a partition's strict sequence of begin and end.
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n')
  const expected = (await stage.read('tasks')).flatMap(({ partition, offset, value }) =>
    ['begin', 'end'].map((kind) => `${kind} tasks ${partition} ${offset} 1 ${value}`),
  )
  const byPartition = (some: string[]): string[] => grouped(some.map((line) => [line.split(' ')[2], line]))
  expectSame(byPartition(lines), byPartition(expected), 'the work of all members')
}
